/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Bytes;
import dev.nightjar.Event;
import dev.nightjar.KeyValue;
import dev.nightjar.Result;
import dev.nightjar.WatchBatch;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The checkers of {@link ClientRoundsTest} detect each kind of wrong behavior. */
class ClientCheckersTest {
    private static final KeyValue A2 = entry("a/1", "", 2, 1);
    private static final KeyValue C2 = entry("c/1", "", 2, 1);
    private static final KeyValue A3 = entry("a/2", "", 3, 1);

    @Test
    void lost_repeated_and_denied_writes_are_detected() {
        KeyValue twice = entry("a/1", "", 2, 2);

        assertThat(checkWrite(WriteLog.Outcome.ACKNOWLEDGED, A2)).isEmpty();
        assertThat(checkWrite(WriteLog.Outcome.ACKNOWLEDGED)).isNotEmpty();
        assertThat(checkWrite(WriteLog.Outcome.ACKNOWLEDGED, twice)).isNotEmpty();
        assertThat(checkWrite(WriteLog.Outcome.UNKNOWN, twice)).isNotEmpty();
        assertThat(checkWrite(WriteLog.Outcome.NOT_APPLIED, A2)).isNotEmpty();
    }

    @Test
    void gaps_duplicates_reordering_and_split_transactions_are_detected() {
        assertThat(checkStream(batch(2, A2, C2), batch(3, A3))).isEmpty();
        assertThat(checkStream(batch(3, A3))).isNotEmpty();
        assertThat(checkStream(batch(3, A2, C2, A3), batch(3, A3))).isNotEmpty();
        assertThat(checkStream(batch(3, A3, A2, C2))).isNotEmpty();
        assertThat(checkStream(batch(2, A2), batch(3, C2, A3))).isNotEmpty();
    }

    @Test
    void overlapping_owners_wrong_tokens_and_late_guarded_writes_are_detected() {
        assertThat(checkNextHold(new LockLog.Hold(6, 21, 30))).isEmpty();
        assertThat(checkNextHold(new LockLog.Hold(6, 19, 30))).isNotEmpty();
        assertThat(checkNextHold(new LockLog.Hold(5, 21, 30))).isNotEmpty();
        assertThat(checkNextHold(new LockLog.Hold(4, 21, 30))).isNotEmpty();
        List<KeyValue> writes =
                List.of(entry(LockLog.GUARDED_PREFIX + 1, "5", 9, 1), entry(LockLog.GUARDED_PREFIX + 2, "6", 8, 1));
        assertThat(new LockLog().violations(writes)).isNotEmpty();
    }

    private static List<String> checkWrite(WriteLog.Outcome outcome, KeyValue... stored) {
        var log = new WriteLog();
        log.add(new WriteLog.Write(List.of("a/1"), outcome, 2));
        return log.violations(List.of(stored));
    }

    private static List<String> checkStream(WatchBatch... batches) {
        var copy = new StreamCopy("watch", List.of("a/", "c/"));
        List.of(batches).forEach(copy::onEvents);
        return copy.violations(new Result.Range(3, List.of(A2, A3, C2), 3, false));
    }

    private static List<String> checkNextHold(LockLog.Hold next) {
        var log = new LockLog();
        log.add(new LockLog.Hold(5, 10, 20));
        log.add(next);
        return log.violations(List.of());
    }

    private static WatchBatch batch(long revision, KeyValue... entries) {
        return new WatchBatch(
                revision,
                Stream.of(entries)
                        .map(entry -> new Event(Event.Type.PUT, entry, Optional.empty()))
                        .toList());
    }

    private static KeyValue entry(String key, String value, long revision, long version) {
        return new KeyValue(Bytes.of(key), Bytes.of(value), revision, revision, version, 0);
    }
}
