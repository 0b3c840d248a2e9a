/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.NEVER;
import static dev.nightjar.mvcc.StoreTestUtil.all;
import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.compactAndMerge;
import static dev.nightjar.mvcc.StoreTestUtil.putMany;
import static dev.nightjar.mvcc.StoreTestUtil.text;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.Change.RetainedChanges;
import dev.nightjar.mvcc.changes.ChangeSource;
import dev.nightjar.mvcc.changes.RevisionChanges;
import dev.nightjar.mvcc.hash.EtcdRecord;
import dev.nightjar.mvcc.offline.StoreCheck;
import dev.nightjar.mvcc.offline.StoreStats;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeCursor;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.engine.Checkpoint;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Segments on real files are mapped exactly as long as the store or a reader needs them. */
@Timeout(120)
@AlsoWithWindowsRules
class MappingLifetimeTest {
    private static final Logger LOG = LoggerFactory.getLogger(MappingLifetimeTest.class);
    private static final int KEYS = 200;

    @TempDir
    Path directory;

    @TempDir
    Path elsewhere;

    private MvccStore store;

    @BeforeEach
    void open() throws IOException {
        store = open(directory, Runnable::run);
    }

    private static MvccStore open(Path root, Executor background) throws IOException {
        var options = new SegmentLog.Options(TestFileSystems.real(), root, 1 << 15, 7, background);
        return MvccStore.open(SegmentLog.open(options), background, WriteBatch.DEFAULT_LISTED_BYTES);
    }

    @AfterEach
    void close() throws IOException {
        store.close();
        assertThat(filesInUse()).isEmpty();
    }

    /** Writes all keys in one revision, with values derived from that revision. */
    private static void write(MvccStore target) {
        putMany(target, KEYS, value(target.currentRevision() + 1));
    }

    private static String value(long revision) {
        return ("<" + revision + ">").repeat(20);
    }

    private void overwriteAndMerge() throws IOException {
        write(store);
        write(store);
        store.rollSegment();
        compactAndMerge(store);
    }

    private Path checkpointOf(MvccStore source) throws IOException {
        Path checkpoint = Files.createTempDirectory(elsewhere, "checkpoint");
        source.rollSegment();
        source.checkpoint(checkpoint);
        return checkpoint;
    }

    @Test
    void merge_unmaps_files_that_finished_reads_have_used() throws IOException {
        write(store);
        RangeResult copied = store.range(all());
        assertThat(store.hash(0, NEVER).revision()).isEqualTo(2);
        assertThat(store.trySmallCursor(all(), 1, ResponseBudget.UNLIMITED)).isNull();
        assertThat(new ReadEstimate(store).valueBytes(all().withLimit(3))).isPositive();
        assertThatThrownBy(() -> store.chunkCursor(all().withLimit(3).atRevision(9), 100, true))
                .isInstanceOf(FutureRevisionException.class);
        assertThatThrownBy(() -> store.cursor(all().atRevision(9), ResponseBudget.UNLIMITED))
                .isInstanceOf(FutureRevisionException.class);
        WriteTxn txn = store.begin();
        assertThat(txn.get(bytes("000000"))).isNotNull();
        txn.end();
        long before = store.sizeBytes();

        overwriteAndMerge();

        assertThat(store.sizeBytes()).isLessThan(2 * before);
        assertThat(deletedFilesInUse()).isEmpty();
        assertThat(store.deletedBytes()).isZero();
        assertThat(copied.kvs()).allMatch(kv -> text(kv.value()).equals(value(2)));
    }

    @Test
    void open_cursor_retains_merged_files_and_reports_it() throws IOException {
        write(store);
        write(store);
        store.rollSegment();
        try (RangeCursor cursor = store.cursor(all(), ResponseBudget.UNLIMITED)) {
            assertThat(cursor.retention()).isEqualTo(Retention.NONE);
            compactAndMerge(store); // up to the cursor's revision, not past it

            assertThat(cursor.retention()).isNotEqualTo(Retention.NONE);
            assertThat(store.deletedBytes()).isPositive();
            assertCopies(cursor);
            assertFreesFiles(cursor::close);
        }
    }

    @Test
    void reader_does_not_retain_files_written_after_it_started() throws IOException {
        write(store);
        try (RangeCursor cursor = store.cursor(all(), ResponseBudget.UNLIMITED)) {
            overwriteAndMerge();
            long held = store.deletedBytes();
            for (int i = 0; i < 5; i++) {
                overwriteAndMerge();
            }
            assertThat(store.deletedBytes()).isPositive().isEqualTo(held);
            assertCopies(cursor);
        }
    }

