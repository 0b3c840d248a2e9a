/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.mvcc;

import static dev.nightjar.core.mvcc.StoreSteps.all;
import static dev.nightjar.core.mvcc.StoreSteps.commit;
import static dev.nightjar.core.mvcc.StoreSteps.put;
import static dev.nightjar.core.mvcc.StoreSteps.putMany;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.core.storage.log.SegmentLog;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads of a store on real files while snapshots take its place. */
class InstallBesideReadsTest {
    private static final int KEYS = 2000;
    private static final int SNAPSHOTS = 12;

    /** Takes no places to keep, so that a long answer has to go on with the index. */
    private static final ResponseBudget NONE = new ResponseBudget(0);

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
        return MvccStore.open(SegmentLog.open(new SegmentLog.Options(
                FileSystem.real(), directory.resolve(name), 1 << 18, name.hashCode(), Runnable::run)));
    }

    @AfterEach
    void close() throws IOException {
        leader.close();
        follower.close();
    }

    private void install() throws IOException {
        Path snapshot = Files.createDirectory(directory.resolve("snapshot" + snapshots++));
        leader.cut();
        leader.checkpoint(snapshot);
        follower.install(snapshot);
        follower.publish();
    }

    /** Every revision writes all keys, so a read that sees two revisions has seen a mixture. */
    @Test
    void a_read_sees_one_state_or_the_other() throws Exception {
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

    /** Walks over the history as watchers do, with what each change has replaced. */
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

    /** Both stores have the same history, but not the same files. */
    @Test
    void a_change_from_before_still_finds_what_it_replaced() throws IOException {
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
    void a_long_answer_ends_with_the_state_that_it_began_with() throws IOException {
        putMany(leader, RangeCursor.KEPT_PLACES + 5000, "before");
        install();
        byte[] expected = copy(follower.cursor(all(), ResponseBudget.UNLIMITED), 1 << 20);
        RangeCursor patient = follower.cursor(all(), ResponseBudget.UNLIMITED);
        RangeCursor poor = follower.cursor(all(), NONE);
        putMany(leader, RangeCursor.KEPT_PLACES + 5000, "and behind");
        leader.compact(leader.currentRevision());
        commit(leader);
        install();
        assertThat(poor.holdsCompaction()).isTrue();
        assertThat(copy(patient, 10_000)).isEqualTo(expected);
        assertThat(copy(poor, 10_000)).isEqualTo(expected);
    }

    private static byte[] copy(RangeCursor cursor, int pieceBytes) {
        try (cursor) {
            ByteBuffer all = ByteBuffer.allocate(Math.toIntExact(cursor.bytes()));
            ByteBuffer piece = ByteBuffer.allocateDirect(pieceBytes);
            while (!cursor.isDone()) {
                cursor.copy(piece.clear());
                all.put(piece.flip());
            }
            return all.array();
        }
    }

    @Test
    void what_was_replaced_takes_neither_memory_nor_disk_when_nobody_reads_it() throws IOException {
        putMany(leader, KEYS, "before");
        install();
        ReadView view = follower.view(0);
        putMany(leader, KEYS, "behind");
        install();
        putMany(leader, KEYS, "at last");
        install();
        assertThat(follower.removedBytes()).isPositive();

        assertThat(view.range(all()).kvs()).hasSize(KEYS).allMatch(kv -> kv.modRevision() == 2);
        view.close();
        assertThat(follower.removedBytes()).isZero();

        assertThat(follower.range(all()).kvs()).hasSize(KEYS);
        try (var data = Files.list(directory.resolve("follower"))) {
            assertThat(data.filter(Files::isDirectory)).hasSize(1);
        }
    }
}
