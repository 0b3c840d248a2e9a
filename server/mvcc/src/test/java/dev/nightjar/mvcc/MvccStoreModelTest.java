/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.WriteTxn.DeleteResult;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.changes.ChangeSource;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.index.KeyBytes;
import dev.nightjar.mvcc.range.KeyRange;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.KvView;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.RangeQuery.RevisionFilter;
import dev.nightjar.mvcc.read.RangeQuery.SortOrder;
import dev.nightjar.mvcc.read.RangeQuery.SortTarget;
import dev.nightjar.mvcc.read.RangeResult;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.MemoryRecordStore;
import dev.nightjar.mvcc.storage.RecordStore;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.LogEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Applies random histories to the store and to {@link Model} and compares all results. */
@AlsoWithWindowsRules
class MvccStoreModelTest {

    private static final byte[] ALL = {0};
    private static final long YEAR_MILLIS = TimeUnit.DAYS.toMillis(365);

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final Random random = new Random(seed);
    private final Model model = new Model();
    private final List<byte[]> keys = new ArrayList<>();
    /** The stamp that each revision must have; none before times have started. */
    private final TreeMap<Long, Stamp> stamps = new TreeMap<>();

    /** The clock of the leader, which also falls back by a few milliseconds. */
    private long clock = 1_800_000_000_000L;

    private long startRevision;

    private long clockError;
    private long appliedIndex;
    private boolean snapshots;
    private int snapshotsWritten;
    private boolean snapshotting;

    @Test
    void in_memory_store_matches_the_model() throws Exception {
        MemoryRecordStore records = new MemoryRecordStore();
        run(() -> records, 400);
    }

    @Test
    void segment_store_matches_the_model() throws Exception {
        FaultyFileSystem files = new FaultyFileSystem();
        files.writeShort(new Random(seed));
        run(
                () -> SegmentLog.open(
                        new SegmentLog.Options(TestFileSystems.of(files), Path.of("/store"), 4096, 7, Runnable::run)),
                400);
    }

    @Test
    @Tag("full")
    void store_restarted_from_index_snapshots_matches_the_model() throws Exception {
        FaultyFileSystem files = new FaultyFileSystem();
        snapshots = true;
        run(
                () -> SegmentLog.open(
                        new SegmentLog.Options(TestFileSystems.of(files), Path.of("/store"), 4096, 7, Runnable::run)),
                600);
        assertThat(snapshotsWritten).isGreaterThan(5);
    }

    @Test
    void store_with_many_keys_matches_the_model() throws Exception {
        MemoryRecordStore records = new MemoryRecordStore();
        for (int i = 0; i < 4000; i++) {
            keys.add(("/registry/pods/ns-" + random.nextInt(20) + "/" + i).getBytes(UTF_8));
        }
        run(() -> records, 400);
    }

    private void run(Callable<RecordStore> records, int rounds) throws Exception {
        if (keys.isEmpty()) {
            addEdgeCaseKeys();
        }
        MvccStore store = MvccStore.open(records.call());
        try {
            for (int round = 0; round < rounds; round++) {
                if (round == 20) {
                    store.startTimes(clock);
                    stamps.put(model.revision, new Stamp(clock, Author.UNKNOWN));
                    startRevision = model.revision;
                }
                batch(store);
                check(store);
                if (random.nextInt(20) == 0 && model.compacted < model.revision) {
                    compact(store);
                }
                if (random.nextInt(3) == 0) {
                    store.compaction().compactIndexStep(Long.MAX_VALUE);
                }
                for (int i = random.nextInt(3); i > 0; i--) {
                    store.compaction().mergeStep(false);
                }
                if (snapshots) {
                    snapshotSteps(store);
                }
                if (random.nextInt(25) == 0) {
                    long inUse = store.sizeInUseBytes();
                    boolean settled = store.compaction().indexCompactedRevision() == store.compactedRevision();
                    store.close();
                    snapshotting = false;
                    store = MvccStore.open(records.call());
                    assertThat(store.appliedIndex()).isEqualTo(appliedIndex);
                    if (settled) {
                        assertThat(store.sizeInUseBytes()).isEqualTo(inUse);
                    }
                    check(store);
                }
            }
            checkEvents(store);
            store.close();
        } catch (Throwable e) {
            throw new AssertionError("replay with -Dnightjar.seed=" + seed, e);
        }
    }

