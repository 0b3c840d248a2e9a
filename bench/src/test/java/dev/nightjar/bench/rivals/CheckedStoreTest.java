/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class CheckedStoreTest {
    private final OneKey server = new OneKey();
    private final CheckedStore store = new CheckedStore(List.of(server), 1);

    @Test
    void put_with_an_old_revision_fails() {
        assertThat(store.put(0, 0)).isCompleted();
        server.entry = new Connection.Entry(0, ByteString.EMPTY);

        assertFails(store.put(0, 1), "revision of a put is 1, expected at least 2");
    }

    @Test
    void stale_or_wrong_read_fails() {
        assertThat(store.put(0, 0)).isCompleted();
        Connection.Entry first = server.entry;
        assertThat(store.put(0, 1)).isCompleted();
        assertThat(store.get(0, 0)).isCompleted();

        server.entry = first;
        assertFails(store.get(0, 0), "revision of a get is 1, expected at least 2");
        server.entry = new Connection.Entry(2, ByteString.copyFromUtf8("wrong"));
        assertFails(store.get(0, 0), "value is \"wrong\"");
    }

    @Test
    void delivery_waits_for_the_last_watcher() throws IOException, InterruptedException {
        store.watch(2);
        CompletableFuture<?> delivered = store.putUntilDelivered(0, 0);

        server.watchers.getFirst().onEvent(server.entry);
        assertThat(delivered).isNotDone();
        server.watchers.getLast().onEvent(server.entry);
        assertThat(delivered).isCompleted();
    }

    @Test
    void duplicate_event_does_not_replace_a_missing_one() throws IOException, InterruptedException {
        store.watch(2);
        CompletableFuture<?> delivered = store.putUntilDelivered(0, 0);

        server.watchers.getFirst().onEvent(server.entry);
        server.watchers.getFirst().onEvent(server.entry);

        assertFails(delivered, "each put once");
    }

    @Test
    void event_without_a_put_fails_the_next_delivery() throws IOException, InterruptedException {
        store.watch(1);

        server.watchers.getFirst().onEvent(new Connection.Entry(1, ByteString.copyFromUtf8("wrong")));

        assertFails(store.putUntilDelivered(0, 0), "value of an event is \"wrong\"");
    }

    private static void assertFails(CompletableFuture<?> operation, String message) {
        assertThat(operation).isCompletedExceptionally();
        assertThatThrownBy(operation::join).hasMessageContaining(message);
    }

    /** Responds at once, and leaves the delivery of events to the test. */
    private static final class OneKey implements Connection {
        private Entry entry = new Entry(0, ByteString.EMPTY);
        private List<Watcher> watchers = List.of();

        @Override
        public CompletableFuture<Long> put(ByteString key, ByteString value) {
            entry = new Entry(entry.revision() + 1, value);
            return CompletableFuture.completedFuture(entry.revision());
        }

        @Override
        public CompletableFuture<Entry> get(ByteString key) {
            return CompletableFuture.completedFuture(entry);
        }

        @Override
        public boolean watch(ByteString key, List<Watcher> watchers) {
            this.watchers = watchers;
            return true;
        }

        @Override
        public void close() {}
    }
}
