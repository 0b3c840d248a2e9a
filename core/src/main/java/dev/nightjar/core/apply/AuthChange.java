/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.apply;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import dev.nightjar.api.etcdserverpb.AuthDisableRequest;
import dev.nightjar.api.etcdserverpb.AuthEnableRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.nightjar.api.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.api.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.api.etcdserverpb.AuthUserRevokeRoleRequest;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** What an auth command does; the body of the command is the number, one byte, and what is said here. */
public enum AuthChange {
    ENABLE(1, "AuthEnable", AuthEnableRequest.parser()),
    DISABLE(2, "AuthDisable", AuthDisableRequest.parser()),
    /** {@link Login}; the password was right. */
    LOGIN(3, "Authenticate", null),
    /** With a hash in place of the password. */
    USER_ADD(4, "AuthUserAdd", AuthUserAddRequest.parser()),
    USER_DELETE(5, "AuthUserDelete", AuthUserDeleteRequest.parser()),
    /** With a hash in place of the password. */
    USER_CHANGE_PASSWORD(6, "AuthUserChangePassword", AuthUserChangePasswordRequest.parser()),
    USER_GRANT_ROLE(7, "AuthUserGrantRole", AuthUserGrantRoleRequest.parser()),
    USER_REVOKE_ROLE(8, "AuthUserRevokeRole", AuthUserRevokeRoleRequest.parser()),
    ROLE_ADD(9, "AuthRoleAdd", AuthRoleAddRequest.parser()),
    ROLE_DELETE(10, "AuthRoleDelete", AuthRoleDeleteRequest.parser()),
    ROLE_GRANT_PERMISSION(11, "AuthRoleGrantPermission", AuthRoleGrantPermissionRequest.parser()),
    ROLE_REVOKE_PERMISSION(12, "AuthRoleRevokePermission", AuthRoleRevokePermissionRequest.parser());

    private static final AuthChange[] ALL = values();

    private final int number;
    private final String label;
    private final @Nullable Parser<? extends Message> requests;

    AuthChange(int number, String label, @Nullable Parser<? extends Message> requests) {
        this.number = number;
        this.label = label;
        this.requests = requests;
    }

    /** The name in metrics. */
    public String label() {
        return label;
    }

    /** Reads the client's request; what it does not take must not get into the log. */
    public Parser<? extends Message> requests() {
        if (requests == null) {
            throw new IllegalStateException("no client asks for this as it is: " + this);
        }
        return requests;
    }

    /** The command's body. */
    public byte[] encode(byte[] request) {
        byte[] body = new byte[1 + request.length];
        body[0] = (byte) number;
        System.arraycopy(request, 0, body, 1, request.length);
        return body;
    }

    static AuthChange of(byte[] body) {
        if (body.length == 0 || body[0] < 1 || body[0] > ALL.length) {
            throw new IllegalStateException("the log holds a change of users that this version does not know");
        }
        return ALL[body[0] - 1];
    }

    /**
     * A user whose password was right.
     *
     * @param tokenPrefix letters that make the token one that nobody can guess; empty if members need not know it
     */
    public record Login(String tokenPrefix, String user) {

        /** The request of {@link AuthChange#LOGIN}. */
        public byte[] encode() {
            return (tokenPrefix + "." + user).getBytes(StandardCharsets.UTF_8);
        }

        static Login decode(byte[] body, int offset) {
            String text = new String(body, offset, body.length - offset, StandardCharsets.UTF_8);
            int dot = text.indexOf('.');
            return new Login(text.substring(0, dot), text.substring(dot + 1));
        }

        /** The token that all members know then; {@code index} is the command's in the log. */
        String token(long index) {
            return tokenPrefix.isEmpty() ? "" : tokenPrefix + "." + index;
        }
    }
}