    private void snapshotSteps(MvccStore store) throws IOException {
        if (snapshotting || random.nextInt(10) == 0) {
            for (int i = random.nextInt(3); i > 0; i--) {
                boolean before = snapshotting;
                snapshotting = store.compaction().indexSnapshotStep();
                snapshotsWritten += before && !snapshotting ? 1 : 0;
            }
        }
    }

    private void addEdgeCaseKeys() {
        for (int i = 0; i < 40; i++) {
            keys.add(("k" + i).getBytes(UTF_8));
            byte[] binary = new byte[1 + random.nextInt(6)];
            random.nextBytes(binary);
            keys.add(binary);
        }
        for (int length : new int[] {1, 2, 3, 4, 5, 8, 9, 999, 1000, 1001, 5000}) {
            byte[] zeros = new byte[length];
            keys.add(zeros);
            byte[] high = new byte[length];
            Arrays.fill(high, (byte) 0xff);
            keys.add(high);
        }
    }

    private byte[] key() {
        return keys.get(random.nextInt(keys.size()));
    }

    private byte[] end() {
        return switch (random.nextInt(4)) {
            case 0 -> new byte[0];
            case 1 -> ALL;
            default -> key();
        };
    }

    // ---- writes

    private void batch(MvccStore store) {
        int commands = random.nextInt(5);
        int firstEvent = model.events.size();
        for (int i = 0; i < commands; i++) {
            transaction(store);
        }
        appliedIndex++;
        long published = store.publishedRevision();
        List<Change> changes = store.commit(appliedIndex, 1);
        assertThat(store.publishedRevision()).isEqualTo(published);
        assertThat(store.range(RangeQuery.range(new byte[] {0}, ALL)).count())
                .isEqualTo(model.range(new byte[] {0}, ALL, published).size());
        List<Model.Event> events = model.events.subList(firstEvent, model.events.size());
        assertThat(changes).hasSameSizeAs(events);
        store.publish();
        for (int i = 0; i < changes.size(); i++) {
            assertEvent(store, changes.get(i), events.get(i));
            boolean startsTransaction =
                    i == 0 || changes.get(i - 1).revision() != changes.get(i).revision();
            assertThat(changes.get(i).sub())
                    .isEqualTo(startsTransaction ? 0 : changes.get(i - 1).sub() + 1);
        }
        assertThat(store.publishedRevision()).isEqualTo(model.revision).isEqualTo(store.currentRevision());
    }

    private void transaction(MvccStore store) {
        Stamp proposed = nextStamp();
        WriteTxn txn = store.begin(proposed);
        assertThat(txn.baseRevision()).isEqualTo(model.revision);
        List<byte[]> used = new ArrayList<>();
        int ops = random.nextInt(4);
        int events = model.events.size();
        for (int i = 0; i < ops; i++) {
            byte[] key = key();
            if (random.nextInt(4) > 0) {
                if (used.stream().noneMatch(each -> Arrays.equals(each, key))) {
                    used.add(key);
                    put(txn, key);
                }
            } else if (used.isEmpty()) {
                byte[] end = random.nextInt(3) == 0 ? end() : new byte[0];
                delete(txn, key, end);
                used.addAll(keys);
            } else {
                List<Model.Entry> expected = model.range(key, ALL, model.revision + 1);
                assertEntries(txn.range(RangeQuery.range(key, ALL)).kvs(), expected);
            }
        }
        boolean changed = model.events.size() > events;
        assertThat(txn.hasChanges()).isEqualTo(changed);
        model.revision += changed ? 1 : 0;
        assertThat(txn.revision()).isEqualTo(model.revision);
        txn.end();
        if (changed && !stamps.isEmpty()) {
            expect(proposed);
        }
    }

    /** The clock is sometimes a year ahead or a year behind. */
    private Stamp nextStamp() {
        clock += random.nextInt(-3, 10);
        if (!stamps.isEmpty() && random.nextInt(30) == 0) {
            clockError = clockError != 0 ? 0 : random.nextBoolean() ? YEAR_MILLIS : -2 * YEAR_MILLIS;
            clock += 1000;
        }
        Author author = switch (random.nextInt(3)) {
            case 0 -> Author.user("u".repeat(random.nextInt(1, 300)));
            case 1 -> Author.lease(random.nextLong());
            default -> Author.UNKNOWN;
        };
        return new Stamp(clock + clockError, author);
    }

