/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import static dev.nightjar.proto.authpb.Permission.Type.READ;
import static dev.nightjar.proto.authpb.Permission.Type.READWRITE;
import static dev.nightjar.proto.authpb.Permission.Type.WRITE;
import static dev.nightjar.state.auth.AuthFixtures.addUser;
import static dev.nightjar.state.auth.AuthFixtures.addUserWithoutPassword;
import static dev.nightjar.state.auth.AuthFixtures.base64;
import static dev.nightjar.state.auth.AuthFixtures.changePassword;
import static dev.nightjar.state.auth.AuthFixtures.grant;
import static dev.nightjar.state.auth.AuthFixtures.permission;
import static dev.nightjar.state.auth.AuthFixtures.revoke;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.storage.MemoryRecordStore;
import dev.nightjar.proto.authpb.User;
import dev.nightjar.proto.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.nightjar.state.ApiError;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class AuthStoreTest {
    private final MemoryRecordStore records = new MemoryRecordStore();
    private final RecordingListener listener = new RecordingListener();
    private MvccStore store;
    private AuthStore auth;

    @BeforeEach
    void open() throws IOException {
        store = MvccStore.open(records);
        auth = new AuthStore(store, listener);
    }

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    @Test
    void enable_requires_the_root_user_with_the_root_role() {
        assertThat(auth.enable()).isEqualTo(ApiError.ROOT_USER_NOT_EXIST);
        addUser(auth, "root");
        assertThat(auth.enable()).isEqualTo(ApiError.ROOT_ROLE_NOT_EXIST);
        assertThat(auth.grantRole("root", "root"))
                .as("the root role need not exist")
                .isNull();
        assertThat(auth.view().enabled()).isFalse();
        assertThat(auth.enable()).isNull();
        assertThat(auth.view().enabled()).isTrue();
        assertThat(auth.enable()).isNull();
    }

    @Test
    void root_password_reset_that_release_0_6_0_has_stored_is_read() {
        assertThat(addUser(auth, "root")).isNull();
        ByteString hash = ByteString.copyFromUtf8("hash");
        store.putRow(22, hash.toByteArray(), hash.toByteArray());

        assertThat(new AuthStore(store, listener).view().rootResets()).containsExactly(hash);
    }

    @Test
    void only_effective_changes_increment_the_revision() {
        assertThat(auth.view().revision()).isEqualTo(1);
        assertRevisionIncrease(1, addUser(auth, "root"));
        assertRevisionIncrease(1, auth.grantRole("root", "root"));
        assertRevisionIncrease(0, auth.grantRole("root", "root"));
        assertRevisionIncrease(0, auth.enable());
        assertRevisionIncrease(0, auth.enable());
        assertRevisionIncrease(1, changePassword(auth, "root", ""));
        assertRevisionIncrease(1, auth.addRole("r"));
        assertRevisionIncrease(1, grant(auth, "r", READ, "a"));
        assertRevisionIncrease(1, grant(auth, "r", READ, "a"));
        assertRevisionIncrease(1, revoke(auth, "r", "a"));
        assertRevisionIncrease(1, addUser(auth, "u"));
        assertRevisionIncrease(1, auth.grantRole("u", "r"));
        assertRevisionIncrease(1, auth.revokeRole("u", "r"));
        assertRevisionIncrease(1, auth.deleteRole("r"));
        assertRevisionIncrease(1, auth.deleteUser("u"));
        auth.disable();
        assertRevisionIncrease(1, null);
        auth.disable();
        assertRevisionIncrease(0, null);
    }

    private long previous = 1;

    private void assertRevisionIncrease(int delta, @Nullable ApiError error) {
        assertThat(error).isNull();
        assertThat(auth.view().revision()).isEqualTo(previous + delta);
        previous += delta;
    }

    @Test
    void invalid_changes_are_rejected_with_etcds_error_precedence() {
        addUser(auth, "u");
        auth.addRole("r");
        long revision = auth.view().revision();

        assertThat(addUser(auth, "")).isEqualTo(ApiError.USER_EMPTY);
        assertThat(addUser(auth, "u")).isEqualTo(ApiError.USER_ALREADY_EXISTS);
        assertThat(auth.deleteUser("v")).isEqualTo(ApiError.USER_NOT_FOUND);
        assertThat(changePassword(auth, "v", "%")).isEqualTo(ApiError.USER_NOT_FOUND);
        assertThat(changePassword(auth, "u", "%")).isEqualTo(ApiError.NO_PASSWORD_USER);
        assertThat(auth.grantRole("v", "s")).isEqualTo(ApiError.USER_NOT_FOUND);
        assertThat(auth.grantRole("u", "s")).isEqualTo(ApiError.ROLE_NOT_FOUND);
        assertThat(auth.revokeRole("v", "r")).isEqualTo(ApiError.USER_NOT_FOUND);
        assertThat(auth.revokeRole("u", "r")).isEqualTo(ApiError.ROLE_NOT_GRANTED);
        assertThat(auth.addRole("")).isEqualTo(ApiError.ROLE_EMPTY);
        assertThat(auth.addRole("r")).isEqualTo(ApiError.ROLE_ALREADY_EXISTS);
        assertThat(auth.deleteRole("s")).isEqualTo(ApiError.ROLE_NOT_FOUND);
        assertThat(auth.grantPermission(AuthRoleGrantPermissionRequest.getDefaultInstance()))
                .isEqualTo(ApiError.PERMISSION_NOT_GIVEN);
        assertThat(grant(auth, "s", READ, "")).isEqualTo(ApiError.INVALID_AUTH_MANAGEMENT);
        assertThat(grant(auth, "s", READ, "b..a")).isEqualTo(ApiError.INVALID_AUTH_MANAGEMENT);
        assertThat(grant(auth, "s", READ, "b..b")).isEqualTo(ApiError.INVALID_AUTH_MANAGEMENT);
        assertThat(grant(auth, "s", READ, "b")).isEqualTo(ApiError.ROLE_NOT_FOUND);
        assertThat(revoke(auth, "s", "b")).isEqualTo(ApiError.ROLE_NOT_FOUND);
        assertThat(revoke(auth, "r", "b")).isEqualTo(ApiError.PERMISSION_NOT_GRANTED);

        assertThat(auth.view().revision()).isEqualTo(revision);
    }

    @Test
    void root_cannot_lose_its_role_while_auth_is_enabled() {
        AuthFixtures.enable(auth);
        auth.addRole("root");
        assertThat(auth.deleteUser("root")).isEqualTo(ApiError.INVALID_AUTH_MANAGEMENT);
        assertThat(auth.revokeRole("root", "root")).isEqualTo(ApiError.INVALID_AUTH_MANAGEMENT);
        assertThat(auth.deleteRole("root")).isEqualTo(ApiError.INVALID_AUTH_MANAGEMENT);
        auth.disable();
        assertThat(auth.revokeRole("root", "root")).isNull();
        assertThat(auth.deleteRole("root")).isNull();
        assertThat(auth.deleteUser("root")).isNull();
    }

    @Test
    void names_are_sorted_in_utf8_byte_order() {
        List<String> ordered = List.of("B", "a", "ab", "é", "\uffee", "\ud83d\ude00");
        for (String name : ordered.reversed()) {
            addUser(auth, name);
            auth.addRole(name);
            auth.grantRole("\ud83d\ude00", name);
        }
        assertThat(auth.view().users()).isEqualTo(ordered);
        assertThat(auth.view().roles()).isEqualTo(ordered);
        assertThat(auth.view().rolesOf("\ud83d\ude00")).isEqualTo(ordered);
    }

    @Test
    void deleted_role_is_revoked_from_all_users() {
        auth.addRole("r");
        auth.addRole("s");
        for (String user : List.of("u", "v", "w")) {
            addUser(auth, user);
            auth.grantRole(user, "s");
        }
        auth.grantRole("u", "r");
        auth.grantRole("w", "r");
        auth.deleteRole("r");
        for (String user : List.of("u", "v", "w")) {
            assertThat(auth.view().rolesOf(user)).containsExactly("s");
        }
    }

    @Test
    void grant_of_the_same_range_replaces_the_previous_one() {
        auth.addRole("r");
        grant(auth, "r", WRITE, "b");
        grant(auth, "r", READWRITE, "a..c");
        grant(auth, "r", READWRITE, "a..d");
        grant(auth, "r", READ, "a..d");
        assertThat(auth.view().permissionsOf("r"))
                .containsExactly(permission(READWRITE, "a..c"), permission(READ, "a..d"), permission(WRITE, "b"));
        assertThat(revoke(auth, "r", "a")).isEqualTo(ApiError.PERMISSION_NOT_GRANTED);
        assertThat(revoke(auth, "r", "a..c")).isNull();
        assertThat(auth.view().permissionsOf("r")).containsExactly(permission(READ, "a..d"), permission(WRITE, "b"));
    }

    @Test
    void root_role_always_reports_full_access() {
        auth.addRole("root");
        grant(auth, "root", READ, "a");
        assertThat(auth.view().permissionsOf("root"))
                .containsExactly(
                        permission(READWRITE, "..").toBuilder().clearKey().build());
    }

    @Test
    void password_hashes_are_stored_except_for_no_password_users() {
        addUser(auth, "u");
        addUserWithoutPassword(auth, "n");
        assertThat(auth.view().passwordHash("u")).asString().isEqualTo("hash of u");
        assertThat(auth.view().passwordHash("n")).isEmpty();
        assertThat(auth.view().passwordHash("nobody")).isNull();
        assertThat(changePassword(auth, "u", base64("other"))).isNull();
        assertThat(changePassword(auth, "n", "%")).isNull();
        assertThat(auth.view().passwordHash("u")).asString().isEqualTo("other");
        assertThat(auth.view().passwordHash("n")).isEmpty();
        assertThat(auth.view().isNoPasswordUser("u")).isFalse();
        assertThat(auth.view().isNoPasswordUser("n")).isTrue();
    }

    @Test
    void listener_is_notified_of_logins_and_invalidations() {
        addUser(auth, "u");
        addUserWithoutPassword(auth, "n");
        assertThat(auth.authenticate("u", "t0")).isEqualTo(ApiError.AUTH_NOT_ENABLED);
        AuthFixtures.enable(auth);
        assertThat(auth.authenticate("u", "t1")).isNull();
        assertThat(auth.authenticate("n", "t2")).isEqualTo(ApiError.AUTH_FAILED);
        assertThat(auth.authenticate("nobody", "t3")).isEqualTo(ApiError.AUTH_FAILED);
        changePassword(auth, "u", "%");
        changePassword(auth, "u", "");
        auth.addRole("r");
        auth.grantRole("u", "r");
        auth.deleteUser("nobody");
        auth.deleteUser("u");
        auth.disable();
        auth.disable();
        assertThat(listener.events).containsExactly("in u t1", "out u", "out u", "all out");
    }

    @Test
    void state_survives_a_restart() throws IOException {
        AuthFixtures.addUserWithRole(auth, "u", READ, "a..c");
        AuthFixtures.addUserWithRole(auth, "gone", READ, "a..c");
        addUserWithoutPassword(auth, "n");
        AuthFixtures.enable(auth);
        auth.deleteRole("gone");
        auth.deleteUser("gone");
        AuthView previous = auth.view();
        store.commit(1, 1);
        store.publish();
        store.close();

        store = MvccStore.open(records);
        AuthView after = new AuthStore(store, LoginListener.NONE).view();
        assertThat(after.enabled()).isTrue();
        assertThat(after.revision()).isEqualTo(previous.revision());
        assertThat(after.users()).containsExactly("n", "root", "u");
        assertThat(after.roles()).containsExactly("u");
        assertThat(after.passwordHash("u")).isEqualTo(previous.passwordHash("u"));
        assertThat(after.isNoPasswordUser("n")).isTrue();
        assertThat(after.checkKeys(after.caller("u"), Access.READ, AuthFixtures.key("b"), AuthFixtures.end("b")))
                .isNull();
    }

    @Test
    void view_is_immutable() {
        addUser(auth, "u");
        AuthView previous = auth.view();
        auth.deleteUser("u");
        assertThat(previous.users()).containsExactly("u");
        assertThat(auth.view().users()).isEmpty();
    }

    @Test
    void reload_invalidates_tokens_only_if_the_auth_state_changed() {
        AuthStore other = new AuthStore(store, LoginListener.NONE);
        addUser(other, "u");
        auth.reload();
        assertThat(auth.view().users()).containsExactly("u");
        assertThat(listener.events).containsExactly("all out");
        auth.reload();
        assertThat(listener.events).as("nothing has changed").hasSize(1);
    }

    @Test
    void revocations_survive_a_reload_and_do_not_affect_other_users() {
        addUser(auth, "root");
        addUser(auth, "u");
        assertThat(auth.grantRole("root", "root")).isNull();
        assertThat(auth.grantRole("u", "root")).isNull();
        assertThat(auth.enable()).isNull();
        Caller root = auth.view().caller("root");
        Caller user = auth.view().caller("u");
        assertThat(auth.revokeRole("u", "root")).isNull();
        assertThat(auth.grantRole("u", "root")).isNull();
        store.commit(1, 1);
        auth.reload();
        assertThat(auth.view().checkNotRevoked(root)).isNull();
        assertThat(auth.view().checkNotRevoked(user)).isEqualTo(ApiError.AUTH_OLD_REVISION);
        auth.disable();
        assertThat(auth.enable()).isNull();
        store.commit(2, 1);
        auth.reload();
        assertThat(auth.view().checkNotRevoked(root)).isEqualTo(ApiError.AUTH_OLD_REVISION);
    }

    @Test
    void all_older_tokens_are_revoked_by_a_restore() {
        User root = User.newBuilder().setName(ByteString.copyFromUtf8("root")).build();
        auth.restore(new AuthSnapshot(true, 7, List.of(root), List.of()));
        assertThat(auth.view().checkNotRevoked(new Caller("root", 6))).isEqualTo(ApiError.AUTH_OLD_REVISION);
        assertThat(auth.view().checkNotRevoked(new Caller("root", 7))).isNull();
    }

    private static final class RecordingListener implements LoginListener {
        private final List<String> events = new ArrayList<>();

        @Override
        public void onLogin(String user, String token) {
            events.add("in " + user + " " + token);
        }

        @Override
        public void onUserInvalidated(String user) {
            events.add("out " + user);
        }

        @Override
        public void onAllInvalidated() {
            events.add("all out");
        }
    }
}