    @Test
    void changes_stay_readable_after_their_scan_if_they_are_retained_or_loaded() throws IOException {
        write(store);
        List<Change> changes = new ArrayList<>();
        try (RetainedChanges retained = new RetainedChanges()) {
            store.changes().scan(2, 2, change -> {
                retained.add(change);
                return changes.add(change);
            });
            overwriteAndMerge();
            changes.forEach(MappingLifetimeTest::assertValue);
            changes.getFirst().load();
        }
        assertThat(deletedFilesInUse()).isEmpty();
        assertValue(changes.getFirst());
        assertThatThrownBy(changes.getLast()::keyValue).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void retained_history_can_be_closed_while_it_is_read() throws IOException {
        write(store);
        ChangeSource.RetainedHistory kept = store.changes().retainHistory();
        overwriteAndMerge();
        try (RevisionChanges reader = Objects.requireNonNull(kept.revisions(2, 2))) {
            long end = kept.scan(2, 2, change -> {
                kept.close();
                assertValue(change);
                return true;
            });
            assertThat(end).isEqualTo(3);
            assertValue(Objects.requireNonNull(reader.next()));
        }
        assertThat(deletedFilesInUse()).isEmpty();
        assertThat(kept.scan(2, 2, _ -> true)).isEqualTo(-1);
        assertThat(kept.revisions(2, 2)).isNull();
        assertThat(kept.compactedRevision()).isGreaterThan(2);
    }

    @Test
    void last_reader_defers_unmapping_to_the_background_executor() throws IOException {
        Queue<Runnable> background = new ArrayDeque<>();
        store.close();
        store = open(directory, background::add);
        write(store);
        try (RangeCursor _ = store.cursor(all(), ResponseBudget.UNLIMITED)) {
            overwriteAndMerge();
            background.clear();
        }
        assertFreesFiles(() -> background.forEach(Runnable::run));
    }

    @Test
    void sealed_segment_is_mapped_once() throws IOException {
        for (int i = 0; i < 5; i++) {
            write(store);
        }
        store.rollSegment();
        List<String> mapped = filesInUse().stream()
                .filter(line -> !line.startsWith("/"))
                .map(line -> line.substring(line.indexOf('/')))
                .toList();
        assertThat(mapped).hasSizeGreaterThan(2).doesNotHaveDuplicates();
    }

    @Test
    void installed_snapshot_frees_the_old_files_after_their_last_reader() throws IOException {
        write(store);
        try (MvccStore leader = open(elsewhere.resolve("leader"), Runnable::run)) {
            write(leader);
            write(leader);
            try (RangeCursor cursor = store.cursor(all(), ResponseBudget.UNLIMITED)) {
                store.install(checkpointOf(leader));
                store.publish();
                assertCopies(cursor);
                assertFreesFiles(cursor::close);
            }

            Path stale = checkpointOf(leader);
            assertThatThrownBy(() -> store.install(stale)).isInstanceOf(IOException.class);
            assertThat(deletedFilesInUse()).isEmpty();
        }
    }

    @Test
    void readers_of_the_log_do_not_keep_a_replaced_index() throws IOException {
        write(store);
        write(store);
        var index = new WeakReference<>(store.state().index);
        try (ChangeSource.RetainedHistory kept = store.changes().retainHistory();
                RevisionChanges response =
                        Objects.requireNonNull(store.changes().revisions(3, 3));
                var frames = Objects.requireNonNull(store.openFrames(0))) {
            response.restart();
            installCompactedSnapshot();

            System.gc();
            assertThat(index.get()).isNull();
            assertThat(response.retention().indexBytes()).isZero();
            assertThat(response.previous(Objects.requireNonNull(response.next())))
                    .endsWith(bytes(value(2)));
            assertThat(frames.nextFrame()).isNotNull();
            long end = kept.scan(3, 3, change -> {
                assertValue(change);
                assertThat(kept.previous(change)).endsWith(bytes(value(2)));
                return true;
            });
            assertThat(end).isEqualTo(4);
        }
        assertThat(store.deletedBytes()).isZero();
    }

    @Test
    void readers_of_a_replaced_index_report_it_until_the_last_is_closed() throws IOException {
        write(store);
        try (ReadView view = store.view(0);
                PinnedHistory history = PinnedHistory.of(store);
                RangeCursor cursor = store.cursor(all(), ResponseBudget.UNLIMITED)) {
            assertThat(view.retention().indexBytes()).isZero();
            installCompactedSnapshot();

            assertThat(store.replacedOffHeapBytes()).isPositive();
            assertThat(List.of(view.retention(), history.retention(), cursor.retention()))
                    .extracting(Retention::indexBytes)
                    .containsOnly(store.replacedOffHeapBytes() + store.replacedHeapBytes());
        }
        assertThat(store.replacedOffHeapBytes()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @EnabledOnOs(OS.LINUX)
    void obsolete_files_that_a_reader_retains_are_not_resident(boolean replaced) throws IOException {
        putMany(store, KEYS, "v".repeat(20_000));
        try (RecordStore.Snapshot _ = store.state().records.snapshot();
                ReadView _ = replaced ? store.view(0) : null) {
            assertThat(store.range(all()).kvs()).hasSize(KEYS);
            if (replaced) {
                installCompactedSnapshot();
            } else {
                overwriteAndMerge();
            }
            assertThat(store.deletedBytes()).isGreaterThan(4_000_000);
            assertThat(StoreTestUtil.residentBytes(directory)).isLessThan(1_000_000);
        }
    }

    private void installCompactedSnapshot() throws IOException {
        try (MvccStore leader = open(elsewhere.resolve("leader"), Runnable::run)) {
            for (int i = 0; i < 6; i++) {
                write(leader);
            }
            compactAndMerge(leader);
            store.install(checkpointOf(leader));
            store.publish();
        }
    }

    @Test
    void close_unmaps_everything_although_readers_are_open() throws IOException {
        write(store);
        RangeCursor ofMergedFiles = store.cursor(all(), ResponseBudget.UNLIMITED);
        overwriteAndMerge();
        RangeCursor ofReplacedState = store.cursor(all(), ResponseBudget.UNLIMITED);
        installCompactedSnapshot();
        RangeCursor current = store.cursor(all(), ResponseBudget.UNLIMITED);

        store.close();

        assertThat(filesInUse()).isEmpty();
        for (RangeCursor cursor : List.of(ofMergedFiles, ofReplacedState, current)) {
            assertThatThrownBy(() -> assertCopies(cursor)).isInstanceOf(IllegalStateException.class);
            cursor.close();
        }
        open();
    }

    @Test
    void offline_checks_leave_nothing_mapped() throws IOException {
        overwriteAndMerge();
        Path checkpoint = Files.createDirectory(directory.resolve("checkpoint"));
        store.checkpoint(checkpoint);
        store.close();

        assertThat(StoreStats.read(TestFileSystems.real(), directory).keys()).isEqualTo(KEYS);
        assertThat(StoreCheck.check(TestFileSystems.real(), directory, _ -> {})).isPositive();
        assertThat(StoreCheck.checkCheckpoint(TestFileSystems.real(), checkpoint, _ -> {}))
                .isPositive();
        Checkpoint.check(TestFileSystems.real(), checkpoint);

        assertThat(filesInUse()).isEmpty();
        open();
    }

    @Test
    @Tag("full")
    void readers_never_fail_while_segments_are_merged_and_replaced() throws Exception {
        long seed = Long.getLong("nightjar.seed", 1);
        LOG.info("seed {}", seed);
        Random random = new Random(seed);
        AtomicBoolean stop = new AtomicBoolean();
        store.close();
        try (ExecutorService background = Executors.newSingleThreadExecutor();
                ExecutorService threads = Executors.newCachedThreadPool();
                MvccStore leader = open(elsewhere.resolve("leader"), Runnable::run)) {
            store = open(directory, background);
            write(store);
            write(leader);
            List<Future<?>> readers = new ArrayList<>();
            for (int i = 0; i < 3; i++) {
                Random readerRandom = new Random(random.nextLong());
                readers.add(threads.submit(() -> {
                    while (!stop.get()) {
                        read(readerRandom);
                    }
                }));
            }
            try {
                for (int i = Integer.getInteger("nightjar.rounds", 40); i > 0; i--) {
                    change(random, leader);
                }
            } finally {
                stop.set(true);
            }
            for (Future<?> reader : readers) {
                reader.get();
            }
        }
        assertThat(deletedFilesInUse()).isEmpty();
        assertThat(store.deletedBytes()).isZero();
    }

    private void change(Random random, MvccStore leader) throws IOException {
        write(leader);
        if (random.nextInt(6) == 0) {
            store.install(checkpointOf(leader));
            store.publish();
            return;
        }
        write(store);
        if (random.nextBoolean()) {
            for (MvccStore each : List.of(leader, store)) {
                each.rollSegment();
                compactAndMerge(each);
            }
        }
    }

    private void read(Random random) {
        switch (random.nextInt(6)) {
            case 0 -> {
                KvView kv = StoreTestUtil.get(store, "%06d".formatted(random.nextInt(KEYS)));
                assertThat(text(kv.value())).isEqualTo(value(kv.modRevision()));
            }
            case 1 -> {
                try (RangeCursor cursor = store.cursor(all(), ResponseBudget.UNLIMITED)) {
                    assertCopies(cursor);
                }
            }
            case 2 -> catchUp();
            case 3 -> {
                try (PinnedHistory history = PinnedHistory.of(store)) {
                    PinnedHistory.Cursor walk = history.cursor();
                    for (List<EtcdRecord> batch = walk.next(); batch != null; batch = walk.next()) {
                        batch.forEach(change -> change.writeValue(new byte[change.valueLength()], 0));
                    }
                }
            }
            case 4 -> {
                try (ReadView view = store.view(0)) {
                    assertThat(view.range(all().atRevision(view.revision())).kvs())
                            .hasSize(KEYS)
                            .allMatch(kv -> text(kv.value()).equals(value(view.revision())));
                }
            }
            default -> assertThat(store.hash(0, NEVER).revision()).isGreaterThan(1);
        }
    }

    /** Like a catch-up pass: scans first, and reads values and previous values later. */
    private void catchUp() {
        ChangeSource source = store.changes();
        List<Change> changes = new ArrayList<>();
        try (RetainedChanges retained = new RetainedChanges()) {
            source.scan(source.compactedRevision(), source.publishedRevision(), change -> {
                retained.add(change);
                return changes.add(change);
            });
            changes.forEach(MappingLifetimeTest::assertValue);
        }
        for (Change change : changes) {
            byte[] previous = source.previous(change);
            if (previous != null) {
                assertThat(new String(previous, ISO_8859_1)).endsWith(value(change.revision() - 1));
            } else if (change.revision() > 2) {
                assertThat(change.revision()).isLessThanOrEqualTo(source.compactedRevision());
            }
        }
    }

    private static void assertValue(Change change) {
        assertThat(new String(change.keyValue(), ISO_8859_1)).endsWith(value(change.revision()));
    }

    private static void assertCopies(RangeCursor cursor) {
        StringBuilder copied = new StringBuilder();
        ByteBuffer chunk = ByteBuffer.allocate(1000);
        while (!cursor.isDone()) {
            cursor.copy(chunk.clear());
            copied.append(ISO_8859_1.decode(chunk.flip()));
        }
        assertThat(copied.toString().split(value(cursor.revision()), -1)).hasSize(KEYS + 1);
    }

    /** Returns the files under the directory that this process has mapped or open, as listed in {@code /proc}. */
    private List<String> filesInUse() throws IOException {
        assumeTrue(Files.exists(Path.of("/proc/self/maps")), "needs Linux");
        List<String> all = new ArrayList<>(Files.readAllLines(Path.of("/proc/self/maps")));
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
            for (Path descriptor : descriptors) {
                try {
                    all.add(Files.readSymbolicLink(descriptor).toString());
                } catch (NoSuchFileException e) {
                    LOG.debug("{} was closed meanwhile", descriptor);
                }
            }
        }
        String prefix = directory.toRealPath() + "/";
        return all.stream().filter(line -> line.contains(prefix)).toList();
    }

    private List<String> deletedFilesInUse() throws IOException {
        return filesInUse().stream().filter(line -> line.endsWith("(deleted)")).toList();
    }

    /** Counts the files that take up space. Under Windows' rules, those that a reader retains still have a name. */
    private long fileCount() throws IOException {
        try (Stream<Path> all = Files.walk(directory)) {
            return all.count() + deletedFilesInUse().size();
        }
    }

    private void assertFreesFiles(Runnable release) throws IOException {
        long before = fileCount();
        release.run();
        assertThat(fileCount()).isLessThan(before);
        assertThat(deletedFilesInUse()).isEmpty();
    }
}