    private void expect(Stamp proposed) {
        long millis = proposed.millis();
        if (clockError == 0 && stamps.lastEntry().getValue().millis() > clock + YEAR_MILLIS / 2) {
            stamps.replaceAll((_, stamp) -> new Stamp(Math.min(stamp.millis(), millis), stamp.author()));
        }
        stamps.put(
                model.revision,
                new Stamp(Math.max(millis, stamps.lastEntry().getValue().millis()), proposed.author()));
    }

    private Stamp stampOf(long revision) {
        return revision <= startRevision ? Stamp.NONE : stamps.getOrDefault(revision, Stamp.NONE);
    }

    private void put(WriteTxn txn, byte[] key) {
        byte[] value = new byte[random.nextInt(3) == 0 ? 0 : random.nextInt(300)];
        random.nextBytes(value);
        long lease = random.nextInt(3) == 0 ? random.nextLong() : 0;
        Model.Entry before = model.get(key, model.revision + 1);
        Model.Entry now = model.put(key, value, lease);
        txn.put(key, ByteBuffer.wrap(value), lease);
        assertEntry(txn.previous(), before);
        assertThat(txn.previousLease()).isEqualTo(before == null ? 0 : before.lease());
        assertEntry(txn.get(key), now);
    }

    private void delete(WriteTxn txn, byte[] key, byte[] end) {
        List<Model.Entry> expected = model.delete(key, end);
        DeleteResult deleted = txn.delete(key, end);
        assertThat(deleted.count()).isEqualTo(expected.size());
        List<KvView> previous = new ArrayList<>();
        int i = 0;
        for (DeleteResult.DeletedKey deletedKey : deleted) {
            assertThat(deletedKey.key()).isEqualTo(expected.get(i).key());
            assertThat(deletedKey.lease()).isEqualTo(expected.get(i).lease());
            previous.add(deletedKey.previous());
            i++;
        }
        assertEntries(previous, expected);
    }

    private void compact(MvccStore store) {
        long to = model.compacted + 1 + random.nextInt((int) (model.revision - model.compacted));
        assertThatThrownBy(() -> store.compact(model.compacted)).isInstanceOf(RevisionCompactedException.class);
        assertThatThrownBy(() -> store.compact(model.revision + 1)).isInstanceOf(FutureRevisionException.class);
        store.compact(to);
        store.commit(++appliedIndex, 1);
        assertThat(store.compactedRevision()).isEqualTo(model.compacted);
        store.publish();
        model.compacted = to;
        assertThat(store.compactedRevision()).isEqualTo(to);
    }

    // ---- assertions

    private void check(MvccStore store) {
        for (int i = 0; i < 8; i++) {
            checkQuery(store);
        }
        checkChangesOfKeys(store);
        checkFindRevision(store);
        if (random.nextInt(10) == 0) {
            checkLog(store);
        }
        assertThat(store.keyCount())
                .isEqualTo(model.range(new byte[] {0}, ALL, model.revision).size());
    }

    private void checkFindRevision(MvccStore store) {
        if (stamps.isEmpty()) {
            assertThat(store.findRevision(clock).oldestRevision()).isZero();
            return;
        }
        long oldest = Math.max(startRevision, model.compacted);
        long millis = Objects.requireNonNull(stamps.get(random.nextLong(startRevision, model.revision + 1)))
                        .millis()
                + random.nextInt(-1, 2);
        long expected = stamps.tailMap(oldest).entrySet().stream()
                .filter(entry -> entry.getValue().millis() <= millis)
                .mapToLong(Map.Entry::getKey)
                .max()
                .orElse(0);
        assertThat(store.findRevision(millis))
                .isEqualTo(new RevisionTimes.Lookup(
                        expected,
                        stamps.getOrDefault(expected, Stamp.NONE).millis(),
                        oldest,
                        Objects.requireNonNull(stamps.get(oldest)).millis(),
                        model.compacted >= startRevision));
    }

