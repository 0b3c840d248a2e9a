/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.putMany;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeSource;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Reads a store on real files while Raft snapshots are installed. */
@AlsoWithWindowsRules
class ConcurrentInstallTest {
    private static final int KEYS = 2000;
    private static final int SNAPSHOTS = Boolean.getBoolean("nightjar.fullSize") ? 12 : 4;

    /** Rejects every charge, so that a cursor has to keep scanning the index. */
    private static final ResponseBudget EXHAUSTED = new ResponseBudget(0);

    @TempDir
    Path directory;

    private MvccStore leader;
    private MvccStore follower;
    private int snapshots;

    @BeforeEach
    void open() throws IOException {
        leader = open("leader");
        follower = open("follower");
    }

    private MvccStore open(String name) throws IOException {
        long nativeBytes = 100_000; // less than any index, so each install moves the old one to a file
        return MvccStore.open(SegmentLog.open(new SegmentLog.Options(
                TestFileSystems.real(),
                directory.resolve(name),
                1 << 18,
                name.hashCode(),
                Runnable::run,
                nativeBytes)));
    }

    @AfterEach
    void close() throws IOException {
        leader.close();
        follower.close();
    }

    private void install() throws IOException {
        Path snapshot = Files.createDirectory(directory.resolve("snapshot" + snapshots++));
        leader.rollSegment();
        leader.checkpoint(snapshot);
        follower.install(snapshot);
        follower.publish();
    }

    /** Every revision writes all keys, so a result with two mod revisions would be a mix of two states. */
    @Test
    @Tag("full")
    @Tag("heavy")
    void read_sees_either_the_old_or_the_new_state() throws Exception {
        putMany(leader, KEYS, "0");
        install();
        AtomicBoolean stop = new AtomicBoolean();
        AtomicLong reads = new AtomicLong();
        try (ExecutorService threads = Executors.newFixedThreadPool(3)) {
            List<Future<?>> readers = new ArrayList<>();
            for (int i = 0; i < 2; i++) {
                readers.add(threads.submit(() -> read(stop, reads)));
            }
            readers.add(threads.submit(() -> scan(stop)));
            try {
                for (int i = 1; i <= SNAPSHOTS; i++) {
                    putMany(leader, KEYS, "value " + i);
                    putMany(leader, KEYS, "value " + i);
                    if (i % 4 == 0) {
                        leader.compact(leader.currentRevision() - 1);
                        commit(leader);
                    }
                    long before = reads.get();
                    install();
                    while (reads.get() < before + 4 && readers.stream().noneMatch(Future::isDone)) {
                        Thread.onSpinWait();
                    }
                }
            } finally {
                stop.set(true);
            }
            for (Future<?> reader : readers) {
                reader.get();
            }
        }
        assertThat(follower.publishedRevision()).isEqualTo(leader.publishedRevision());
        assertThat(follower.hash(0, () -> false)).isEqualTo(leader.hash(0, () -> false));
    }

    private void read(AtomicBoolean stop, AtomicLong reads) {
        long newest = 0;
        while (!stop.get()) {
            RangeResult result = follower.range(all());
            assertThat(result.revision()).isGreaterThanOrEqualTo(newest);
            assertThat(result.count()).isEqualTo(result.kvs().size()).isEqualTo(KEYS);
            assertThat(result.kvs()).allMatch(kv -> kv.modRevision() == result.revision());
            newest = result.revision();
            reads.incrementAndGet();
        }
    }

    /** Scans the history with previous values, as watchers do. */
    private void scan(AtomicBoolean stop) {
        ChangeSource source = follower.changes();
        long next = 2;
        while (!stop.get()) {
            long to = source.publishedRevision();
            long from = next;
            long reached = source.scan(from, to, change -> {
                byte[] previous = source.previous(change);
                assertThat(previous != null
                                || change.revision() == 2
                                || change.revision() <= source.compactedRevision())
                        .isTrue();
                assertThat(change.revision()).isBetween(from, to);
                return true;
            });
            next = reached < 0 ? source.compactedRevision() : reached;
        }
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void old_index_is_in_a_file_until_it_is_freed() throws IOException {
        putMany(leader, KEYS, "before");
        install();
        try (ReadView view = follower.view(0)) {
            putMany(leader, KEYS, "after");
            install();
            assertThat(Files.readString(Path.of("/proc/self/maps"))).contains(directory + "/follower/spill.tmp");
            assertThat(view.range(all()).kvs()).hasSize(KEYS);
        }
        assertThat(Files.readString(Path.of("/proc/self/maps"))).doesNotContain(directory + "/follower/spill.tmp");
    }

    /** The stores have the same history but different record addresses. */
    @Test
    void change_from_before_an_install_still_finds_its_previous_value() throws IOException {
        follower.putRow(1, new byte[] {1}, new byte[77]);
        for (MvccStore store : List.of(follower, leader)) {
            put(store, "k", "1");
        }
        Change change = put(follower, "k", "2");
        byte[] replaced = Objects.requireNonNull(follower.changes().previous(change));
        put(leader, "k", "2");
        put(leader, "k", "3");
        install();
        assertThat(follower.changes().previous(change)).isEqualTo(replaced);
        assertThat(follower.changes().previousLength(change)).isEqualTo(replaced.length);
    }

    @Test
    void open_cursor_completes_on_the_state_it_started_with() throws IOException {
        putMany(leader, RangeCursor.MAX_BUFFERED_KEYS + 5000, "before");
        install();
        byte[] expected = copy(follower.cursor(all(), ResponseBudget.UNLIMITED), 1 << 20);
        RangeCursor buffering = follower.cursor(all(), ResponseBudget.UNLIMITED);
        RangeCursor scanning = follower.cursor(all(), EXHAUSTED);
        putMany(leader, RangeCursor.MAX_BUFFERED_KEYS + 5000, "and behind");
        leader.compact(leader.currentRevision());
        commit(leader);
        install();
        assertThat(scanning.retention()).isNotEqualTo(Retention.NONE);
        assertThat(copy(buffering, 10_000)).isEqualTo(expected);
        assertThat(copy(scanning, 10_000)).isEqualTo(expected);
    }

    private static byte[] copy(RangeCursor cursor, int chunkBytes) {
        try (cursor) {
            ByteBuffer all = ByteBuffer.allocate(Math.toIntExact(cursor.bytes()));
            ByteBuffer chunk = ByteBuffer.allocateDirect(chunkBytes);
            while (!cursor.isDone()) {
                cursor.copy(chunk.clear());
                all.put(chunk.flip());
            }
            return all.array();
        }
    }

    @Test
    void replaced_state_is_freed_after_its_last_reader() throws IOException {
        putMany(leader, KEYS, "before");
        install();
        ReadView view = follower.view(0);
        putMany(leader, KEYS, "behind");
        install();
        putMany(leader, KEYS, "at last");
        install();
        assertThat(follower.deletedBytes()).isPositive();

        assertThat(view.range(all()).kvs()).hasSize(KEYS).allMatch(kv -> kv.modRevision() == 2);
        view.close();
        assertThat(follower.deletedBytes()).isZero();

        assertThat(follower.range(all()).kvs()).hasSize(KEYS);
        try (var data = Files.list(directory.resolve("follower"))) {
            assertThat(data.filter(Files::isDirectory)).hasSize(1);
        }
    }
}
