/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.NightjarException;
import dev.nightjar.bootstrap.datadir.MemberRemovedException;
import java.io.IOException;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Test;

class RestartPolicyTest {
    private static final RestartPolicy INITIAL = new RestartPolicy(true, 0);

    private static RestartPolicy.Decision decide(Throwable cause) {
        return INITIAL.onFailure(new NightjarException("stopped", cause), Duration.ofDays(1));
    }

    @Test
    void a_removed_member_becomes_a_client() {
        assertThat(decide(new MemberRemovedException())).isInstanceOf(RestartPolicy.BecomeClient.class);
    }

    @Test
    void a_class_that_failed_to_initialize_needs_a_new_process() {
        assertThat(decide(new NoClassDefFoundError())).isInstanceOf(RestartPolicy.GiveUp.class);
    }

    @Test
    void only_failures_in_a_row_end_the_restarts() {
        Random random = new Random(Long.getLong("nightjar.seed", 1));
        RestartPolicy policy = INITIAL;
        int inARow = 0;
        int givenUp = 0;
        for (int i = 0; i < 10_000; i++) {
            Duration served = Duration.ofSeconds(random.nextBoolean() ? 0 : random.nextInt(120));
            inARow = served.toSeconds() >= 60 ? 1 : inARow + 1;
            var decision = policy.onFailure(random.nextBoolean() ? new IOException() : new OutOfMemoryError(), served);
            if (decision instanceof RestartPolicy.Restart restart) {
                assertThat(inARow).isLessThanOrEqualTo(5);
                assertThat(restart.delay()).isBetween(Duration.ofSeconds(1), Duration.ofSeconds(16));
                policy = restart.next();
            } else {
                assertThat(decision).isInstanceOf(RestartPolicy.GiveUp.class);
                assertThat(inARow).isEqualTo(6);
                policy = INITIAL;
                inARow = 0;
                givenUp++;
            }
        }
        assertThat(givenUp).isPositive();
    }
}