    private void checkLog(MvccStore store) {
        KeyRange range = KeyRange.of(key(), end());
        if (range == null) {
            return;
        }
        var bounds = new ChangeSource.Bounds(range.key(), range.upperBound());
        List<LogEntry> expected = model.events.stream()
                .map(Model.Event::now)
                .filter(entry -> contains(bounds, entry.key()) && isRetained(entry))
                .sorted(Comparator.comparingLong(Model.Entry::mod)
                        .reversed()
                        .thenComparing(Model.Entry::key, Arrays::compareUnsigned))
                .map(this::logEntry)
                .toList();
        assertThat(StoreTestUtil.logOf(store, range, random.nextInt(40))).isEqualTo(expected);
    }

    private boolean isRetained(Model.Entry entry) {
        Model.Entry atCompaction = model.get(entry.key(), model.compacted);
        return entry.mod() >= model.compacted || (atCompaction != null && atCompaction.mod() == entry.mod());
    }

    private LogEntry logEntry(Model.Entry entry) {
        Stamp stamp = stampOf(entry.mod());
        LogEntry.Builder expected = LogEntry.newBuilder()
                .setRevision(entry.mod())
                .setKey(ByteString.copyFrom(entry.key()))
                .setVersion(entry.version())
                .setType(entry.exists() ? Event.Type.PUT : Event.Type.DELETE)
                .setTimeMs(stamp.millis());
        return (stamp.author().isKnown() ? expected.setAuthor(stamp.author().toMessage()) : expected).build();
    }

    private void checkQuery(MvccStore store) {
        long at = random.nextInt(3) == 0 ? 0 : random.nextLong(model.revision + 2);
        long limit = random.nextInt(3) == 0 ? 0 : random.nextInt(12);
        RangeQuery query = new RangeQuery(
                key(),
                end(),
                at,
                limit,
                false,
                random.nextInt(6) == 0,
                random.nextInt(3) == 0 ? filter() : RevisionFilter.NONE,
                new RangeQuery.Sort(pick(SortTarget.values()), pick(SortOrder.values())));
        if (at > model.revision) {
            assertThatThrownBy(() -> store.range(query)).isInstanceOf(FutureRevisionException.class);
            return;
        }
        if (at != 0 && at < model.compacted) {
            assertThatThrownBy(() -> store.range(query)).isInstanceOf(RevisionCompactedException.class);
            return;
        }
        long revision = at == 0 ? model.revision : at;
        RangeResult result = store.range(query);
        assertThat(result.revision()).isEqualTo(revision);
        assertThat(result.count())
                .isEqualTo(model.range(query.key(), query.end(), revision).size());
        List<Model.Entry> expected = query.countOnly() ? List.of() : model.query(query, revision);
        boolean more = limit > 0 && expected.size() > limit;
        assertThat(result.more()).isEqualTo(more);
        assertEntries(result.kvs(), more ? expected.subList(0, (int) limit) : expected);
    }

    private <T> T pick(T[] options) {
        return options[random.nextInt(options.length)];
    }

    private RevisionFilter filter() {
        return new RevisionFilter(bound(), bound(), bound(), bound());
    }

    private long bound() {
        return random.nextBoolean() ? 0 : 1 + random.nextLong(model.revision + 1);
    }

    /** Returns one range, or two that do not overlap. */
    private List<ChangeSource.Bounds> bounds() {
        byte[] from = key();
        byte[] end = random.nextBoolean() ? KeyBytes.successor(from) : random.nextBoolean() ? key() : null;
        ChangeSource.Bounds range = new ChangeSource.Bounds(from, end);
        byte[] below = key();
        return Arrays.compareUnsigned(below, from) < 0
                ? List.of(new ChangeSource.Bounds(below, KeyBytes.successor(below)), range)
                : List.of(range);
    }

    private static boolean contains(ChangeSource.Bounds range, byte[] key) {
        return Arrays.compareUnsigned(range.from(), key) <= 0
                && (range.end() == null || Arrays.compareUnsigned(key, range.end()) < 0);
    }

