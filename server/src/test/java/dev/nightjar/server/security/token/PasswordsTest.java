/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.token;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.api.authpb.UserAddOptions;
import dev.nightjar.api.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.api.etcdserverpb.AuthenticateRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.auth.AuthRegistry;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.server.TestStore;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PasswordsTest {
    private static final int COST = 4;

    @TempDir
    private Path directory;

    private final Passwords passwords = new Passwords(COST, SecureRandom::new, Runnable::run);
    private final List<ApiError> refused = new ArrayList<>();
    private MvccStore store;
    private AuthRegistry auth;

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory);
        auth = new AuthRegistry(store);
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
                AuthUserAddRequest.newBuilder()
                        .setName(name)
                        .setPassword(password)
                        .setHashedPassword("from the client")
                        .build(),
                ready -> {
                    assertThat(ready.getPassword()).isEmpty();
                    assertThat(auth.addUser(ready)).isNull();
                },
                refused::add);
    }

    private void change(String name, String password, String hashedPassword) {
        passwords.hash(
                AuthUserChangePasswordRequest.newBuilder()
                        .setName(name)
                        .setPassword(password)
                        .setHashedPassword(hashedPassword)
                        .build(),
                ready -> {
                    assertThat(ready.getPassword()).isEmpty();
                    assertThat(auth.changePassword(ready)).isNull();
                },
                refused::add);
    }

    private static AuthenticateRequest login(String name, String password) {
        return AuthenticateRequest.newBuilder()
                .setName(name)
                .setPassword(password)
                .build();
    }

    @Test
    void a_queued_login_keeps_little_of_a_large_request() {
        AuthenticateRequest large = login("n".repeat(1 << 20), "p".repeat(1 << 20));
        assertThat(Passwords.trim(auth.view(), large).getSerializedSize()).isLessThan(100);
    }

    private boolean accepts(String name, String password) {
        boolean[] accepted = {false};
        int before = refused.size();
        passwords.check(
                auth.view(),
                Passwords.trim(auth.view(), login(name, password)),
                () -> false,
                () -> accepted[0] = true,
                refused::add);
        assertThat(refused).hasSize(before + (accepted[0] ? 0 : 1));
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
    void a_password_is_taken_again_and_no_other(String password) {
        add("u", password);
        assertThat(new String(auth.view().passwordHash("u"), UTF_8))
                .startsWith("$2a$04$")
                .hasSize(60);
        assertThat(accepts("u", password)).isTrue();
        assertThat(accepts("u", "x" + password)).isFalse();
        assertThat(refused).containsExactly(ApiError.AUTH_FAILED);
    }

    @Test
    void a_password_of_more_than_72_bytes_is_refused() {
        add("u", "é".repeat(36) + "x");
        change("root", "x".repeat(73), "");
        assertThat(refused).containsExactly(ApiError.PASSWORD_TOO_LONG, ApiError.PASSWORD_TOO_LONG);
        assertThat(accepts("root", "root's")).isTrue();
    }

    @Test
    void a_hash_may_come_from_the_client_in_place_of_a_password() {
        // A vector that implementations of bcrypt share.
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
    void what_a_client_sent_as_hash_but_is_none_fits_no_password(String hash) {
        change("root", "", Base64.getEncoder().encodeToString(hash.getBytes(UTF_8)));
        assertThat(accepts("root", "U*U")).isFalse();
        assertThat(refused).containsExactly(ApiError.AUTH_FAILED);
    }

    @Test
    void a_user_without_password_cannot_log_in_with_one() {
        passwords.hash(
                AuthUserAddRequest.newBuilder()
                        .setName("n")
                        .setPassword("ignored")
                        .setOptions(UserAddOptions.newBuilder().setNoPassword(true))
                        .build(),
                ready -> assertThat(auth.addUser(ready)).isNull(),
                refused::add);
        assertThat(accepts("n", "ignored")).isFalse();
        assertThat(accepts("n", "")).isFalse();
        assertThat(refused).containsExactly(ApiError.NO_PASSWORD_USER, ApiError.NO_PASSWORD_USER);
    }

    @Test
    void an_unknown_user_makes_as_much_work_as_a_wrong_password() {
        List<Runnable> work = new ArrayList<>();
        Passwords later = new Passwords(COST, SecureRandom::new, work::add);
        later.check(auth.view(), login("nobody", "x"), () -> false, () -> {}, refused::add);
        later.check(auth.view(), login("root", "x"), () -> false, () -> {}, refused::add);
        assertThat(work).hasSize(2);
        work.forEach(Runnable::run);
        assertThat(refused).containsExactly(ApiError.AUTH_FAILED, ApiError.AUTH_FAILED);
    }

    @Test
    void nothing_is_compared_while_authentication_is_off() {
        auth.disable();
        assertThat(accepts("root", "root's")).isFalse();
        assertThat(refused).containsExactly(ApiError.AUTH_NOT_ENABLED);
    }

    @Test
    void a_password_is_not_compared_for_a_client_that_has_gone() {
        List<Runnable> work = new ArrayList<>();
        AtomicBoolean gone = new AtomicBoolean();
        Passwords later = new Passwords(COST, SecureRandom::new, work::add);
        later.check(auth.view(), login("root", "x"), gone::get, () -> {}, refused::add);
        gone.set(true);
        work.forEach(Runnable::run);
        assertThat(refused).isEmpty();
    }

    @Test
    void who_comes_while_the_workers_are_busy_is_told_at_once() {
        Passwords busy = new Passwords(COST, SecureRandom::new, _ -> {
            throw new RejectedExecutionException();
        });
        busy.check(auth.view(), login("root", "x"), () -> false, () -> {}, refused::add);
        busy.hash(AuthUserAddRequest.getDefaultInstance(), _ -> {}, refused::add);
        assertThat(refused).containsExactly(ApiError.TOO_MANY_REQUESTS, ApiError.TOO_MANY_REQUESTS);
    }
}
