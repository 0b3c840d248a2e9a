/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.auth;

import com.google.protobuf.Message;
import dev.nightjar.node.ReadPath;
import dev.nightjar.node.WritePath;
import dev.nightjar.proto.etcdserverpb.AuthEnableResponse;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleGetResponse;
import dev.nightjar.proto.etcdserverpb.AuthRoleListResponse;
import dev.nightjar.proto.etcdserverpb.AuthStatusResponse;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGetRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGetResponse;
import dev.nightjar.proto.etcdserverpb.AuthUserListResponse;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.FairExecutor;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.RequestSizeLimit;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.services.token.TokenProvider;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.AuthChange;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.RequestChecks;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.AuthView;
import io.grpc.MethodDescriptor;
import java.util.Arrays;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Auth service. Changes are proposed to the log; queries are served from local state after a read barrier.
 * Passwords are hashed and tokens signed off the event loop.
 */
public final class AuthServer implements MethodRegistry.Service {

    private static final Logger LOG = LoggerFactory.getLogger(AuthServer.class);

    private final ReadPath reads;
    private final WritePath writes;
    private final Supplier<AuthView> authView;

    private final HeaderWriter headers;

    private final RequestObserver observer;

    private final TokenProvider tokens;

    private final PasswordHasher passwords;
    private final FairExecutor workers;

    private final RequestSizeLimit sizeLimit;

    public AuthServer(
            ReadPath reads,
            WritePath writes,
            Supplier<AuthView> authView,
            HeaderWriter headers,
            RequestObserver observer,
            TokenProvider tokens,
            PasswordHasher passwords,
            Executor passwordExecutor,
            RequestSizeLimit sizeLimit) {
        this.reads = reads;
        this.writes = writes;
        this.authView = authView;
        this.headers = headers;
        this.observer = observer;
        this.tokens = tokens;
        this.passwords = passwords;
        this.workers = new FairExecutor(passwordExecutor);
        this.sizeLimit = sizeLimit;
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.unary(AuthGrpc.getAuthenticateMethod(), AccessPolicy.LOGIN, this::authenticate);
        registry.unary(AuthGrpc.getAuthStatusMethod(), AccessPolicy.ANYONE, (call, _) -> authStatus(call));
        registry.unary(AuthGrpc.getUserAddMethod(), AccessPolicy.ROOT_PROPOSAL, this::userAdd);
        registry.unary(AuthGrpc.getUserChangePasswordMethod(), AccessPolicy.ROOT_PROPOSAL, this::userChangePassword);
        registry.unary(AuthGrpc.getUserGetMethod(), AccessPolicy.USER, this::userGet);
        registry.unary(AuthGrpc.getUserListMethod(), AccessPolicy.ROOT, (call, _) -> userList(call));
        registry.unary(AuthGrpc.getRoleGetMethod(), AccessPolicy.USER, this::roleGet);
        registry.unary(AuthGrpc.getRoleListMethod(), AccessPolicy.ROOT, (call, _) -> roleList(call));
        registerChange(registry, AuthGrpc.getAuthEnableMethod(), AuthChange.ENABLE);
        registerChange(registry, AuthGrpc.getAuthDisableMethod(), AuthChange.DISABLE);
        registerChange(registry, AuthGrpc.getUserDeleteMethod(), AuthChange.USER_DELETE);
        registerChange(registry, AuthGrpc.getUserGrantRoleMethod(), AuthChange.USER_GRANT_ROLE);
        registerChange(registry, AuthGrpc.getUserRevokeRoleMethod(), AuthChange.USER_REVOKE_ROLE);
        registerChange(registry, AuthGrpc.getRoleAddMethod(), AuthChange.ROLE_ADD);
        registerChange(registry, AuthGrpc.getRoleDeleteMethod(), AuthChange.ROLE_DELETE);
        registerChange(registry, AuthGrpc.getRoleGrantPermissionMethod(), AuthChange.ROLE_GRANT_PERMISSION);
        registerChange(registry, AuthGrpc.getRoleRevokePermissionMethod(), AuthChange.ROLE_REVOKE_PERMISSION);
    }

    /** Registers a method whose request enters the log unchanged, except for unknown fields. */
    private <M extends Message> void registerChange(
            MethodRegistry registry, MethodDescriptor<M, ?> method, AuthChange change) {
        registry.unary(method, AccessPolicy.ROOT_PROPOSAL, (call, request) -> change(call, change, request));
    }

    private AuthView view() {
        return authView.get();
    }

    // Changes

    private void userAdd(UnaryCall call, AuthUserAddRequest request) {
        passwords.hash(
                workers.of(call.raw()),
                request,
                hashed -> call.eventLoop().execute(() -> change(call, AuthChange.USER_ADD, hashed)),
                error -> failOnEventLoop(call, error));
    }

    private void userChangePassword(UnaryCall call, AuthUserChangePasswordRequest request) {
        passwords.hash(
                workers.of(call.raw()),
                request,
                hashed -> call.eventLoop().execute(() -> change(call, AuthChange.USER_CHANGE_PASSWORD, hashed)),
                error -> failOnEventLoop(call, error));
    }

    private static void failOnEventLoop(UnaryCall call, ApiError error) {
        call.eventLoop().execute(() -> call.fail(error));
    }

    private void change(UnaryCall call, AuthChange change, Message request) {
        ApiError invalid = sizeLimit.isExceededBy(request.getSerializedSize())
                ? ApiError.REQUEST_TOO_LARGE
                : RequestChecks.checkNewName(request);
        if (invalid != null) {
            call.fail(invalid);
            return;
        }
        propose(call, change, request.toByteArray(), result -> {
            // The responses to all changes contain only a header, so they have the same encoding.
            ResponseHeader header = headers.message(((Result.Ok) result).revision());
            call.respond(AuthEnableResponse.newBuilder().setHeader(header).build());
        });
    }

