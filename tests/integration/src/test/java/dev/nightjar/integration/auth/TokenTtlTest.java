/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Expiry of idle simple tokens. */
@OnEveryServer
class TokenTtlTest {
    private static final long TTL_SECONDS = 5;

    @RegisterExtension
    final FreshServer fresh;

    TokenTtlTest(ServerKind kind) {
        fresh = new FreshServer(kind, "--bcrypt-cost=4", "--auth-token-ttl=" + TTL_SECONDS).local();
    }

    @Test
    void idle_token_expires_but_its_watch_continues() {
        Accounts.addUser(fresh.api(), "u", Accounts.ROOT);
        ApiClient root = Accounts.enable(fresh.api());
        ApiClient idle = Accounts.logIn(fresh.api(), "u");
        try (WatchCall call = WatchCall.open(idle)) {
            assertThat(call.createAndAwait(WatchCall.key("a")).getCanceled()).isFalse();
            // A lease measures time on the server's clock. Polling it keeps root's token alive.
            long lease = root.grant(TTL_SECONDS + 3);
            Await.until("the lease has expired", Duration.ofMinutes(1), () -> root.timeToLive(lease) == -1);
            AuthAssertions.assertCannotWatch(call, WatchCall.key("a"), "Unauthenticated", AuthAssertions.INVALID_TOKEN);
            AuthAssertions.assertCannotRead(idle, "a", "UNAUTHENTICATED: " + AuthAssertions.INVALID_TOKEN);
            long revision = root.put("a", "1");
            assertThat(call.next().getEvents(0).getKv().getModRevision()).isEqualTo(revision);
        }
    }
}
