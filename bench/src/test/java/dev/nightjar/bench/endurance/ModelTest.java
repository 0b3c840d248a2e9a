/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.endurance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.List;
import org.junit.jupiter.api.Test;

class ModelTest {
    private static final long LEASE = 7;
    private static final Event FIRST = put("a", 2);
    private static final Event SECOND = put("b", 3);

    @Test
    void history_must_have_each_acknowledged_write_once_and_in_order() {
        for (List<Event> wrong : List.of(
                List.of(FIRST),
                List.of(SECOND),
                List.of(SECOND, FIRST),
                List.of(FIRST, FIRST, SECOND),
                List.of(FIRST, put("other", 3)))) {
            assertThatThrownBy(() -> afterTwoPuts().advance(wrong)).isInstanceOf(Check.FailedException.class);
        }
    }

    @Test
    void each_failed_write_explains_one_event() {
        Model model = afterTwoPuts();
        model.failed();
        model.advance(List.of(FIRST, SECOND, put("c", 4)));

        assertThatThrownBy(() -> model.advance(List.of(put("d", 5)))).hasMessageContaining("must come from a write");
    }

    @Test
    void leased_key_may_vanish_only_after_its_release() {
        Event deletion = put("", 4).toBuilder().setType(Event.EventType.DELETE).build();
        List<Event> history = List.of(FIRST, SECOND, deletion);
        Model released = afterTwoPuts();
        released.released(LEASE);
        released.advance(history);

        assertThat(released.hasLeasedKeys()).isFalse();
        assertThatThrownBy(() -> afterTwoPuts().advance(history)).hasMessageContaining("must come from a write");
    }

    @Test
    void watchers_and_members_must_agree_with_the_history() {
        Model model = afterTwoPuts();
        model.advance(List.of(FIRST, SECOND));
        model.checkWatcher(3, List.of(SECOND));
        model.checkKeys(0, List.of(SECOND.getKv()));

        assertThatThrownBy(() -> model.checkWatcher(2, List.of(SECOND))).isInstanceOf(Check.FailedException.class);
        assertThatThrownBy(() -> model.checkKeys(0, List.of(FIRST.getKv()))).isInstanceOf(Check.FailedException.class);
    }

    private static Model afterTwoPuts() {
        Model model = new Model(ByteString.EMPTY);
        model.acknowledged(Event.EventType.PUT, SECOND.getKv(), 3);
        model.acknowledged(Event.EventType.PUT, FIRST.getKv(), 2);
        return model;
    }

    private static Event put(String value, long revision) {
        return Event.newBuilder()
                .setKv(KeyValue.newBuilder()
                        .setKey(ByteString.copyFromUtf8("key"))
                        .setValue(ByteString.copyFromUtf8(value))
                        .setLease(LEASE)
                        .setCreateRevision(2)
                        .setModRevision(revision)
                        .setVersion(revision - 1))
                .build();
    }
}
