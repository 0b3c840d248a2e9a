/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.everyday;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import org.junit.jupiter.api.Test;

class HistoryTest {
    private final Dataset data = new Dataset(ByteString.copyFromUtf8("data/"));
    private final History history = new History(data, 1, 1);
    private final History.Cursor cursor = history.new Cursor();
    private final KeyValue initial = version(1, History.stamp(data.value(0)));
    private final KeyValue second = version(2, 200);
    private final KeyValue third = version(3, 300);

    @Test
    void lost_and_duplicated_events_fail() {
        assertThatThrownBy(() -> cursor.advance(event(second, third))).hasMessageContaining("is 3, expected 2");
        cursor.advance(event(initial, second));
        assertThatThrownBy(() -> cursor.advance(event(initial, second))).hasMessageContaining("is 2, expected 3");
    }

    @Test
    void wrong_previous_value_fails() {
        cursor.advance(event(initial, second));

        assertThatThrownBy(() -> cursor.advance(event(initial, third))).hasMessageContaining("previous value");
    }

    @Test
    void event_that_differs_from_the_acknowledged_put_fails() {
        history.acknowledged(0, 201, 2);

        assertThatThrownBy(() -> cursor.advance(event(initial, second))).hasMessageContaining("stamp of a revision");
    }

    @Test
    void read_is_stale_only_if_it_started_after_the_acknowledgement() {
        RangeResponse old = RangeResponse.newBuilder().addKvs(initial).build();
        long[] before = history.minRevisions(0, 1);
        history.acknowledged(0, 200, 2);

        history.checkRead(0, before, old);
        assertThatThrownBy(() -> history.checkRead(0, history.minRevisions(0, 1), old))
                .hasMessageContaining("is 1, expected at least 2");
    }

    private KeyValue version(long revision, long stamp) {
        return KeyValue.newBuilder()
                .setKey(data.key(0))
                .setValue(history.value(0, stamp))
                .setModRevision(revision)
                .build();
    }

    private static Event event(KeyValue previous, KeyValue kv) {
        return Event.newBuilder().setPrevKv(previous).setKv(kv).build();
    }
}
