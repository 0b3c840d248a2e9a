/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.auth;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.proto.authpb.UserAddOptions;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.AuthStore;
import dev.nightjar.state.auth.LoginListener;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PasswordHasherTest {
    private static final int COST = 4;

    @TempDir
    private Path directory;

    private final PasswordHasher passwords = new PasswordHasher(COST, SecureRandom::new);
    private final List<ApiError> errors = new ArrayList<>();
    private MvccStore store;
    private AuthStore auth;

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory);
        auth = new AuthStore(store, LoginListener.NONE);
        add("root", "root's");
        auth.grantRole("root", "root");
        auth.enable();
    }

    @AfterEach
    void close() throws IOException {
        store.commit(1, 1);
        store.close();
    }

    private void add(String name, String password) {
        passwords.hash(
                Runnable::run,
                AuthUserAddRequest.newBuilder()
                        .setName(name)
                        .setPassword(password)
                        .setHashedPassword("from the client")
                        .build(),
                hashed -> {
                    assertThat(hashed.getPassword()).isEmpty();
                    assertThat(auth.addUser(hashed)).isNull();
                },
                errors::add);
    }

    private void change(String name, String password, String hashedPassword) {
        passwords.hash(
                Runnable::run,
                AuthUserChangePasswordRequest.newBuilder()
                        .setName(name)
                        .setPassword(password)
                        .setHashedPassword(hashedPassword)
                        .build(),
                hashed -> {
                    assertThat(hashed.getPassword()).isEmpty();
                    assertThat(auth.changePassword(hashed)).isNull();
                },
                errors::add);
    }

    private static AuthenticateRequest login(String name, String password) {
        return AuthenticateRequest.newBuilder()
                .setName(name)
                .setPassword(password)
                .build();
    }

    @Test
    void trimmed_login_request_is_small() {
        AuthenticateRequest large = login("n".repeat(1 << 20), "p".repeat(1 << 20));
        assertThat(PasswordHasher.trim(auth.view(), large).getSerializedSize()).isLessThan(100);
    }

    private boolean accepts(String name, String password) {
        boolean[] accepted = {false};
        int before = errors.size();
        passwords.verify(
                Runnable::run,
                auth.view(),
                PasswordHasher.trim(auth.view(), login(name, password)),
                () -> false,
                error -> {
                    accepted[0] = error == null;
                    if (error != null) {
                        errors.add(error);
                    }
                });
        assertThat(errors).hasSize(before + (accepted[0] ? 0 : 1));
        return accepted[0];
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "p",
                "pässword",
                "nul\0in it",
                "72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-72-"
            })
    void only_the_correct_password_is_accepted(String password) {
        add("u", password);
        assertThat(new String(auth.view().passwordHash("u"), UTF_8))
                .startsWith("$2a$04$")
                .hasSize(60);
        assertThat(accepts("u", password)).isTrue();
        assertThat(accepts("u", "x" + password)).isFalse();
        assertThat(errors).containsExactly(ApiError.AUTH_FAILED);
    }

    @Test
    void password_of_more_than_72_bytes_is_rejected() {
        add("u", "é".repeat(36) + "x");
        change("root", "x".repeat(73), "");
        assertThat(errors).containsExactly(ApiError.PASSWORD_TOO_LONG, ApiError.PASSWORD_TOO_LONG);
        assertThat(accepts("root", "root's")).isTrue();
    }

    @Test
    void client_can_supply_a_hash_instead_of_a_password() {
        // A standard bcrypt test vector.
        String hash = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";
        change("root", "", Base64.getEncoder().encodeToString(hash.getBytes(UTF_8)));
        assertThat(accepts("root", "U*U")).isTrue();
        assertThat(accepts("root", "root's")).isFalse();
        change("root", "new", "ignored");
        assertThat(accepts("root", "new")).isTrue();
        change("root", "", "");
        assertThat(accepts("root", "")).isFalse();
        assertThat(accepts("root", "new")).isFalse();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "garbage",
                "$2a$",
                "$2a$05$",
                "$2a$03$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW",
                "$2a$32$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW",
                "$2a$05$CCCC CCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW",
                "$2a$05$CCCC*CCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW",
                "$9a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW"
            })
    void malformed_hash_matches_no_password(String hash) {
        change("root", "", Base64.getEncoder().encodeToString(hash.getBytes(UTF_8)));
        assertThat(accepts("root", "U*U")).isFalse();
        assertThat(errors).containsExactly(ApiError.AUTH_FAILED);
    }

    @Test
    void no_password_user_cannot_log_in_with_a_password() {
        passwords.hash(
                Runnable::run,
                AuthUserAddRequest.newBuilder()
                        .setName("n")
                        .setPassword("ignored")
                        .setOptions(UserAddOptions.newBuilder().setNoPassword(true))
                        .build(),
                hashed -> assertThat(auth.addUser(hashed)).isNull(),
                errors::add);
        assertThat(accepts("n", "ignored")).isFalse();
        assertThat(accepts("n", "")).isFalse();
        assertThat(errors).containsExactly(ApiError.NO_PASSWORD_USER, ApiError.NO_PASSWORD_USER);
    }

    @Test
    void unknown_user_costs_as_much_as_a_wrong_password() {
        List<Runnable> work = new ArrayList<>();
        passwords.verify(work::add, auth.view(), login("nobody", "x"), () -> false, errors::add);
        passwords.verify(work::add, auth.view(), login("root", "x"), () -> false, errors::add);
        assertThat(work).hasSize(2);
        work.forEach(Runnable::run);
        assertThat(errors).containsExactly(ApiError.AUTH_FAILED, ApiError.AUTH_FAILED);
    }

    @Test
    void login_fails_while_auth_is_disabled() {
        auth.disable();
        assertThat(accepts("root", "root's")).isFalse();
        assertThat(errors).containsExactly(ApiError.AUTH_NOT_ENABLED);
    }

    @Test
    void password_is_not_verified_for_a_cancelled_call() {
        List<Runnable> work = new ArrayList<>();
        AtomicBoolean cancelled = new AtomicBoolean();
        passwords.verify(work::add, auth.view(), login("root", "x"), cancelled::get, errors::add);
        cancelled.set(true);
        work.forEach(Runnable::run);
        assertThat(errors).isEmpty();
    }
}
