/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.nightjar.api.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.api.etcdserverpb.AuthenticateRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.auth.AuthView;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hashes passwords and compares them. Any thread may call it. The work, about 50 ms for each password, is done by the
 * workers, which then call back; what needs no work is answered at once, also that they have too much to do.
 *
 * <p>Only hashes get into the log: a request goes in here with a password and comes out with its hash instead. Check
 * first whether the caller may send it at all, or anybody could keep the workers busy.
 */
public final class Passwords {
    /** Bcrypt looks at no more. */
    static final int MOST_BYTES = 72;

    private static final int MAX_LOGGED_NAME = 256;

    private static final Logger LOG = LoggerFactory.getLogger(Passwords.class);

    private final int cost;
    private final Supplier<SecureRandom> random;
    private final Executor workers;

    /**
     * @param cost strength of new hashes, 4 to 31
     * @param random asked for when it is needed, as the first one takes a while to make
     * @param workers few, with a bounded queue, none of them an event loop
     */
    public Passwords(int cost, Supplier<SecureRandom> random, Executor workers) {
        this.cost = cost;
        this.random = random;
        this.workers = workers;
    }

    /** Makes a request ready for the log; a user without password needs no hash. */
    public void hash(AuthUserAddRequest request, Consumer<AuthUserAddRequest> next, Consumer<ApiError> refused) {
        AuthUserAddRequest.Builder ready = request.toBuilder().clearPassword().clearHashedPassword();
        if (request.getOptions().getNoPassword()) {
            next.accept(ready.build());
        } else {
            hash(
                    request.getPassword(),
                    hash -> next.accept(ready.setHashedPassword(hash).build()),
                    refused);
        }
    }

    /** Makes a request ready for the log; without a password it goes there as it is, for it may bring a hash. */
    public void hash(
            AuthUserChangePasswordRequest request,
            Consumer<AuthUserChangePasswordRequest> next,
            Consumer<ApiError> refused) {
        if (request.getPassword().isEmpty()) {
            next.accept(request);
        } else {
            AuthUserChangePasswordRequest.Builder ready = request.toBuilder().clearPassword();
            hash(
                    request.getPassword(),
                    hash -> next.accept(ready.setHashedPassword(hash).build()),
                    refused);
        }
    }

    private void hash(String password, Consumer<String> next, Consumer<ApiError> refused) {
        byte[] bytes = password.getBytes(UTF_8);
        if (bytes.length > MOST_BYTES) {
            refused.accept(ApiError.PASSWORD_TOO_LONG);
        } else {
            work(
                    () -> next.accept(Base64.getEncoder().encodeToString(Bcrypt.hash(cost, random.get(), bytes))),
                    refused);
        }
    }

    /**
     * Returns the request without what cannot affect {@link #check}, so that a queued login holds little memory:
     * bcrypt ignores the end of a long password, and the name of an unknown user is only logged.
     */
    public static AuthenticateRequest trim(AuthView view, AuthenticateRequest request) {
        String name = request.getName();
        boolean known = view.passwordHash(name) != null;
        // The empty name is never a user's, whereas a prefix of a long name may be.
        return AuthenticateRequest.newBuilder()
                .setName(known || name.length() <= MAX_LOGGED_NAME ? name : "")
                .setPassword(request.getPassword()
                        .substring(0, Math.min(request.getPassword().length(), MOST_BYTES + 1)))
                .build();
    }

    /**
     * Compares a password with the user's, as {@code view} has it. If the user has another one when the log comes to
     * the login, it has to be compared again.
     *
     * @param givenUp whether nobody waits for the answer any more: then there is none, and no work
     */
    public void check(
            AuthView view,
            AuthenticateRequest request,
            BooleanSupplier givenUp,
            Runnable next,
            Consumer<ApiError> refused) {
        String user = request.getName();
        if (!view.enabled()) {
            refused.accept(ApiError.AUTH_NOT_ENABLED);
        } else if (view.isWithoutPassword(user)) {
            refused.accept(ApiError.NO_PASSWORD_USER);
        } else {
            byte[] stored = view.passwordHash(user);
            byte[] hash = stored == null ? new byte[0] : stored;
            work(
                    () -> {
                        if (givenUp.getAsBoolean()) {
                            return;
                        }
                        if (Bcrypt.matches(cost, request.getPassword().getBytes(UTF_8), hash)) {
                            next.run();
                        } else {
                            LOG.atInfo().addKeyValue("user-name", user).log("invalid password");
                            refused.accept(ApiError.AUTH_FAILED);
                        }
                    },
                    refused);
        }
    }

    private void work(Runnable task, Consumer<ApiError> refused) {
        try {
            workers.execute(task);
        } catch (RejectedExecutionException e) {
            refused.accept(ApiError.TOO_MANY_REQUESTS);
        }
    }
}
