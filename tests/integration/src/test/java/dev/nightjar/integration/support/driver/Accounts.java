/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;

/** Helpers to set up users and roles. Each user's password equals the user name. */
public final class Accounts {
    /** Name of the root user and the root role. */
    public static final String ROOT = "root";

    private Accounts() {}

    /** Adds a user and grants it the given roles. */
    public static void addUser(ApiClient admin, String name, String... roles) {
        var _ = admin.auth()
                .userAdd(AuthUserAddRequest.newBuilder()
                        .setName(name)
                        .setPassword(name)
                        .build());
        for (String role : roles) {
            var _ = admin.auth()
                    .userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                            .setUser(name)
                            .setRole(role)
                            .build());
        }
    }

    /** Adds a role with a permission for one key or key range. */
    public static void addRole(ApiClient admin, String name, Permission.Type type, String key, String rangeEnd) {
        var _ = admin.auth()
                .roleAdd(AuthRoleAddRequest.newBuilder().setName(name).build());
        var _ = admin.auth()
                .roleGrantPermission(AuthRoleGrantPermissionRequest.newBuilder()
                        .setName(name)
                        .setPerm(Permission.newBuilder()
                                .setPermType(type)
                                .setKey(ByteString.copyFromUtf8(key))
                                .setRangeEnd(ByteString.copyFromUtf8(rangeEnd)))
                        .build());
    }

    /** Adds the root user, enables authentication and returns a client authenticated as root. */
    public static ApiClient enable(ApiClient client) {
        addUser(client, ROOT, ROOT);
        var _ = client.auth().authEnable(AuthEnableRequest.getDefaultInstance());
        return logIn(client, ROOT);
    }

    /** Returns a client that sends a new token of the given user. */
    public static ApiClient logIn(ApiClient client, String name) {
        return client.withToken(token(client, name));
    }

    /** Authenticates a user and returns the new token. */
    public static String token(ApiClient client, String name) {
        AuthenticateRequest request =
                AuthenticateRequest.newBuilder().setName(name).setPassword(name).build();
        return client.auth().authenticate(request).getToken();
    }
}