    private void propose(UnaryCall call, AuthChange change, byte[] request, Consumer<Result> onSuccess) {
        if (!call.reauthorize()) { // it may have waited for a password hash
            return;
        }
        if (sizeLimit.isExceededBy(request.length)) {
            call.fail(ApiError.REQUEST_TOO_LARGE);
            return;
        }
        long startNanos = System.nanoTime();
        call.propose(writes, CommandType.AUTH, change.encode(request), result -> {
            ApiError error = result.errorOrNull();
            observer.onWrite(change.label(), error, System.nanoTime() - startNanos);
            if (error == null) {
                call.runStep(() -> onSuccess.accept(result));
            } else {
                call.fail(error);
            }
        });
    }

    // Login

    /** Runs after the read barrier of {@link AccessPolicy#LOGIN}. */
    private void authenticate(UnaryCall call, AuthenticateRequest request) {
        checkPassword(call, PasswordHasher.trim(view(), request));
    }

    private void checkPassword(UnaryCall call, AuthenticateRequest request) {
        AuthView view = view();
        AtomicBoolean aborted = new AtomicBoolean();
        call.onAbort(() -> aborted.set(true));
        passwords.verify(workers.of(call.raw()), view, request, aborted::get, error -> {
            if (error == null) {
                call.eventLoop().execute(() -> logIn(call, request, view));
            } else {
                rejectLogin(call, request.getName(), error);
            }
        });
    }

    private static void rejectLogin(UnaryCall call, String user, ApiError error) {
        if (error != ApiError.AUTH_NOT_ENABLED) {
            LOG.atWarn()
                    .addKeyValue("user", user)
                    .addKeyValue("error", error.text())
                    .log("invalid authentication was requested");
        }
        failOnEventLoop(call, error);
    }

    /** Proposes the login, and starts over if the password changes after it was verified against {@code verified}. */
    private void logIn(UnaryCall call, AuthenticateRequest request, AuthView verified) {
        ApiError error = tokens.checkCanIssue();
        if (error != null) {
            call.fail(error);
            return;
        }
        String user = request.getName();
        if (!isPasswordUnchanged(verified, user) || !view().enabled()) {
            checkPassword(call, request);
            return;
        }
        propose(call, AuthChange.LOGIN, new AuthChange.Login(tokens.newPrefix(), user).encode(), result -> {
            if (isPasswordUnchanged(verified, user)) {
                issueToken(call, user, (Result.LoggedIn) result);
            } else {
                checkPassword(call, request);
            }
        });
    }

    /** Hashes are salted, so every password change produces a different one. */
    private boolean isPasswordUnchanged(AuthView verified, String user) {
        return Arrays.equals(verified.passwordHash(user), view().passwordHash(user));
    }

    /** Signing is too slow for an event loop, and must not wait behind the long reads of other clients. */
    private void issueToken(UnaryCall call, String user, Result.LoggedIn loggedIn) {
        call.offload(reads.coldExecutor(), () -> {
            AuthenticateResponse response = AuthenticateResponse.newBuilder()
                    .setHeader(headers.message(loggedIn.revision()))
                    .setToken(tokens.issue(user, loggedIn.authRevision(), loggedIn.token()))
                    .build();
            return () -> call.runFinalStep(() -> call.respond(response));
        });
    }

    // Queries

    private void authStatus(UnaryCall call) {
        query(
                call,
                _ -> null,
                view -> AuthStatusResponse.newBuilder()
                        .setHeader(header())
                        .setEnabled(view.enabled())
                        .setAuthRevision(view.revision()));
    }

    private void userList(UnaryCall call) {
        query(
                call,
                _ -> null,
                view -> AuthUserListResponse.newBuilder().setHeader(header()).addAllUsers(view.users()));
    }

    private void roleList(UnaryCall call) {
        query(
                call,
                _ -> null,
                view -> AuthRoleListResponse.newBuilder().setHeader(header()).addAllRoles(view.roles()));
    }

    private void userGet(UnaryCall call, AuthUserGetRequest request) {
        String user = request.getName();
        query(
                call,
                view -> view.checkUserGet(call.caller(), user),
                view -> AuthUserGetResponse.newBuilder().setHeader(header()).addAllRoles(view.rolesOf(user)));
    }

    private void roleGet(UnaryCall call, AuthRoleGetRequest request) {
        String role = request.getRole();
        query(
                call,
                view -> view.checkRoleGet(call.caller(), role),
                view -> AuthRoleGetResponse.newBuilder().setHeader(header()).addAllPerm(view.permissionsOf(role)));
    }

    private void query(
            UnaryCall call,
            Function<AuthView, @Nullable ApiError> check,
            Function<AuthView, Message.Builder> response) {
        call.afterReadBarrier(reads.barrier(), () -> {
            AuthView view = view();
            ApiError error = check.apply(view);
            if (error != null) {
                call.fail(error);
                return;
            }
            Message message = response.apply(view).build();
            int bytes = ProtoEncoding.PREFIX_BYTES + message.getSerializedSize();
            if (call.raw().memory().admits(bytes)) {
                call.respond(message);
            } else {
                call.afterReserving(memory -> memory.tryReserve(bytes, bytes) > 0, () -> query(call, check, response));
            }
        });
    }

    private ResponseHeader header() {
        return headers.message(reads.store().publishedRevision());
    }
}
