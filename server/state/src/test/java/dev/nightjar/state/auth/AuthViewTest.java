/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import static dev.nightjar.proto.authpb.Permission.Type.READ;
import static dev.nightjar.proto.authpb.Permission.Type.READWRITE;
import static dev.nightjar.proto.authpb.Permission.Type.WRITE;
import static dev.nightjar.state.auth.AuthFixtures.end;
import static dev.nightjar.state.auth.AuthFixtures.grant;
import static dev.nightjar.state.auth.AuthFixtures.key;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.storage.MemoryRecordStore;
import dev.nightjar.state.ApiError;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

class AuthViewTest {
    private AuthStore auth;

    @BeforeEach
    void enableAuth() throws IOException {
        auth = new AuthStore(MvccStore.open(new MemoryRecordStore()), LoginListener.NONE);
        AuthFixtures.addUserWithRole(auth, "u", READ, "a", "c..e", "e..g", "f..k", "x..");
        auth.addRole("second");
        grant(auth, "second", WRITE, "d");
        grant(auth, "second", READWRITE, "k..m");
        auth.grantRole("u", "second");
        AuthFixtures.enable(auth);
    }

    private @Nullable ApiError check(Caller caller, Access access, String range) {
        return auth.view().checkKeys(caller, access, key(range), end(range));
    }

    @ParameterizedTest
    @CsvSource({
        "READ, a, true",
        "READ, a..b, false",
        "READ, a.., false",
        "READ, aa, false",
        "READ, '', false",
        "READ, .., false",
        "READ, b, false",
        "READ, c, true",
        "READ, c..m, true",
        "READ, d..l, true",
        "READ, c..m0, false",
        "READ, m, false",
        "READ, w, false",
        "READ, x, true",
        "READ, y..z, true",
        "READ, y.., true",
        "WRITE, a, false",
        "WRITE, d, true",
        "WRITE, d..e, false",
        "WRITE, l, true",
        "WRITE, k..m, true",
        "WRITE, x, false"
    })
    void user_can_access_the_union_of_its_roles_ranges(Access access, String range, boolean allowed) {
        assertThat(check(auth.view().caller("u"), access, range))
                .isEqualTo(allowed ? null : ApiError.PERMISSION_DENIED);
        assertThat(check(auth.view().rootCaller(), access, range)).isNull();
    }

    @Test
    void empty_key_is_treated_as_the_smallest_key() {
        AuthFixtures.addUserWithRole(auth, "all", READ, "..");
        Caller all = auth.view().caller("all");
        assertThat(auth.view().checkKeys(all, Access.READ, new byte[0], new byte[1]))
                .isNull();
        assertThat(auth.view().checkKeys(all, Access.READ, new byte[0], new byte[0]))
                .isNull();
        assertThat(auth.view().checkKeys(auth.view().caller("u"), Access.READ, new byte[0], new byte[1]))
                .isEqualTo(ApiError.PERMISSION_DENIED);
    }

    @Test
    void key_checks_follow_etcds_error_precedence() {
        long revision = auth.view().revision();
        assertThat(check(Caller.ANONYMOUS, Access.READ, "a")).isEqualTo(ApiError.USER_EMPTY);
        assertThat(check(new Caller("root", revision - 1), Access.READ, "a")).isEqualTo(ApiError.AUTH_OLD_REVISION);
        assertThat(check(new Caller("nobody", revision - 1), Access.READ, "a")).isEqualTo(ApiError.AUTH_OLD_REVISION);
        assertThat(check(new Caller("nobody", revision), Access.READ, "a")).isEqualTo(ApiError.PERMISSION_DENIED);
        assertThat(check(new Caller("u", revision + 1), Access.READ, "a")).isNull();
    }

    @Test
    void root_check_ignores_the_auth_revision() {
        AuthView view = auth.view();
        assertThat(view.checkRoot(Caller.ANONYMOUS)).isEqualTo(ApiError.USER_EMPTY);
        assertThat(view.checkRoot(view.caller("nobody"))).isEqualTo(ApiError.USER_NOT_FOUND);
        assertThat(view.checkRoot(view.caller("u"))).isEqualTo(ApiError.PERMISSION_DENIED);
        assertThat(view.checkRoot(new Caller("root", 1))).isNull();
    }

