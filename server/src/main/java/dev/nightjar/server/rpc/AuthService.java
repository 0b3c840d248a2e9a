/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import dev.nightjar.api.etcdserverpb.AuthEnableResponse;
import dev.nightjar.api.etcdserverpb.AuthRoleGetRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleGetResponse;
import dev.nightjar.api.etcdserverpb.AuthRoleListRequest;
import dev.nightjar.api.etcdserverpb.AuthRoleListResponse;
import dev.nightjar.api.etcdserverpb.AuthStatusRequest;
import dev.nightjar.api.etcdserverpb.AuthStatusResponse;
import dev.nightjar.api.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.api.etcdserverpb.AuthUserGetRequest;
import dev.nightjar.api.etcdserverpb.AuthUserGetResponse;
import dev.nightjar.api.etcdserverpb.AuthUserListRequest;
import dev.nightjar.api.etcdserverpb.AuthUserListResponse;
import dev.nightjar.api.etcdserverpb.AuthenticateRequest;
import dev.nightjar.api.etcdserverpb.AuthenticateResponse;
import dev.nightjar.api.etcdserverpb.ResponseHeader;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.AuthChange;
import dev.nightjar.core.apply.AuthChange.Login;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.RequestChecks;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.auth.AuthView;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.proposal.PendingWrite;
import dev.nightjar.server.security.token.Passwords;
import dev.nightjar.server.security.token.Tokens;
import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Auth service. Changes pass through the log; all else is read from the state after a read barrier. On the calls'
 * loops.
 */
public final class AuthService {
    private static final Logger LOG = LoggerFactory.getLogger(AuthService.class);

    private final Node node;
    private final HeaderWriter headers;
    private final RequestObserver observer;
    private final Tokens tokens;
    private final Passwords passwords;
    private final SizeLimit maxSize;

    public AuthService(
            Node node,
            HeaderWriter headers,
            RequestObserver observer,
            Tokens tokens,
            Passwords passwords,
            SizeLimit maxSize) {
        this.maxSize = maxSize;
        this.node = node;
        this.headers = headers;
        this.observer = observer;
        this.tokens = tokens;
        this.passwords = passwords;
    }

    private AuthView view() {
        return node.registries().auth().view();
    }

    // ---- changes

    /** The handler of a method whose request goes into the log unchanged, except for unknown fields. */
    public UnaryCall.Handler change(AuthChange change) {
        return (call, message) -> {
            Message request = call.parse(change.requests(), message);
            if (request != null) {
                write(call, change, request);
            }
        };
    }

    /** {@code Auth.UserAdd}. */
    void addUser(UnaryCall call, ByteBuf message) {
        AuthUserAddRequest request = call.parse(AuthUserAddRequest.parser(), message);
        if (request != null) {
            passwords.hash(
                    request, ready -> writeLater(call, AuthChange.USER_ADD, ready), error -> failLater(call, error));
        }
    }

    /** {@code Auth.UserChangePassword}. */
    void changePassword(UnaryCall call, ByteBuf message) {
        AuthUserChangePasswordRequest request = call.parse(AuthUserChangePasswordRequest.parser(), message);
        if (request != null) {
            passwords.hash(
                    request,
                    ready -> writeLater(call, AuthChange.USER_CHANGE_PASSWORD, ready),
                    error -> failLater(call, error));
        }
    }

    private void writeLater(UnaryCall call, AuthChange change, Message request) {
        call.raw().loop().execute(() -> write(call, change, request));
    }

    private static void failLater(UnaryCall call, ApiError error) {
        call.raw().loop().execute(() -> call.fail(error));
    }

    /** The answers to all changes are a header and nothing else. */
    private void write(UnaryCall call, AuthChange change, Message request) {
        ApiError invalid = maxSize.isExceededBy(request.getSerializedSize())
                ? ApiError.REQUEST_TOO_LARGE
                : RequestChecks.checkNewName(request);
        if (invalid != null) {
            call.fail(invalid);
            return;
        }
        submit(
                call,
                change,
                request.toByteArray(),
                result -> call.reply(Messages.frame(
                        call.raw(),
                        AuthEnableResponse.newBuilder()
                                .setHeader(header(((Result.AuthChanged) result).revision()))
                                .build())));
    }

    private void submit(UnaryCall call, AuthChange change, byte[] request, Consumer<Result> then) {
        if (!call.reauthorize()) { // it may have waited for a password hash
            return;
        }
        if (maxSize.isExceededBy(request)) {
            call.fail(ApiError.REQUEST_TOO_LARGE);
            return;
        }
        long startNanos = System.nanoTime();
        byte[] body = change.encode(request);
        node.submit(PendingWrite.of(CommandType.AUTH, body, call.raw().loop(), result -> {
                    ApiError error = result instanceof Result.Failed failed ? failed.error() : null;
                    observer.written(change.label(), error, System.nanoTime() - startNanos);
                    if (error == null) {
                        call.step(() -> then.accept(result));
                    } else {
                        call.fail(error);
                    }
                })
                .by(call.caller()));
    }

    // ---- login

    /** {@code Auth.Authenticate}; {@code AccessPolicy.LOGIN} has waited for a read barrier. */
    void authenticate(UnaryCall call, ByteBuf message) {
        AuthenticateRequest request = call.parse(AuthenticateRequest.parser(), message);
        if (request != null) {
            checkPassword(call, Passwords.trim(view(), request));
        }
    }

