/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.auth;

import com.google.protobuf.Message;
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
import dev.nightjar.replication.ReadPath;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.FairExecutor;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.Request;
import dev.nightjar.services.ResponseSize;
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
import java.util.function.BiFunction;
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

    /** Skips the read barrier of UserGet and RoleGet. The console needs both to browse keys without a quorum. */
    private static final String SERIALIZABLE_HEADER = "nightjar-serializable";

    private final ReadPath reads;
    private final Supplier<AuthView> authView;

    private final HeaderWriter headers;

    private final TokenProvider tokens;

    private final PasswordHasher passwords;
    private final FairExecutor workers;

    public AuthServer(
            ReadPath reads,
            Supplier<AuthView> authView,
            HeaderWriter headers,
            TokenProvider tokens,
            PasswordHasher passwords,
            Executor passwordExecutor) {
        this.reads = reads;
        this.authView = authView;
        this.headers = headers;
        this.tokens = tokens;
        this.passwords = passwords;
        this.workers = new FairExecutor(passwordExecutor);
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.unary(AuthGrpc.getAuthenticateMethod(), AccessPolicy.LOGIN, this::authenticate);
        registry.described(AuthGrpc.getAuthStatusMethod(), AccessPolicy.ANYONE, (call, _) -> authStatus(call));
        registry.unary(AuthGrpc.getUserAddMethod(), AccessPolicy.ROOT_PROPOSAL, this::userAdd);
        registry.unary(AuthGrpc.getUserChangePasswordMethod(), AccessPolicy.ROOT_PROPOSAL, this::userChangePassword);
        registerLookup(registry, AuthGrpc.getUserGetMethod(), this::userGet);
        registry.described(AuthGrpc.getUserListMethod(), AccessPolicy.ROOT, (call, _) -> userList(call));
        registerLookup(registry, AuthGrpc.getRoleGetMethod(), this::roleGet);
        registry.described(AuthGrpc.getRoleListMethod(), AccessPolicy.ROOT, (call, _) -> roleList(call));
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

    private static <M extends Message> void registerLookup(
            MethodRegistry registry, MethodDescriptor<M, ?> method, BiFunction<UnaryCall, M, Request> lookup) {
        registry.described(method, AccessPolicy.USER, lookup);
        registry.describedIfHeader(
                method,
                AccessPolicy.USER,
                SERIALIZABLE_HEADER,
                lookup.andThen(request -> request.barrier(Request.Barrier.NONE)));
    }

    /** Registers a method whose request enters the log unchanged, except for unknown fields. */
    private <M extends Message> void registerChange(
            MethodRegistry registry, MethodDescriptor<M, ?> method, AuthChange change) {
        registry.described(method, AccessPolicy.ROOT_PROPOSAL, (call, request) -> change(call, change, request));
    }

    private AuthView view() {
        return authView.get();
    }

    // Changes

    private void userAdd(UnaryCall call, AuthUserAddRequest request) {
        passwords.hash(
                workers.of(call.raw()),
                request,
                hashed -> call.eventLoop().execute(() -> call.submit(change(call, AuthChange.USER_ADD, hashed))),
                error -> failOnEventLoop(call, error));
    }

    private void userChangePassword(UnaryCall call, AuthUserChangePasswordRequest request) {
        passwords.hash(
                workers.of(call.raw()),
                request,
                hashed -> call.eventLoop()
                        .execute(() -> call.submit(change(call, AuthChange.USER_CHANGE_PASSWORD, hashed))),
                error -> failOnEventLoop(call, error));
    }

    private static void failOnEventLoop(UnaryCall call, ApiError error) {
        call.eventLoop().execute(() -> call.fail(error));
    }

    private Request change(UnaryCall call, AuthChange change, Message request) {
        Consumer<Result> respond = result -> {
            // The responses to all changes contain only a header, so they have the same encoding.
            ResponseHeader header = headers.message(((Result.Ok) result).revision());
            call.respond(AuthEnableResponse.newBuilder().setHeader(header).build());
        };
        return write(change, request.toByteArray(), respond).lateError(RequestChecks.checkNewName(request));
    }

    private static Request write(AuthChange change, byte[] request, Consumer<Result> onSuccess) {
        return Request.write(CommandType.AUTH, change.encode(request), onSuccess)
                .bytes(request.length);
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
        call.submit(write(AuthChange.LOGIN, new AuthChange.Login(tokens.newPrefix(), user).encode(), result -> {
            if (isPasswordUnchanged(verified, user)) {
                issueToken(call, user, (Result.LoggedIn) result);
            } else {
                checkPassword(call, request);
            }
        }));
    }

    /** Hashes are salted, so every password change produces a different one. */
    private boolean isPasswordUnchanged(AuthView verified, String user) {
        return Arrays.equals(verified.passwordHash(user), view().passwordHash(user));
    }

    /** Signing is too slow for an event loop, and must not wait behind the long reads of other clients. */
    private void issueToken(UnaryCall call, String user, Result.LoggedIn loggedIn) {
        call.offload(
                reads.coldExecutor(),
                () -> tokens.issue(user, loggedIn.authRevision(), loggedIn.token()),
                token -> call.respond(AuthenticateResponse.newBuilder()
                        .setHeader(headers.message(loggedIn.revision()))
                        .setToken(token)
                        .build()));
    }

    // Queries

    private Request authStatus(UnaryCall call) {
        return query(
                call,
                _ -> null,
                view -> AuthStatusResponse.newBuilder()
                        .setHeader(header())
                        .setEnabled(view.enabled())
                        .setAuthRevision(view.revision()));
    }

    private Request userList(UnaryCall call) {
        return query(
                call,
                _ -> null,
                view -> AuthUserListResponse.newBuilder().setHeader(header()).addAllUsers(view.users()));
    }

    private Request roleList(UnaryCall call) {
        return query(
                call,
                _ -> null,
                view -> AuthRoleListResponse.newBuilder().setHeader(header()).addAllRoles(view.roles()));
    }

    private Request userGet(UnaryCall call, AuthUserGetRequest request) {
        String user = request.getName();
        return query(
                call,
                view -> view.checkUserGet(call.caller(), user),
                view -> AuthUserGetResponse.newBuilder().setHeader(header()).addAllRoles(view.rolesOf(user)));
    }

    private Request roleGet(UnaryCall call, AuthRoleGetRequest request) {
        String role = request.getRole();
        return query(
                call,
                view -> view.checkRoleGet(call.caller(), role),
                view -> AuthRoleGetResponse.newBuilder().setHeader(header()).addAllPerm(view.permissionsOf(role)));
    }

    private Request query(
            UnaryCall call,
            Function<AuthView, @Nullable ApiError> check,
            Function<AuthView, Message.Builder> response) {
        Runnable respond = () -> {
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
                call.submit(query(call, check, response).response(ResponseSize.exactly(bytes)));
            }
        };
        return Request.of(respond).barrier(Request.Barrier.CLUSTER);
    }

    private ResponseHeader header() {
        return headers.message(reads.store().publishedRevision());
    }
}
