/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.watch.model.EventBatch;
import org.junit.jupiter.api.Test;

class EventFormatTest {
    @Test
    void size_bound_of_keys_only_events_does_not_grow_with_their_values() {
        ByteString key = ByteString.copyFromUtf8("key");
        byte[] keyValue = KeyValue.newBuilder()
                .setKey(key)
                .setCreateRevision(Long.MAX_VALUE)
                .setModRevision(Long.MAX_VALUE)
                .setVersion(Long.MAX_VALUE)
                .setLease(-1)
                .setValue(ByteString.copyFrom(new byte[1 << 20]))
                .build()
                .toByteArray();
        Change[] changes = {new Change(2, 0, false, key.toByteArray(), keyValue, 1)};
        EventBatch batch = new EventBatch(changes, new byte[][] {keyValue}, 0, 1);

        assertThat(new EventFormat(true, false, false).maxEncodedBytes(batch))
                .isBetween((long) new EventFormat(true, false, false).encode(batch).length, 200L);
        assertThat(new EventFormat(false, false, false).maxEncodedBytes(batch))
                .isEqualTo(new EventFormat(false, false, false).encode(batch).length);
    }
}
