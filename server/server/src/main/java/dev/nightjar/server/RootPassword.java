/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import com.google.protobuf.Message;
import dev.nightjar.base.UserInput;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.replication.NodeThreads;
import dev.nightjar.replication.WritePath;
import dev.nightjar.services.auth.PasswordHasher;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.AuthChange;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.AuthView;
import dev.nightjar.state.auth.Caller;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies {@code --root-password-file}. Used on the startup thread.
 *
 * <p>It proposes the same commands as an administrator would, and picks each from the applied state, so it continues
 * the work of a killed or concurrent member. The commands are anonymous: those that are applied after authentication
 * was enabled are denied, and cannot overwrite a password. Only {@code --reset-root-password} acts as root.
 * The cluster remembers the passwords that it has applied, so that a forgotten flag cannot revive one that was replaced.
 */
final class RootPassword {
    private static final Logger LOG = LoggerFactory.getLogger(RootPassword.class);
    private static final String ROOT = "root";
    private static final long RETRY_MILLIS = 200;

    private final @Nullable String password;
    private final boolean reset;
    private final PasswordHasher hasher;

    private record Step(AuthChange change, Message.Builder request, Caller caller) {
        Step(AuthChange change, Message.Builder request) {
            this(change, request, Caller.ANONYMOUS);
        }
    }

    /** Reads the file, if the flag is set. */
    RootPassword(ServerConfig.Auth config) throws StartupException {
        Path file = config.rootPasswordFile();
        password = file == null ? null : read(file);
        reset = config.resetRootPassword();
        hasher = new PasswordHasher(config.bcryptCost(), SecureRandom::new);
    }

    private static String read(Path file) throws StartupException {
        try {
            String password = UserInput.password(file);
            if (password.getBytes(StandardCharsets.UTF_8).length > PasswordHasher.MAX_PASSWORD_BYTES) {
                throw new StartupException("--root-password-file " + file + ": the password is longer than "
                        + PasswordHasher.MAX_PASSWORD_BYTES + " bytes");
            }
            if (!password.equals(password.strip())) {
                LOG.warn("the password in --root-password-file starts or ends with white space, which is part of it");
            }
            return password;
        } catch (UserInput.InvalidException e) {
            throw new StartupException("--root-password-file " + file + ": " + e.getMessage(), e);
        } catch (IOException e) {
            throw new StartupException("cannot read --root-password-file: " + FileErrors.describe(e), e);
        }
    }

    /**
     * Blocks until authentication is enabled on this member, which must have caught up. Does nothing without the flag.
     *
     * @param stopped completes with the cause if the member fails
     */
    void enableAuth(
            Supplier<AuthView> auth, WritePath writes, NodeThreads threads, CompletableFuture<Throwable> stopped)
            throws StartupException {
        if (password == null) {
            return;
        }
        if (!auth.get().enabled()) {
            boolean keepPassword = wasApplied(auth.get(), password);
            proposeUntilEnabled(auth, writes, threads, stopped, hasher.hash(password), keepPassword);
        }
        if (reset) {
            resetOnce(auth, writes, threads, stopped, password);
            return;
        }
        var login = AuthenticateRequest.newBuilder()
                .setName(ROOT)
                .setPassword(password)
                .build();
        hasher.verify(threads.passwords, auth.get(), login, () -> false, error -> {
            if (error == ApiError.AUTH_FAILED || error == ApiError.NO_PASSWORD_USER) {
                LOG.warn(
                        "--root-password-file does not match the password of root, which stays unchanged. If that password"
                                + " is lost, restart a member with --reset-root-password, or the chart's auth.rbac.resetRootPassword");
            }
        });
    }

