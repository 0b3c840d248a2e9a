/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.jraft.persistence.LogStorageAdapter.DurableIndex;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class DurableIndexTest {
    private final AtomicLong lastIndex = new AtomicLong(5);
    private final AtomicLong lastTerm = new AtomicLong(2);
    private final AtomicBoolean failed = new AtomicBoolean();
    private final CompletableFuture<Void> waiting = new CompletableFuture<>();
    private final DurableIndex log = new DurableIndex(lastIndex::get, lastTerm::get);

    private CompletableFuture<Void> await(long index) {
        return CompletableFuture.runAsync(() -> log.await(index, 2, () -> {
            waiting.complete(null);
            return failed.get();
        }));
    }

    @Test
    void durable_entry_does_not_block() {
        log.await(5, 2, () -> true);
    }

    @Test
    void await_blocks_until_the_entry_is_durable() throws Exception {
        CompletableFuture<Void> applied = await(7);
        waiting.get(60, TimeUnit.SECONDS);
        lastIndex.set(6);
        log.onAppend();
        assertThat(applied).isNotDone();
        lastIndex.set(7);
        log.onAppend();
        applied.get(60, TimeUnit.SECONDS);
    }

    @Test
    void entry_of_an_earlier_term_at_the_same_index_does_not_count() throws Exception {
        lastTerm.set(1);
        CompletableFuture<Void> applied = await(4);
        waiting.get(60, TimeUnit.SECONDS);
        assertThat(applied).isNotDone();
        lastTerm.set(2);
        log.onAppend();
        applied.get(60, TimeUnit.SECONDS);
    }

    @Test
    void await_fails_when_the_log_has_failed() throws Exception {
        CompletableFuture<Void> applied = await(6);
        waiting.get(60, TimeUnit.SECONDS);
        failed.set(true);
        assertThatThrownBy(() -> applied.get(60, TimeUnit.SECONDS))
                .hasCauseInstanceOf(IllegalStateException.class)
                .hasMessageContaining("entry 6 was not persisted");
    }
}
