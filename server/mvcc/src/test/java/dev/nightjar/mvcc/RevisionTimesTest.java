/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.MemoryRecordStore;
import dev.nightjar.proto.v1.LogEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The cases of wrong clocks that {@link MvccStoreModelTest} does not generate. Times are in days. */
class RevisionTimesTest {
    private static final long DAY_MILLIS = TimeUnit.DAYS.toMillis(1);
    private static final long START_MILLIS = 1_800_000_000_000L;

    private final FaultyFileSystem files = new FaultyFileSystem();

    /** Writes a revision on each day, with a restart before each, and returns the days of all revisions. */
    private List<Long> write(long... days) throws IOException {
        List<LogEntry> log = List.of();
        for (long day : days) {
            try (MvccStore store = MvccStore.open(StoreTestUtil.log(files, "/store"))) {
                store.startTimes(START_MILLIS + day * DAY_MILLIS);
                WriteTxn txn = store.begin(new Stamp(START_MILLIS + day * DAY_MILLIS, Author.UNKNOWN));
                txn.put(new byte[] {1}, ByteBuffer.allocate(0), 0);
                txn.end();
                StoreTestUtil.commit(store);
                log = StoreTestUtil.logOf(store);
            }
        }
        return log.reversed().stream()
                .map(entry -> (entry.getTimeMs() - START_MILLIS) / DAY_MILLIS)
                .toList();
    }

    @Test
    void clock_that_was_wrong_from_the_start_is_corrected() throws IOException {
        assertThat(write(365, 366, 1, 2)).containsExactly(1L, 1L, 1L, 2L);
    }

    @Test
    void clock_that_was_ahead_is_corrected_even_after_an_idle_period() throws IOException {
        assertThat(write(0, 365, 375, 11, 12)).containsExactly(0L, 11L, 11L, 11L, 12L);
    }

    @Test
    void clock_that_falls_behind_changes_no_earlier_time() throws IOException {
        assertThat(write(0, 2, 4, 6, 1, -10_000, 7)).containsExactly(0L, 2L, 4L, 6L, 6L, 6L, 7L);
    }

    @Test
    void corrected_jump_does_not_let_the_time_return_again() throws IOException {
        assertThat(write(0, 365, 1, 3, 5, 7, 2)).containsExactly(0L, 1L, 1L, 3L, 5L, 7L, 7L);
    }

    @Test
    void clock_that_was_slightly_ahead_stops_the_time_until_it_has_caught_up() throws IOException {
        assertThat(write(0, 2, 1, 3)).containsExactly(0L, 2L, 2L, 3L);
    }

    /** Each list of days ends at 30, from where the retention of a day reaches back. */
    @ParameterizedTest
    @CsvSource({"28 29 30, 29", "0 1 30, 0", "29 30 -60 30, -61"})
    void retention_does_not_count_the_time_that_a_jump_has_skipped(String days, long expectedDay) throws IOException {
        var _ = write(Stream.of(days.split(" ")).mapToLong(Long::parseLong).toArray());

        try (MvccStore store = MvccStore.open(StoreTestUtil.log(files, "/store"))) {
            assertThat(store.times().subtract(START_MILLIS + 30 * DAY_MILLIS, DAY_MILLIS))
                    .isEqualTo(START_MILLIS + expectedDay * DAY_MILLIS);
        }
    }

    @Test
    void times_start_again_after_revisions_that_etcd_has_added_to_a_backup() throws IOException {
        try (MvccStore store = MvccStore.open(new MemoryRecordStore())) {
            var restore = new RevisionTimes.Restore();
            restore.add(2, START_MILLIS);
            restore.add(3, 0);
            restore.addEmpty(3);
            restore.writeTo(store);

            assertThat(store.times().isStarted()).isFalse();
        }
    }
}
