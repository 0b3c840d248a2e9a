/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.model;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.watch.StoredValue;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EventBatchTest {
    private static EventBatch batch(int keyBytes, int events) {
        byte[] keyValue = new StoredValue(ByteString.copyFrom(new byte[keyBytes]), 0, 0, 0, ByteString.EMPTY).encode();
        Change[] changes = new Change[events];
        Arrays.fill(changes, new Change(1, 0, false, new byte[keyBytes], keyValue, 0));
        return new EventBatch(changes, null, 0, events);
    }

    @ParameterizedTest
    @CsvSource({
        "100, 1, 9223372036854775807, 1",
        "10, 2, 50, 1",
        "1024, 1, 1, 1",
        "11, 5, 20, 5",
        "15, 5, 10, 5",
        "10, 4, 35, 2",
    })
    void batch_is_split_into_the_expected_number_of_fragments(int keyBytes, int events, long limitBytes, int parts) {
        assertThat(batch(keyBytes, events).fragments(0, limitBytes)).hasSize(parts);
    }

    @Test
    void fragments_are_filled_in_order() {
        List<EventBatch> parts = batch(10, 7).fragments(0, 51);
        assertThat(parts.stream().map(EventBatch::size)).containsExactly(3, 3, 1);
    }

    @Test
    void response_is_split_at_exactly_the_limit() {
        EventBatch batch = batch(10, 2);
        assertThat(batch.encodedBytes()).isEqualTo(32);
        assertThat(batch.fragments(10, 42)).hasSize(2);
        assertThat(batch.fragments(10, 43)).hasSize(1);
    }

    @Test
    void sizes_match_the_protobuf_encoding() {
        assertThat(EventBatch.baseBytes(20, 0)).isEqualTo(20);
        assertThat(EventBatch.baseBytes(20, 300)).isEqualTo(20 + CodedOutputStream.computeInt64Size(2, 300));
        assertThat(EventBatch.baseBytes(20, -5)).isEqualTo(20 + CodedOutputStream.computeInt64Size(2, -5));
        ByteString kv = ByteString.copyFrom(new byte[200]);
        ByteString previous = ByteString.copyFrom(new byte[100]);
        int content = CodedOutputStream.computeEnumSize(1, 1)
                + CodedOutputStream.computeBytesSize(2, kv)
                + CodedOutputStream.computeBytesSize(3, previous);
        assertThat(EventBatch.eventBytes(true, 200, 100))
                .isEqualTo(CodedOutputStream.computeBytesSize(11, ByteString.copyFrom(new byte[content])));
        assertThat(EventBatch.eventBytes(false, 200, -1)).isEqualTo(2 + 1 + 203);
    }
}