    private void checkChangesOfKeys(MvccStore store) {
        List<ChangeSource.Bounds> ranges = bounds();
        long first = Math.max(model.compacted, 0) + random.nextLong(model.revision - Math.max(model.compacted, 0) + 1);
        long last = first + random.nextLong(model.revision - first + 1);
        List<Model.Event> expected = model.events.stream()
                .filter(event -> event.now().mod() >= first && event.now().mod() <= last)
                .filter(event -> ranges.stream()
                        .anyMatch(range -> contains(range, event.now().key())))
                .toList();
        List<Change> seen = new ArrayList<>();
        long reached = store.changes().scanKeys(ranges, first, last, seen::add);
        if (reached == ChangeSource.TOO_MANY_CHANGES) {
            assertThat(keys.size()).as("few keys with few changes").isGreaterThan(IndexScan.CHUNK_ENTRIES);
            return;
        }
        assertThat(reached).isEqualTo(last + 1);
        assertThat(seen).hasSameSizeAs(expected);
        for (int i = 0; i < seen.size(); i++) {
            assertEvent(store, seen.get(i), expected.get(i));
        }
    }

    private void checkEvents(MvccStore store) {
        long from = Math.max(model.compacted, 0);
        List<Model.Event> expected =
                model.events.stream().filter(event -> event.now().mod() >= from).toList();
        List<Change> seen = new ArrayList<>();
        assertThat(store.changes().scan(from, model.revision, seen::add)).isEqualTo(model.revision + 1);
        assertThat(seen).hasSameSizeAs(expected);
        for (int i = 0; i < seen.size(); i++) {
            assertEvent(store, seen.get(i), expected.get(i));
        }
        if (model.compacted > 0) {
            assertThat(store.changes().scan(model.compacted - 1, model.revision, _ -> true))
                    .isEqualTo(-1);
        }
    }

    private void assertEvent(MvccStore store, Change change, Model.Event event) {
        Model.Entry now = event.now();
        assertThat(change.key()).isEqualTo(now.key());
        assertThat(change.revision()).isEqualTo(now.mod());
        assertThat(change.isDelete()).isEqualTo(!now.exists());
        assertThat(change.stamp()).isEqualTo(stampOf(now.mod()));
        assertThat(change.keyValue()).isEqualTo(KeyValues.encode(now));
        byte[] previous = store.changes().previous(change);
        Model.Entry before = event.before();
        if (before == null) {
            assertThat(previous).isNull();
        } else if (previous != null || now.mod() > model.compacted) {
            assertThat(previous).isEqualTo(KeyValues.encode(before));
        }
    }

    private static void assertEntries(List<KvView> views, List<Model.Entry> expected) {
        assertThat(views).hasSameSizeAs(expected);
        for (int i = 0; i < views.size(); i++) {
            assertEntry(views.get(i), expected.get(i));
        }
    }

    private static void assertEntry(@Nullable KvView view, Model.@Nullable Entry expected) {
        if (view == null || expected == null) {
            assertThat(view == null).isEqualTo(expected == null);
            return;
        }
        assertThat(view.key()).isEqualTo(expected.key());
        assertThat(view.createRevision()).isEqualTo(expected.create());
        assertThat(view.modRevision()).isEqualTo(expected.mod());
        assertThat(view.version()).isEqualTo(expected.version());
        assertThat(view.lease()).isEqualTo(expected.lease());
        assertThat(view.value()).isEqualTo(ByteBuffer.wrap(expected.value()));
        byte[] encoded = KeyValues.encode(expected);
        assertThat(view.encoded()).isEqualTo(ByteBuffer.wrap(encoded));
        byte[] withoutValue = KeyValues.encode(new Model.Entry(
                expected.key(), new byte[0], expected.create(), expected.mod(), expected.version(), expected.lease()));
        assertThat(view.encoded().limit(view.encodedLengthWithoutValue())).isEqualTo(ByteBuffer.wrap(withoutValue));
        assertThat(view.toByteArray(false)).isEqualTo(encoded);
    }

    @Test
    void empty_store_starts_at_revision_one() throws IOException {
        try (MvccStore store = MvccStore.open(new MemoryRecordStore())) {
            assertThat(store.publishedRevision()).isEqualTo(1);
            assertThat(store.compactedRevision()).isEqualTo(-1);
            assertThat(store.appliedIndex()).isZero();
            assertThat(store.keyCount()).isZero();
        }
    }
}
