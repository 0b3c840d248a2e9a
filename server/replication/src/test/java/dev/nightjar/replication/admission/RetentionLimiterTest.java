/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.replication.admission.RetentionLimiter.Registration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class RetentionLimiterTest {
    private static final Retention LIMIT = new Retention(100, 100);
    private static final long MAX_RESPONSE_BYTES = 500;

    private final RetentionLimiter limiter = new RetentionLimiter();
    private final List<String> evicted = new ArrayList<>();

    private Registration register(String user, long historyBytes, long deletedBytes) {
        return limiter.register(
                Runnable::run,
                () -> new RetentionLimiter.Client("address", user, "rpc"),
                () -> new Retention(historyBytes, deletedBytes),
                () -> evicted.add(user));
    }

    @Test
    void reader_of_a_replaced_index_is_charged_and_gives_way_when_memory_is_short() {
        register("files only", 0, 10);
        limiter.register(
                        Runnable::run,
                        () -> new RetentionLimiter.Client("address", "user", "rpc"),
                        () -> Retention.NONE.max(new Retention(0, 10, 100)),
                        () -> evicted.add("index"))
                .markNotResumable();
        assertThat(limiter.limitReplacedIndexes(100, 200)).isEqualTo(100);
        assertThat(evicted).isEmpty();
        assertThat(limiter.limitReplacedIndexes(100, 199)).isEqualTo(99);
        assertThat(evicted).containsExactly("index");
        assertThat(limiter.limitReplacedIndexes(100, -10)).isZero();
    }

    @Test
    void only_open_reads_above_the_history_limit_are_evicted_and_only_once() {
        register("cheap", 100, 0);
        register("costly", 101, 0);
        register("closed", 101, 0).close();
        limiter.enforce(LIMIT, MAX_RESPONSE_BYTES, 0);
        limiter.enforce(LIMIT, MAX_RESPONSE_BYTES, 0);
        assertThat(evicted).containsExactly("costly");
    }

    @Test
    void response_that_cannot_be_resumed_may_retain_more_deleted_files_but_not_more_history() {
        register("response", 0, 500).markNotResumable();
        register("pinning", 101, 0).markNotResumable();
        register("subscription", 0, 500);
        limiter.enforce(LIMIT, MAX_RESPONSE_BYTES, 500);
        assertThat(evicted).containsExactly("subscription", "pinning");

        register("small", 0, 1).markNotResumable();
        limiter.enforce(LIMIT, MAX_RESPONSE_BYTES, 501);
        assertThat(evicted).containsExactly("subscription", "pinning", "response");
    }

    @Test
    void largest_holders_give_way_when_deleted_files_exceed_the_limit_in_total() {
        register("small", 0, 10);
        register("large", 0, 60);
        register("larger", 0, 70);
        limiter.enforce(LIMIT, MAX_RESPONSE_BYTES, 70);
        assertThat(evicted).as("while they share their files").isEmpty();
        limiter.enforce(LIMIT, MAX_RESPONSE_BYTES, 140);
        limiter.enforce(LIMIT, MAX_RESPONSE_BYTES, 140);
        assertThat(evicted).containsExactlyInAnyOrder("large", "larger");
    }
}