    @Test
    void user_check_requires_only_a_name() {
        assertThat(auth.view().checkUser(Caller.ANONYMOUS)).isEqualTo(ApiError.USER_EMPTY);
        assertThat(auth.view().checkUser(new Caller("nobody", 1))).isNull();
    }

    @Test
    void read_is_rejected_if_the_auth_state_changed_meanwhile() {
        AuthView view = auth.view();
        assertThat(view.checkRevisionUnchanged(view.caller("u"))).isNull();
        assertThat(view.checkRevisionUnchanged(new Caller("u", view.revision() - 1)))
                .isEqualTo(ApiError.AUTH_OLD_REVISION);
        assertThat(view.checkRevisionUnchanged(Caller.ANONYMOUS))
                .as("read started before authentication was enabled")
                .isNull();
    }

    @Test
    void users_can_see_themselves_and_their_roles() {
        AuthView view = auth.view();
        Caller user = view.caller("u");
        assertThat(view.checkUserGet(user, "u")).isNull();
        assertThat(view.checkUserGet(user, "root")).isEqualTo(ApiError.PERMISSION_DENIED);
        assertThat(view.checkUserGet(user, "nobody")).isEqualTo(ApiError.PERMISSION_DENIED);
        assertThat(view.checkUserGet(view.rootCaller(), "u")).isNull();
        assertThat(view.checkUserGet(view.rootCaller(), "nobody")).isEqualTo(ApiError.USER_NOT_FOUND);
        assertThat(view.checkUserGet(view.caller("nobody"), "nobody")).isEqualTo(ApiError.USER_NOT_FOUND);
        assertThat(view.checkUserGet(Caller.ANONYMOUS, "u")).isEqualTo(ApiError.USER_EMPTY);
        assertThat(view.checkRoleGet(user, "second")).isNull();
        assertThat(view.checkRoleGet(user, "root")).isEqualTo(ApiError.PERMISSION_DENIED);
        assertThat(view.checkRoleGet(view.rootCaller(), "second")).isNull();
        assertThat(view.checkRoleGet(view.rootCaller(), "root")).isEqualTo(ApiError.ROLE_NOT_FOUND);
    }

    @Test
    void everything_is_allowed_while_auth_is_disabled() {
        auth.disable();
        AuthView view = auth.view();
        assertThat(check(Caller.ANONYMOUS, Access.WRITE, "..")).isNull();
        assertThat(view.checkRoot(Caller.ANONYMOUS)).isNull();
        assertThat(view.checkUser(Caller.ANONYMOUS)).isNull();
        assertThat(view.checkRevisionUnchanged(new Caller("u", 1))).isNull();
        assertThat(view.checkUserGet(Caller.ANONYMOUS, "u")).isNull();
        assertThat(view.checkUserGet(Caller.ANONYMOUS, "nobody")).isEqualTo(ApiError.USER_NOT_FOUND);
        assertThat(view.checkRoleGet(Caller.ANONYMOUS, "second")).isNull();
    }

    @Test
    void role_change_takes_effect_immediately() {
        assertThat(check(auth.view().caller("u"), Access.READ, "a")).isNull();
        AuthFixtures.revoke(auth, "u", "a");
        assertThat(check(auth.view().caller("u"), Access.READ, "a")).isEqualTo(ApiError.PERMISSION_DENIED);
        grant(auth, "second", READ, "..");
        assertThat(check(auth.view().caller("u"), Access.READ, "a")).isNull();
        auth.deleteRole("second");
        assertThat(check(auth.view().caller("u"), Access.READ, "a")).isEqualTo(ApiError.PERMISSION_DENIED);
    }

    @Test
    void stale_revisions_and_unknown_users_are_logged() {
        Logger logger = (Logger) LoggerFactory.getLogger(AuthView.class);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        logger.addAppender(log);
        try {
            long revision = auth.view().revision();
            assertThat(check(new Caller("u", revision - 1), Access.READ, "a")).isEqualTo(ApiError.AUTH_OLD_REVISION);
            assertThat(check(new Caller("nobody", revision), Access.READ, "a")).isEqualTo(ApiError.PERMISSION_DENIED);
            assertThat(log.list)
                    .extracting(ILoggingEvent::getMessage)
                    .containsExactly(
                            "request auth revision is less than current node auth revision",
                            "cannot find a user for permission check");
        } finally {
            logger.detachAppender(log);
        }
    }
}
