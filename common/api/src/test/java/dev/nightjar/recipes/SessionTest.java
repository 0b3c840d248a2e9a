/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.recipes.FakeLessor.Link;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Sessions in simulated time. Use {@code -Dnightjar.seeds=10000} for more seeds. */
class SessionTest {
    private static final Duration TTL = ofSeconds(10);
    private static final Duration MARGIN = ofSeconds(1);
    private static final Duration INSTANT = Duration.ofNanos(1);

    private final ManualScheduler clock = new ManualScheduler();
    private final FakeLessor server = new FakeLessor(clock);
    private final Store store = server.store();

    @ParameterizedTest
    @CsvSource({"3, 121", "10, 61", "600, 61"})
    void lease_is_renewed_each_second_and_at_least_six_times_per_ttl(long ttlSeconds, int renewals) {
        Session session = open(ofSeconds(ttlSeconds));
        clock.advance(ofMinutes(1));
        assertThat(server.renewals).isEqualTo(renewals);
        assertThat(session.isValid()).isTrue();
    }

    @ParameterizedTest
    @EnumSource(names = "UP", mode = EnumSource.Mode.EXCLUDE)
    void session_survives_an_outage_of_seven_seconds(Link fault) {
        Session session = open(TTL);
        clock.advance(ofMillis(999));
        server.link = fault;
        clock.advance(ofSeconds(7));
        server.link = Link.UP;
        clock.advance(TTL);
        assertThat(session.isValid()).isTrue();
    }

    @ParameterizedTest
    @EnumSource(names = "UP", mode = EnumSource.Mode.EXCLUDE)
    void session_is_lost_nine_tenths_of_its_ttl_after_the_last_renewal_was_sent(Link fault) {
        Session session = open(ofSeconds(15)); // the deadline is between two renewals
        var told = new CompletableFuture<Boolean>();
        var _ = session.onLost(() -> told.complete(true));
        server.responseDelay = ofMillis(700);
        clock.advance(ofSeconds(2));
        server.link = fault;
        clock.advance(ofMillis(13_500).minus(INSTANT));
        assertThat(session.isValid()).isTrue();

        clock.advance(INSTANT);
        assertThat(session.ended().hasFired()).isTrue();
        assertThat(told).succeedsWithin(ofMinutes(1)); // on a real thread
    }

    @Test
    void paused_session_is_invalid_at_once_and_a_late_response_does_not_revive_it() {
        Session session = open(TTL);
        server.responseDelay = ofMillis(100);
        clock.advance(ofSeconds(1));
        clock.pause(ofSeconds(8));
        assertThat(session.isValid()).isFalse();

        clock.advance(INSTANT);
        assertThat(session.isValid()).isFalse();
        assertThat(session.ended().hasFired()).isTrue();
    }

    @Test
    void response_that_was_overtaken_does_not_shorten_the_session() {
        Session session = open(TTL);
        server.responseDelay = ofSeconds(5);
        clock.advance(INSTANT);
        server.responseDelay = Duration.ZERO;
        clock.advance(ofSeconds(4));
        server.link = Link.DROPS_REQUESTS;
        clock.advance(ofSeconds(8));
        assertThat(session.isValid()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void lost_session_revokes_its_lease_after_its_holders_had_time_to_stop(boolean closed) {
        Session session = open(TTL);
        server.link = Link.DROPS_RESPONSES;
        clock.advance(ofSeconds(8));
        clock.pause(ofSeconds(1));
        if (closed) {
            session.close();
        }
        clock.advance(MARGIN.minus(INSTANT));
        assertThat(server.remaining(session.leaseId())).isPositive();
        clock.advance(INSTANT);
        assertThat(server.remaining(session.leaseId())).isZero();
    }

    @Test
    void revoked_lease_is_noticed_although_an_earlier_renewal_hangs() {
        Session session = open(TTL);
        server.link = Link.DROPS_REQUESTS;
        clock.advance(INSTANT);
        server.link = Link.UP;
        server.remove(session.leaseId());
        clock.advance(ofSeconds(1));
        assertThat(session.lostException()).hasMessageEndingWith(Session.REVOKED);
    }

    @Test
    void session_ends_with_its_store() {
        Session session = open(TTL);
        server.closed = true;
        assertThat(session.isValid()).isFalse();
        clock.advance(ofSeconds(1));
        assertThat(session.ended().hasFired()).isTrue();
        assertThat(clock.isIdle()).isTrue();
    }

    @Test
    void close_revokes_the_lease_once_and_stops_the_renewals() {
        Session session = open(TTL);
        clock.advance(ofMillis(1500));
        session.close();
        assertThat(server.remaining(session.leaseId())).isZero();
        assertThat(clock.elapsed()).isEqualTo(ofMillis(1500));

        clock.advance(TTL);
        session.close();
        assertThat(server.revocations).isOne();
        assertThat(session.lostException()).hasMessageEndingWith("it was closed");
        assertThat(clock.isIdle()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"DROPS_REQUESTS, 1, 3", "FAILS, 3, 0"})
    void close_gives_up_after_three_seconds_or_three_attempts(Link fault, int attempts, long seconds) {
        Session session = open(TTL);
        server.link = fault;
        session.close();
        assertThat(server.revocations).isEqualTo(attempts);
        assertThat(clock.elapsed()).hasSeconds(seconds);
    }

    @ParameterizedTest
    @CsvSource({"FAILS, 0", "UP, 5"})
    void open_gives_up_after_three_lost_or_late_grants(Link link, long delaySeconds) {
        server.link = link;
        server.responseDelay = ofSeconds(delaySeconds);
        assertThatThrownBy(() -> open(TTL)).isExactlyInstanceOf(UnavailableException.class);
        assertThat(server.grants).isEqualTo(3);
        assertThat(server.renewals).isZero();
    }

    @Test
    void supplier_keeps_its_session_until_it_is_lost() {
        try (var sessions = new SessionSupplier(store, TTL, clock)) {
            Session first = sessions.get();
            clock.advance(TTL);
            assertThat(sessions.get()).isSameAs(first);
            clock.pause(TTL);
            assertThat(sessions.get()).isNotSameAs(first).matches(Session::isValid);
        }
    }

    static LongStream seeds() {
        return LongStream.iterate(Long.getLong("nightjar.seed", 1), seed -> seed + 1)
                .limit(Integer.getInteger("nightjar.seeds", 50));
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void session_is_lost_for_good_before_its_lease_expires(long seed) {
        Random random = new Random(seed);
        List<Link> links = List.of(Link.values());
        server.responseDelay = ofMillis(random.nextInt(4000));
        Session session = open(TTL);
        while (session.isValid()) {
            assertThat(server.remaining(session.leaseId())).isGreaterThan(MARGIN);
            server.link = random.nextBoolean() ? Link.UP : links.get(random.nextInt(links.size()));
            server.requestDelay = ofMillis(random.nextInt(2000));
            server.responseDelay = ofMillis(random.nextInt(4000));
            if (random.nextInt(100) == 0) {
                clock.pause(ofMillis(random.nextInt(12_000)));
            } else {
                clock.advance(ofMillis(random.nextInt(200)));
            }
        }
        server.link = Link.UP;
        for (int i = 0; i < 100; i++) {
            clock.advance(ofMillis(100));
            assertThat(session.isValid()).isFalse();
        }
        assertThat(server.remaining(session.leaseId())).isZero();
    }

    private Session open(Duration ttl) {
        return Session.open(store, ttl, () -> store, clock);
    }
}