    private void checkPassword(UnaryCall call, AuthenticateRequest request) {
        AuthView view = view();
        AtomicBoolean givenUp = new AtomicBoolean();
        call.ifUnanswered(() -> givenUp.set(true));
        passwords.check(
                view,
                request,
                givenUp::get,
                () -> call.raw().loop().execute(() -> logIn(call, request, view)),
                error -> refuse(call, request.getName(), error));
    }

    private static void refuse(UnaryCall call, String user, ApiError error) {
        if (error != ApiError.AUTH_NOT_ENABLED) {
            LOG.atWarn()
                    .addKeyValue("user", user)
                    .addKeyValue("error", error.text())
                    .log("invalid authentication was requested");
        }
        failLater(call, error);
    }

    /** @param compared what the password was compared with */
    private void logIn(UnaryCall call, AuthenticateRequest request, AuthView compared) {
        ApiError refusal = tokens.refusal();
        if (refusal != null) {
            call.fail(refusal);
            return;
        }
        String user = request.getName();
        if (!isPasswordUnchanged(compared, user) || !view().enabled()) {
            checkPassword(call, request);
            return;
        }
        submit(call, AuthChange.LOGIN, new Login(tokens.newPrefix(), user).encode(), result -> {
            if (isPasswordUnchanged(compared, user)) {
                issue(call, user, (Result.LoggedIn) result);
            } else {
                checkPassword(call, request);
            }
        });
    }

    /** Each new password has a hash of its own. */
    private boolean isPasswordUnchanged(AuthView compared, String user) {
        return Arrays.equals(compared.passwordHash(user), view().passwordHash(user));
    }

    /** On a reader thread, as a signature takes its time. */
    private void issue(UnaryCall call, String user, Result.LoggedIn loggedIn) {
        call.onReader(node, () -> {
            AuthenticateResponse response = AuthenticateResponse.newBuilder()
                    .setHeader(header(loggedIn.revision()))
                    .setToken(tokens.issue(user, loggedIn.authRevision(), loggedIn.token()))
                    .build();
            return () -> call.lastStep(() -> call.reply(Messages.frame(call.raw(), response)));
        });
    }

    // ---- reads

    /** {@code Auth.AuthStatus}. */
    void status(UnaryCall call, ByteBuf message) {
        readAll(
                call,
                AuthStatusRequest.parser(),
                message,
                (view, header) -> AuthStatusResponse.newBuilder()
                        .setHeader(header)
                        .setEnabled(view.enabled())
                        .setAuthRevision(view.revision())
                        .build());
    }

    /** {@code Auth.UserList}. */
    void users(UnaryCall call, ByteBuf message) {
        readAll(
                call,
                AuthUserListRequest.parser(),
                message,
                (view, header) -> AuthUserListResponse.newBuilder()
                        .setHeader(header)
                        .addAllUsers(view.users())
                        .build());
    }

    /** {@code Auth.RoleList}. */
    void roles(UnaryCall call, ByteBuf message) {
        readAll(
                call,
                AuthRoleListRequest.parser(),
                message,
                (view, header) -> AuthRoleListResponse.newBuilder()
                        .setHeader(header)
                        .addAllRoles(view.roles())
                        .build());
    }

    /** {@code Auth.UserGet}. */
    void user(UnaryCall call, ByteBuf message) {
        AuthUserGetRequest request = call.parse(AuthUserGetRequest.parser(), message);
        if (request != null) {
            String name = request.getName();
            read(
                    call,
                    view -> view.checkUserGet(call.caller(), name),
                    (view, header) -> AuthUserGetResponse.newBuilder()
                            .setHeader(header)
                            .addAllRoles(view.rolesOf(name))
                            .build());
        }
    }

    /** {@code Auth.RoleGet}. */
    void role(UnaryCall call, ByteBuf message) {
        AuthRoleGetRequest request = call.parse(AuthRoleGetRequest.parser(), message);
        if (request != null) {
            String name = request.getRole();
            read(
                    call,
                    view -> view.checkRoleGet(call.caller(), name),
                    (view, header) -> AuthRoleGetResponse.newBuilder()
                            .setHeader(header)
                            .addAllPerm(view.permissionsOf(name))
                            .build());
        }
    }

    private interface Answer {
        MessageLite of(AuthView view, ResponseHeader header);
    }

    /** For requests that say nothing, though they may be malformed. */
    private void readAll(UnaryCall call, Parser<? extends Message> parser, ByteBuf message, Answer answer) {
        if (call.parse(parser, message) != null) {
            read(call, view -> null, answer);
        }
    }

    private void read(UnaryCall call, Function<AuthView, @Nullable ApiError> check, Answer answer) {
        call.afterReadBarrier(node, () -> {
            AuthView view = view();
            ApiError error = check.apply(view);
            if (error == null) {
                ResponseHeader header = header(node.store().publishedRevision());
                call.reply(Messages.frame(call.raw(), answer.of(view, header)));
            } else {
                call.fail(error);
            }
        });
    }

    private ResponseHeader header(long revision) {
        return headers.message(revision);
    }
}
