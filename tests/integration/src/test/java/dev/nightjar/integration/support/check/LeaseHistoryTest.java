/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LeaseHistoryTest {
    /** The clock wraps around during each test. */
    private static final long ORIGIN = Long.MAX_VALUE - TimeUnit.SECONDS.toNanos(2);

    private final LeaseHistory history = new LeaseHistory(ORIGIN);

    private static long at(long millis) {
        return ORIGIN + TimeUnit.MILLISECONDS.toNanos(millis);
    }

    @Test
    void lease_may_expire_one_ttl_after_the_last_renewal_was_sent() {
        history.recordRenewal(1, at(0), 5);
        history.recordRenewal(1, at(3000), 5);
        history.recordEnd(1, at(8000));

        assertThat(history.violations()).isEmpty();
        assertThat(history.expirations()).isOne();
    }

    @Test
    void earliest_observation_of_lease_end_is_used() {
        history.recordRenewal(1, at(3000), 5);
        history.recordEnd(1, at(7900));
        history.recordEnd(1, at(9000));

        assertThat(history.violations()).containsExactly("lease 1 ended 100 ms early, at 7900 ms");
    }

    @Test
    void renewal_acknowledged_after_expiry_is_a_violation() {
        history.recordRenewal(1, at(0), 5);
        history.recordEnd(1, at(5000));
        history.recordRenewal(1, at(5100), 5);

        assertThat(history.violations()).hasSize(1);
    }

    @Test
    void revocation_permits_only_a_later_lease_end() {
        history.recordRenewal(1, at(0), 5);
        history.recordRevocation(1, at(1000));
        history.recordEnd(1, at(1001));
        history.recordRenewal(2, at(0), 5);
        history.recordEnd(2, at(900));
        history.recordRevocation(2, at(1000));

        assertThat(history.violations()).containsExactly("lease 2 ended 100 ms early, at 900 ms");
    }

    @Test
    void lock_may_be_reacquired_after_revocation_or_expiry() {
        history.recordRenewal(1, at(0), 5);
        history.recordLock(1, at(10));
        history.recordRevocation(1, at(1000));
        history.recordRenewal(2, at(0), 5);
        history.recordLock(2, at(1010));
        history.recordRenewal(3, at(4000), 5);
        history.recordLock(3, at(5000));

        assertThat(history.violations()).isEmpty();
        assertThat(history.acquisitions()).isEqualTo(3);
    }

    @Test
    void two_holders_with_guaranteed_leases_are_a_violation() {
        history.recordRenewal(1, at(0), 5);
        history.recordLock(1, at(10));
        history.recordRenewal(2, at(1000), 5);
        history.recordLock(2, at(4999));

        assertThat(history.violations()).containsExactly("leases 1 and 2 both held the lock at 4999 ms");
    }

    @Test
    void lock_response_after_lease_expiry_does_not_count_as_holding_the_lock() {
        history.recordRenewal(1, at(0), 2);
        history.recordLock(1, at(4000));
        history.recordRenewal(2, at(2000), 5);
        history.recordLock(2, at(3000));

        assertThat(history.violations()).isEmpty();
    }
}
