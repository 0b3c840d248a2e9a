/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.nightjar.api.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.api.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.api.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.apply.AuthChange.Login;
import dev.nightjar.core.auth.AuthRegistry;
import dev.nightjar.core.auth.Caller;
import java.nio.ByteBuffer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Carries out the commands about users and roles; apply thread. */
final class AuthExecutor {
    private final AuthRegistry auth;
    private final LongSupplier revision;

    /** @param revision of the store */
    AuthExecutor(AuthRegistry auth, LongSupplier revision) {
        this.auth = auth;
        this.revision = revision;
    }

    /** @param index the command's in the log */
    Result execute(Caller caller, byte[] body, long index) throws InvalidProtocolBufferException {
        AuthChange change = AuthChange.of(body);
        if (change == AuthChange.LOGIN) {
            return logIn(Login.decode(body, 1), index);
        }
        ApiError error = auth.view().checkRoot(caller);
        if (error == null) {
            error = execute(change, ByteBuffer.wrap(body, 1, body.length - 1));
        }
        return error == null ? new Result.AuthChanged(revision.getAsLong()) : new Result.Failed(error);
    }

    private Result logIn(Login login, long index) {
        String token = login.token(index);
        ApiError error = auth.logIn(login.user(), token);
        return error == null
                ? new Result.LoggedIn(revision.getAsLong(), auth.view().revision(), token)
                : new Result.Failed(error);
    }

    private @Nullable ApiError execute(AuthChange change, ByteBuffer request) throws InvalidProtocolBufferException {
        return switch (change) {
            case ENABLE -> auth.enable();
            case DISABLE -> {
                auth.disable();
                yield null;
            }
            case LOGIN -> throw new IllegalStateException("a login changes nothing");
            case USER_ADD -> auth.addUser(ProtoParser.parse(AuthUserAddRequest.parser(), request));
            case USER_DELETE ->
                auth.deleteUser(ProtoParser.parse(AuthUserDeleteRequest.parser(), request)
                        .getName());
            case USER_CHANGE_PASSWORD ->
                auth.changePassword(ProtoParser.parse(AuthUserChangePasswordRequest.parser(), request));
            case USER_GRANT_ROLE -> {
                AuthUserGrantRoleRequest grant = ProtoParser.parse(AuthUserGrantRoleRequest.parser(), request);
                yield auth.grantRole(grant.getUser(), grant.getRole());
            }
            case USER_REVOKE_ROLE -> {
                AuthUserRevokeRoleRequest revoke = ProtoParser.parse(AuthUserRevokeRoleRequest.parser(), request);
                yield auth.revokeRole(revoke.getName(), revoke.getRole());
            }
            case ROLE_ADD ->
                auth.addRole(
                        ProtoParser.parse(AuthRoleAddRequest.parser(), request).getName());
            case ROLE_DELETE ->
                auth.deleteRole(ProtoParser.parse(AuthRoleDeleteRequest.parser(), request)
                        .getRole());
            case ROLE_GRANT_PERMISSION ->
                auth.grantPermission(ProtoParser.parse(AuthRoleGrantPermissionRequest.parser(), request));
            case ROLE_REVOKE_PERMISSION ->
                auth.revokePermission(ProtoParser.parse(AuthRoleRevokePermissionRequest.parser(), request));
        };
    }
}
