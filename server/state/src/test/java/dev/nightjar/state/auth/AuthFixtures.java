/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.authpb.UserAddOptions;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.state.ApiError;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * Shorthands for auth changes in tests. Ranges are written as text:
 *
 * <pre>
 *   a       one key            a..c    from a up to, not including c
 *   a..     from a on          ..      every key
 * </pre>
 */
final class AuthFixtures {
    private AuthFixtures() {}

    static @Nullable ApiError addUser(AuthStore auth, String name) {
        return auth.addUser(AuthUserAddRequest.newBuilder()
                .setName(name)
                .setHashedPassword(base64("hash of " + name))
                .build());
    }

    static @Nullable ApiError addUserWithoutPassword(AuthStore auth, String name) {
        return auth.addUser(AuthUserAddRequest.newBuilder()
                .setName(name)
                .setHashedPassword(base64("ignored"))
                .setOptions(UserAddOptions.newBuilder().setNoPassword(true))
                .build());
    }

    static @Nullable ApiError changePassword(AuthStore auth, String name, String hashedPassword) {
        return auth.changePassword(AuthUserChangePasswordRequest.newBuilder()
                .setName(name)
                .setHashedPassword(hashedPassword)
                .build());
    }

    static @Nullable ApiError grant(AuthStore auth, String role, Permission.Type type, String range) {
        return auth.grantPermission(AuthRoleGrantPermissionRequest.newBuilder()
                .setName(role)
                .setPerm(permission(type, range))
                .build());
    }

    static @Nullable ApiError revoke(AuthStore auth, String role, String range) {
        return auth.revokePermission(AuthRoleRevokePermissionRequest.newBuilder()
                .setRole(role)
                .setKey(ByteString.copyFrom(key(range)))
                .setRangeEnd(ByteString.copyFrom(end(range)))
                .build());
    }

    /** Adds a user and a role of the same name with the given permissions. */
    static void addUserWithRole(AuthStore auth, String name, Permission.Type type, String... ranges) {
        addUser(auth, name);
        auth.addRole(name);
        auth.grantRole(name, name);
        for (String range : ranges) {
            grant(auth, name, type, range);
        }
    }

    /** Adds the user {@code root} with its role and enables authentication. */
    static void enable(AuthStore auth) {
        addUser(auth, "root");
        auth.grantRole("root", "root");
        if (auth.enable() != null) {
            throw new AssertionError("failed to enable authentication");
        }
    }

    static Permission permission(Permission.Type type, String range) {
        return Permission.newBuilder()
                .setPermType(type)
                .setKey(ByteString.copyFrom(key(range)))
                .setRangeEnd(ByteString.copyFrom(end(range)))
                .build();
    }

    static byte[] key(String range) {
        int dots = range.indexOf("..");
        return dots == 0 ? new byte[1] : bytes(dots < 0 ? range : range.substring(0, dots));
    }

    static byte[] end(String range) {
        int dots = range.indexOf("..");
        if (dots < 0) {
            return new byte[0];
        }
        return dots + 2 == range.length() ? new byte[1] : bytes(range.substring(dots + 2));
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    static String base64(String text) {
        return Base64.getEncoder().encodeToString(bytes(text));
    }
}
