/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class OwnLogTest {
    private final AtomicLong end = new AtomicLong(5);
    private final AtomicLong lastTerm = new AtomicLong(2);
    private final AtomicBoolean failed = new AtomicBoolean();
    private final CompletableFuture<Void> waiting = new CompletableFuture<>();
    private final OwnLog log = new OwnLog();

    OwnLogTest() {
        log.open(end::get, lastTerm::get);
    }

    private CompletableFuture<Void> await(long index) {
        return CompletableFuture.runAsync(() -> log.await(index, 2, () -> {
            waiting.complete(null);
            return failed.get();
        }));
    }

    @Test
    void an_entry_that_is_there_is_not_waited_for() {
        log.await(5, 2, () -> true);
    }

    @Test
    void an_entry_has_to_be_durable_here_before_it_is_applied() throws Exception {
        CompletableFuture<Void> applied = await(7);
        waiting.get(60, TimeUnit.SECONDS);
        end.set(6);
        log.grown();
        assertThat(applied).isNotDone();
        end.set(7);
        log.grown();
        applied.get(60, TimeUnit.SECONDS);
    }

    @Test
    void a_deposed_leaders_entry_at_that_index_does_not_count() throws Exception {
        lastTerm.set(1);
        CompletableFuture<Void> applied = await(4);
        waiting.get(60, TimeUnit.SECONDS);
        assertThat(applied).isNotDone();
        lastTerm.set(2);
        log.grown();
        applied.get(60, TimeUnit.SECONDS);
    }

    @Test
    void nobody_waits_for_a_log_that_has_failed() throws Exception {
        CompletableFuture<Void> applied = await(6);
        waiting.get(60, TimeUnit.SECONDS);
        failed.set(true);
        assertThatThrownBy(() -> applied.get(60, TimeUnit.SECONDS))
                .hasCauseInstanceOf(IllegalStateException.class)
                .hasMessageContaining("entry 6 did not get into the log");
    }
}
