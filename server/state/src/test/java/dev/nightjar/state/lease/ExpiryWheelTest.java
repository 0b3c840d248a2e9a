/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.lease;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ExpiryWheelTest {
    private static final long MINUTE = 60_000;

    private final ExpiryWheel wheel = new ExpiryWheel();

    private Lease lease(long id, long ttlSeconds) {
        Lease lease = new Lease(id, ttlSeconds, 0);
        wheel.add(lease);
        return lease;
    }

    private List<Long> expired(long nowMillis) {
        return expired(nowMillis, Integer.MAX_VALUE);
    }

    private List<Long> expired(long nowMillis, int maxExpired) {
        List<Lease> expired = new ArrayList<>();
        boolean more = true;
        while (more) {
            more = wheel.takeExpired(nowMillis, maxExpired, expired);
        }
        return expired.stream().map(Lease::id).toList();
    }

    @Test
    void lease_expires_after_its_deadline_and_not_before() {
        var _ = lease(1, 2);
        var _ = lease(2, 3);
        assertThat(expired(1999)).isEmpty();
        assertThat(expired(2000 + ExpiryWheel.SLOT_MILLIS)).containsExactly(1L);
        assertThat(expired(2999)).isEmpty();
        assertThat(expired(MINUTE)).containsExactly(2L);
        assertThat(expired(2 * MINUTE)).isEmpty();
    }

    @Test
    void renewal_postpones_expiry() {
        Lease lease = lease(1, 2);
        lease.extendFrom(1500);
        assertThat(expired(3499)).isEmpty();
        assertThat(expired(3500 + ExpiryWheel.SLOT_MILLIS)).containsExactly(1L);
    }

    @Test
    void reports_whether_a_deadline_may_have_passed() {
        var _ = lease(1, 2);
        assertThat(wheel.isDue(2000)).isFalse();
        assertThat(wheel.isDue(2000 + ExpiryWheel.SLOT_MILLIS)).isTrue();
        assertThat(expired(MINUTE)).containsExactly(1L);
        assertThat(wheel.isDue(10 * MINUTE)).isFalse();
    }

    @Test
    void lease_may_outlast_a_rotation() {
        long wheelSeconds = ExpiryWheel.SLOTS * ExpiryWheel.SLOT_MILLIS / 1000;
        var _ = lease(1, 3 * wheelSeconds);
        for (long now = 0; now < 3000 * wheelSeconds; now += 10_000) {
            assertThat(expired(now)).isEmpty();
        }
        assertThat(expired(3000 * wheelSeconds + ExpiryWheel.SLOT_MILLIS)).containsExactly(1L);
    }

    @Test
    @Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void clock_jump_costs_at_most_one_rotation() {
        long laterSeconds = 1L << 50;
        var _ = lease(1, 2);
        var _ = lease(2, laterSeconds + 60);
        assertThat(expired(laterSeconds * 1000)).containsExactly(1L);
        assertThat(expired(Long.MAX_VALUE)).containsExactly(2L);
    }

    @Test
    void removed_lease_does_not_expire() {
        var _ = lease(1, 2);
        Lease removed = lease(2, 2);
        var _ = lease(3, 2);
        wheel.remove(removed);
        wheel.remove(removed);
        assertThat(expired(MINUTE)).containsExactly(1L, 3L);
    }

    @Test
    void lease_added_twice_expires_once_even_after_a_restart() {
        Lease lease = lease(1, 2);
        wheel.add(lease);
        assertThat(expired(1999)).isEmpty();
        wheel.restart(500);
        lease.extendFrom(1000);
        wheel.add(lease);
        assertThat(expired(2999)).isEmpty();
        assertThat(expired(MINUTE)).containsExactly(1L);
    }

    @Test
    void leases_beyond_the_limit_are_returned_by_later_calls() {
        for (int i = 1; i <= 5; i++) {
            var _ = lease(i, 2);
        }
        assertThat(expired(MINUTE, 2)).containsExactly(1L, 2L);
        assertThat(expired(MINUTE, 2)).containsExactly(3L, 4L);
        assertThat(expired(MINUTE, 2)).containsExactly(5L);
    }

    @Test
    void work_per_call_is_bounded() {
        for (int i = 0; i < ExpiryWheel.MAX_CHECKS_PER_CALL + 1; i++) {
            var _ = lease(i + 1, 2);
        }
        List<Lease> expired = new ArrayList<>();
        assertThat(wheel.takeExpired(MINUTE, Integer.MAX_VALUE, expired)).isTrue();
        assertThat(expired).hasSize(ExpiryWheel.MAX_CHECKS_PER_CALL);
        assertThat(wheel.takeExpired(MINUTE, Integer.MAX_VALUE, expired)).isFalse();
        assertThat(expired).hasSize(ExpiryWheel.MAX_CHECKS_PER_CALL + 1);
    }
}
