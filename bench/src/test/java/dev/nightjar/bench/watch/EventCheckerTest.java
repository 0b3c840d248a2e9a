/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.watch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.kv.Dataset;
import dev.nightjar.bench.load.Check;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class EventCheckerTest {
    private static final Dataset DATA = new Dataset(ByteString.copyFromUtf8("data/"), 16);
    private static final Event FIRST = put(2, 0, "a");
    private static final Event SECOND =
            put(3, 0, "b").toBuilder().setPrevKv(FIRST.getKv()).build();
    private static final Event TXN_START = put(4, 1, "c");
    private static final Event TXN_END = put(4, 2, "d");

    private final WriteTracker writes = WriteTracker.byPrefix(DATA);
    private final EventChecker checker = new EventChecker(writes);

    @BeforeEach
    void acknowledgeOutOfOrder() {
        checker.addWatchers(2);
        List.of(TXN_END, FIRST, TXN_START, SECOND).forEach(event -> writes.acknowledged(0, event));
        checker.received(0, List.of(FIRST, SECOND, TXN_START, TXN_END));
    }

    @Test
    void accepts_the_writes_in_any_batches_of_whole_revisions() {
        checker.received(1, List.of(FIRST));
        assertThat(checker.minRevision()).isEqualTo(2);
        checker.received(1, List.of(SECOND));
        checker.received(1, List.of(TXN_START, TXN_END));

        assertThat(checker.expectedEvents()).isEqualTo(8);
        assertThatCode(checker::verify).doesNotThrowAnyException();
    }

    static Stream<Arguments> faults() {
        String order = "duplicate or reordered";
        String content = "differ from the writes";
        return Stream.of(
                fault("lost first event", "3 events for 4 writes", SECOND, TXN_START, TXN_END),
                fault("lost last event", "3 events for 4 writes", FIRST, SECOND, TXN_START),
                fault("invented event", "5 events for 4 writes", FIRST, SECOND, TXN_START, TXN_END, put(5, 0, "e")),
                fault("duplicate", order, FIRST, FIRST, TXN_START, TXN_END),
                fault("reordered revisions", order, SECOND, FIRST, TXN_START, TXN_END),
                fault("reordered transaction", order, FIRST, SECOND, TXN_END, TXN_START),
                fault("wrong key", content, put(2, 1, "a"), SECOND, TXN_START, TXN_END),
                fault("wrong value", content, put(2, 0, "x"), SECOND, TXN_START, TXN_END),
                fault("wrong revision", content, put(1, 0, "a"), SECOND, TXN_START, TXN_END),
                fault(
                        "wrong type",
                        content,
                        FIRST.toBuilder().setType(Event.EventType.DELETE).build(),
                        SECOND,
                        TXN_START,
                        TXN_END),
                fault("writes swapped between revisions", content, put(2, 1, "c"), SECOND, put(4, 0, "a"), TXN_END),
                fault("missing previous value", content, FIRST, put(3, 0, "b"), TXN_START, TXN_END));
    }

    @ParameterizedTest
    @MethodSource("faults")
    void rejects(String message, List<Event> events) {
        assertThatThrownBy(() -> {
                    checker.received(1, events);
                    checker.verify();
                })
                .isInstanceOf(Check.FailedException.class)
                .hasMessageContainingAll("watcher 1", message);
    }

    @Test
    void rejects_a_revision_that_continues_in_another_response() {
        checker.received(1, List.of(FIRST, SECOND, TXN_START));

        assertThatThrownBy(() -> checker.received(1, List.of(TXN_END))).hasMessageContaining("revision 4 after 4");
    }

    @Test
    void rejects_an_event_that_reaches_the_watcher_of_another_key() {
        WriteTracker byKey = WriteTracker.byKey(DATA, 2);
        EventChecker keyChecker = new EventChecker(byKey);
        keyChecker.addWatchers(2);
        byKey.acknowledged(0, FIRST);
        keyChecker.received(1, List.of(FIRST));

        assertThatThrownBy(keyChecker::verify).hasMessageContaining("watcher 0 received 0 events for 1 writes");
    }

    private static Arguments fault(String name, String message, Event... events) {
        return Arguments.argumentSet(name, message, List.of(events));
    }

    private static Event put(long revision, int key, String value) {
        return Event.newBuilder()
                .setKv(KeyValue.newBuilder()
                        .setModRevision(revision)
                        .setKey(DATA.key(key))
                        .setValue(ByteString.copyFromUtf8(value)))
                .build();
    }
}