    private void resetOnce(
            Supplier<AuthView> auth,
            WritePath writes,
            NodeThreads threads,
            CompletableFuture<Throwable> stopped,
            String wanted)
            throws StartupException {
        for (long delayMillis = 0; ; delayMillis = RETRY_MILLIS) {
            AuthView view = auth.get();
            if (view.isNoPasswordUser(ROOT)) {
                throw new StartupException(
                        "--reset-root-password cannot set a password, because the user root was added with"
                                + " --no-password; log in with a client certificate for root");
            }
            byte[] current = Objects.requireNonNullElse(view.passwordHash(ROOT), new byte[0]);
            boolean isCurrent = hasher.matches(wanted, current);
            if (wasApplied(view, wanted)) {
                if (!isCurrent) {
                    LOG.warn("--reset-root-password has applied this password before, so root keeps the one that"
                            + " replaced it. If that is lost, put a new password into the file");
                }
                return;
            }
            // The current password is recorded too, or the flag would revive it after its replacement.
            String hash = isCurrent ? Base64.getEncoder().encodeToString(current) : hasher.hash(wanted);
            Step step = new Step(
                    AuthChange.ROOT_RESET,
                    AuthUserChangePasswordRequest.newBuilder().setName(ROOT).setHashedPassword(hash),
                    view.rootCaller());
            ApiError error =
                    propose(writes, threads, stopped, step, delayMillis).errorOrNull();
            if (error == null) {
                if (!isCurrent) {
                    LOG.warn("reset the password of root; remove --reset-root-password");
                }
                return;
            } else if (error == ApiError.STANDBY) {
                throw new StartupException("cannot reset the password of root: " + error.text());
            } else if (error != ApiError.AUTH_OLD_REVISION) { // otherwise another member got there first
                LOG.atWarn().addKeyValue("error", error.text()).log("failed to reset the password of root; will retry");
            }
        }
    }

    private boolean wasApplied(AuthView view, String wanted) {
        return view.rootResets().stream().anyMatch(hash -> hasher.matches(wanted, hash.toByteArray()));
    }

    /** @param keepPassword whether an existing root keeps its password */
    private static void proposeUntilEnabled(
            Supplier<AuthView> auth,
            WritePath writes,
            NodeThreads threads,
            CompletableFuture<Throwable> stopped,
            String hash,
            boolean keepPassword)
            throws StartupException {
        boolean passwordSet = keepPassword;
        long delayMillis = 0;
        AuthView view = auth.get();
        while (!view.enabled()) {
            Step step = nextStep(view, hash, passwordSet);
            ApiError error =
                    propose(writes, threads, stopped, step, delayMillis).errorOrNull();
            long previousRevision = view.revision();
            view = auth.get();
            delayMillis = 0;
            if (error == null) {
                passwordSet |= step.change == AuthChange.USER_ADD || step.change == AuthChange.USER_CHANGE_PASSWORD;
            } else if (!view.enabled() && view.revision() == previousRevision) { // no other member got there first
                LOG.atWarn().addKeyValue("error", error.text()).log("failed to enable authentication; will retry");
                delayMillis = RETRY_MILLIS;
            }
        }
    }

    private static Step nextStep(AuthView view, String hash, boolean passwordSet) {
        if (!view.hasRootUser()) {
            return new Step(
                    AuthChange.USER_ADD,
                    AuthUserAddRequest.newBuilder().setName(ROOT).setHashedPassword(hash));
        }
        if (view.isNoPasswordUser(ROOT)) { // such a user ignores password changes
            return new Step(
                    AuthChange.USER_DELETE, AuthUserDeleteRequest.newBuilder().setName(ROOT));
        }
        if (!passwordSet) {
            return new Step(
                    AuthChange.USER_CHANGE_PASSWORD,
                    AuthUserChangePasswordRequest.newBuilder().setName(ROOT).setHashedPassword(hash));
        }
        if (!view.roles().contains(ROOT)) {
            return new Step(AuthChange.ROLE_ADD, AuthRoleAddRequest.newBuilder().setName(ROOT));
        }
        if (!view.rolesOf(ROOT).contains(ROOT)) {
            return new Step(
                    AuthChange.USER_GRANT_ROLE,
                    AuthUserGrantRoleRequest.newBuilder().setUser(ROOT).setRole(ROOT));
        }
        return new Step(AuthChange.ENABLE, AuthEnableRequest.newBuilder());
    }

    private static Result propose(
            WritePath writes, NodeThreads threads, CompletableFuture<Throwable> stopped, Step step, long delayMillis)
            throws StartupException {
        byte[] body = step.change.encode(step.request.build().toByteArray());
        CompletableFuture<Result> result = new CompletableFuture<>();
        var _ = threads.ticker.schedule(
                () -> writes.submit(CommandType.AUTH, body, step.caller, result::complete),
                delayMillis,
                TimeUnit.MILLISECONDS);
        try {
            if (CompletableFuture.anyOf(stopped, result).get() instanceof Throwable reason) {
                throw new StartupException("stopped while enabling authentication: " + reason.getMessage(), reason);
            }
            return result.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartupException("interrupted while enabling authentication", e);
        } catch (ExecutionException e) {
            throw new StartupException("cannot enable authentication: " + e.getMessage(), e);
        }
    }
}
