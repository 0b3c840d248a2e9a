/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.state.auth.Caller;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

class SimpleTokenProviderTest {
    private static final Duration TTL = Duration.ofMinutes(5);

    private final ManualClock clock = new ManualClock();
    private final SimpleTokenProvider tokens = new SimpleTokenProvider(SecureRandom::new, clock::nanoTime, TTL);

    @Test
    void token_is_sixteen_random_letters_and_the_log_index() {
        assertThat(tokens.checkCanIssue()).isNull();
        Set<String> prefixes = new HashSet<>();
        for (int i = 0; i < 1000; i++) {
            prefixes.add(tokens.newPrefix());
        }
        assertThat(prefixes).hasSize(1000).allMatch(prefix -> prefix.matches("[a-zA-Z]{16}"));
        assertThat(String.join("", prefixes).chars().distinct()).hasSize(52);

        tokens.onLogin("u", "prefix.12");
        assertThat(tokens.issue("u", 7, "prefix.12")).isEqualTo("prefix.12");
        assertThat(tokens.verify("prefix.12", 9)).isEqualTo(new Caller("u", 9));
        assertThat(tokens.verify("prefix.13", 9)).isNull();
    }

    @Test
    void each_use_resets_the_ttl() {
        tokens.onLogin("u", "t.1");
        for (int i = 0; i < 3; i++) {
            clock.advance(TTL);
            tokens.maintain();
            assertThat(tokens.verify("t.1", 1)).isNotNull();
        }
        clock.advance(TTL.plusNanos(1));
        assertThat(tokens.verify("t.1", 1)).isNull();
    }

    @Test
    void expired_tokens_are_removed() {
        tokens.onLogin("u", "old.1");
        clock.advance(TTL);
        tokens.onLogin("u", "new.2");
        clock.advance(Duration.ofNanos(1));
        assertThat(tokens.size()).isEqualTo(2);
        tokens.maintain();
        assertThat(tokens.size()).isEqualTo(1);
        assertThat(tokens.verify("new.2", 1)).isNotNull();
    }

    @Test
    void tokens_are_invalidated_per_user_or_all_at_once() {
        tokens.onLogin("u", "a.1");
        tokens.onLogin("u", "b.2");
        tokens.onLogin("v", "c.3");
        tokens.onUserInvalidated("u");
        assertThat(tokens.verify("a.1", 1)).isNull();
        assertThat(tokens.verify("b.2", 1)).isNull();
        assertThat(tokens.verify("c.3", 1)).isNotNull();
        tokens.onAllInvalidated();
        assertThat(tokens.verify("c.3", 1)).isNull();
    }

    @Test
    void least_recently_used_tokens_are_evicted_at_the_limit() {
        for (int i = 0; i < SimpleTokenProvider.MAX_TOKENS; i++) {
            tokens.onLogin("u", "t." + i);
            clock.advance(Duration.ofNanos(1));
        }
        assertThat(tokens.verify("t.0", 1)).isNotNull();
        tokens.onLogin("u", "t.more");
        assertThat(tokens.verify("t.0", 1)).isNotNull();
        assertThat(tokens.verify("t.1", 1)).isNull();
        assertThat(tokens.verify("t." + SimpleTokenProvider.EVICTED_TOKENS, 1)).isNull();
        assertThat(tokens.verify("t." + (SimpleTokenProvider.EVICTED_TOKENS + 1), 1))
                .isNotNull();
        assertThat(tokens.verify("t.more", 1)).isNotNull();
    }
}
