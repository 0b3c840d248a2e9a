/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.auth;

import com.google.protobuf.ByteString;
import dev.nightjar.api.authpb.Permission;
import dev.nightjar.api.authpb.Role;
import dev.nightjar.api.authpb.User;
import dev.nightjar.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.nightjar.api.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.mvcc.MvccStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Changes users, roles and whether they count, kept as rows of the store. Apply thread, inside a batch; {@link #view}
 * may be called from any thread.
 *
 * <p>A method returns null if the change was made, else what the client is told. Whether the caller may ask for it is
 * {@link AuthView#checkRoot}'s to say, before. Each change raises the auth revision, by which older credentials are
 * recognised; to switch authentication on does not, nor does a request that changes nothing.
 *
 * <p>Requests bring the bcrypt hash of a password, in {@code hashed_password}; the field for the password itself is not
 * looked at, and must be empty in the log.
 */
public final class AuthRegistry {
    private static final Logger LOG = LoggerFactory.getLogger(AuthRegistry.class);
    private static final String ROOT = AuthUser.ROOT;

    private final AuthState state;
    private final LoginObserver logins;

    /** Reads what the store holds; {@code logins} is told whose tokens are no longer good. */
    public AuthRegistry(MvccStore store, LoginObserver logins) {
        this.state = new AuthState(store);
        this.logins = logins;
    }

    /** Without anybody who keeps tokens. */
    public AuthRegistry(MvccStore store) {
        this(store, LoginObserver.NONE);
    }

    /** Reads everything again, after the store was replaced by a snapshot. */
    public void reload() {
        long before = view().revision();
        state.reload();
        if (view().revision() != before) {
            logins.allLoggedOut(); // users may be gone, or have other passwords
        }
    }

    /** The state after the latest change. */
    public AuthView view() {
        return state.view();
    }

    /** Takes over what another store had, into one that is fresh. */
    public void restore(AuthContent content) {
        content.users().forEach(state::put);
        content.roles().forEach(state::put);
        state.revokeTokensBefore(content.revision()); // a backup does not record revocations
        state.publish(content.enabled(), content.revision());
    }

    /** Switches authentication on; no effect if it is. */
    public @Nullable ApiError enable() {
        if (view().enabled()) {
            LOG.info("authentication is already enabled; ignored auth enable request");
            return null;
        }
        AuthUser root = state.users().get(ROOT);
        if (root == null) {
            return ApiError.ROOT_USER_NOT_EXIST;
        }
        if (!root.isRoot()) {
            return ApiError.ROOT_ROLE_NOT_EXIST;
        }
        state.publish(true, view().revision());
        LOG.info("enabled authentication");
        return null;
    }

    /** Switches authentication off; no effect if it is. */
    public void disable() {
        if (view().enabled()) {
            state.revokeTokensBefore(view().revision() + 1);
            state.publish(false, view().revision() + 1);
            logins.allLoggedOut();
            LOG.info("disabled authentication");
        }
    }

    /** Lets a user whose password was right go on with a token. */
    public @Nullable ApiError logIn(String user, String token) {
        ApiError error = view().checkLogin(user);
        if (error == null) {
            logins.loggedIn(user, token);
        }
        return error;
    }

    /** Adds a user. */
    public @Nullable ApiError addUser(AuthUserAddRequest request) {
        if (request.getName().isEmpty()) {
            return ApiError.USER_EMPTY;
        }
        if (state.users().get(request.getName()) != null) {
            return ApiError.USER_ALREADY_EXISTS;
        }
        User user = User.newBuilder()
                .setName(request.getNameBytes())
                .setOptions(request.getOptions())
                .build();
        return setPassword(user, request.getHashedPassword(), "added a user");
    }

    /** Deletes a user. */
    public @Nullable ApiError deleteUser(String name) {
        if (view().enabled() && name.equals(ROOT)) {
            LOG.error("cannot delete 'root' user");
            return ApiError.INVALID_AUTH_MANAGEMENT;
        }
        if (state.users().get(name) == null) {
            return ApiError.USER_NOT_FOUND;
        }
        state.removeUser(name);
        state.publish();
        logins.loggedOut(name);
        LOG.atInfo().addKeyValue("user-name", name).log("deleted a user");
        return null;
    }

    /** Gives a user another password; one that was made without keeps none. */
    public @Nullable ApiError changePassword(AuthUserChangePasswordRequest request) {
        AuthUser user = state.users().get(request.getName());
        if (user == null) {
            return ApiError.USER_NOT_FOUND;
        }
        ApiError error = setPassword(user.stored(), request.getHashedPassword(), "changed a password of a user");
        if (error == null) {
            logins.loggedOut(request.getName());
        }
        return error;
    }

    private @Nullable ApiError setPassword(User user, String hashedPassword, String done) {
        byte[] hash = {};
        if (!user.getOptions().getNoPassword()) {
            try {
                hash = Base64.getDecoder().decode(hashedPassword);
            } catch (IllegalArgumentException e) {
                return ApiError.NO_PASSWORD_USER; // what etcd says, though it is beside the point
            }
        }
        state.putAndRevokeTokens(
                user.toBuilder().setPassword(ByteString.copyFrom(hash)).build());
        state.publish();
        LOG.atInfo().addKeyValue("user-name", user.getName().toStringUtf8()).log(done);
        return null;
    }

    /** Gives a user a role; no effect if the user has it. Role {@code root} need not exist. */
    public @Nullable ApiError grantRole(String name, String role) {
        AuthUser user = state.users().get(name);
        if (user == null) {
            return ApiError.USER_NOT_FOUND;
        }
        if (!role.equals(ROOT) && state.roles().get(role) == null) {
            return ApiError.ROLE_NOT_FOUND;
        }
        List<String> roles = new ArrayList<>(user.stored().getRolesList());
        if (roles.contains(role)) {
            LOG.atWarn()
                    .addKeyValue("user-name", name)
                    .addKeyValue("duplicate-role-name", role)
                    .log("ignored grant role request to a user");
            return null;
        }
        roles.add(role);
        roles.sort(NameTable::compare);
        state.put(user.stored().toBuilder().clearRoles().addAllRoles(roles).build());
        state.publish();
        LOG.atInfo()
                .addKeyValue("user-name", name)
                .addKeyValue("added-role-name", role)
                .log("granted a role to a user");
        return null;
    }

    /** Takes a role from a user. */
    public @Nullable ApiError revokeRole(String name, String role) {
        if (view().enabled() && name.equals(ROOT) && role.equals(ROOT)) {
            LOG.error("'root' user cannot revoke 'root' role");
            return ApiError.INVALID_AUTH_MANAGEMENT;
        }
        AuthUser user = state.users().get(name);
        if (user == null) {
            return ApiError.USER_NOT_FOUND;
        }
        User changed = withoutRole(user.stored(), role);
        if (changed.equals(user.stored())) {
            return ApiError.ROLE_NOT_GRANTED;
        }
        state.putAndRevokeTokens(changed);
        state.publish();
        LOG.atInfo()
                .addKeyValue("user-name", name)
                .addKeyValue("revoked-role-name", role)
                .log("revoked a role from a user");
        return null;
    }

    /** Adds a role that opens nothing yet. */
    public @Nullable ApiError addRole(String name) {
        if (name.isEmpty()) {
            return ApiError.ROLE_EMPTY;
        }
        if (state.roles().get(name) != null) {
            return ApiError.ROLE_ALREADY_EXISTS;
        }
        state.put(Role.newBuilder().setName(ByteString.copyFromUtf8(name)).build());
        state.publish();
        LOG.atInfo().addKeyValue("role-name", name).log("created a role");
        return null;
    }

    /** Deletes a role, and takes it from all who have it. */
    public @Nullable ApiError deleteRole(String name) {
        if (view().enabled() && name.equals(ROOT)) {
            LOG.error("cannot delete 'root' role");
            return ApiError.INVALID_AUTH_MANAGEMENT;
        }
        if (state.roles().get(name) == null) {
            return ApiError.ROLE_NOT_FOUND;
        }
        state.removeRole(name);
        state.changeUsers(user -> withoutRole(user, name));
        state.publish();
        LOG.atInfo().addKeyValue("role-name", name).log("deleted a role");
        return null;
    }

    /** Lets a role read or write a key or a range. */
    public @Nullable ApiError grantPermission(AuthRoleGrantPermissionRequest request) {
        if (!request.hasPerm()) {
            return ApiError.PERMISSION_NOT_GIVEN;
        }
        Permission permission = request.getPerm();
        if (!KeyRanges.isValid(permission.getKey(), permission.getRangeEnd())) {
            return ApiError.INVALID_AUTH_MANAGEMENT;
        }
        Role role = state.roles().get(request.getName());
        if (role == null) {
            return ApiError.ROLE_NOT_FOUND;
        }
        state.put(RolePermissions.grant(role, permission));
        state.publish();
        LOG.atInfo().addKeyValue("role-name", request.getName()).log("granted/updated a permission to a user");
        return null;
    }

    /** Takes back what was granted for exactly this key or range. */
    public @Nullable ApiError revokePermission(AuthRoleRevokePermissionRequest request) {
        Role role = state.roles().get(request.getRole());
        if (role == null) {
            return ApiError.ROLE_NOT_FOUND;
        }
        Role changed = RolePermissions.revoke(role, request.getKey(), request.getRangeEnd());
        if (changed == null) {
            return ApiError.PERMISSION_NOT_GRANTED;
        }
        state.put(changed);
        state.publish();
        LOG.atInfo().addKeyValue("role-name", request.getRole()).log("revoked a permission on range");
        return null;
    }

    /** The same if the user does not have the role. */
    private static User withoutRole(User user, String role) {
        if (!user.getRolesList().contains(role)) {
            return user;
        }
        List<String> roles = new ArrayList<>(user.getRolesList());
        roles.remove(role);
        return user.toBuilder().clearRoles().addAllRoles(roles).build();
    }
}
