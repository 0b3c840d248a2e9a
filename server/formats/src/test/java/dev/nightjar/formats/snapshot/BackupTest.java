/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.snapshot;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.nightjar.formats.bbolt.Bucket;
import dev.nightjar.formats.bbolt.Bucket.Pair;
import dev.nightjar.formats.bbolt.Database;
import dev.nightjar.formats.bbolt.DatabaseEncoder;
import dev.nightjar.formats.snapshot.StoreRestore.RestoredState;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.RevisionTimes;
import dev.nightjar.mvcc.StoreTestUtil;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.changes.Change;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.mvcc.read.Retention;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.proto.authpb.Role;
import dev.nightjar.proto.authpb.User;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.AuthSnapshot;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.LeaseTable;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A restored backup must equal the original store in keys, history and metadata. */
@AlsoWithWindowsRules
class BackupTest {

    private static final String VERSION = "3.7";
    private static final int KEYS = 30;
    private static final int FIRST_TIMED_REVISION = 20;
    private static final long START_MILLIS = 1_800_000_000_000L;
    private static final byte[] NO_RANGE_END = {};

    private final FaultyFileSystem disk = new FaultyFileSystem();
    private LeaseTable leases = new LeaseTable();
    private MvccStore store;
    private Registries registries;
    private long clockErrorMillis;

    @BeforeEach
    void open() throws IOException {
        store = MvccStore.open(SegmentLog.open(files("first")), leases);
        registries = new Registries(store, leases, LoginListener.NONE);
    }

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    private SegmentLog.Options files(String name) {
        return new SegmentLog.Options(TestFileSystems.of(disk), Path.of(name), 64 << 10, 7, Runnable::run);
    }

    private void commit() {
        var _ = store.commit(store.appliedIndex() + 1, 1);
        store.publish();
    }

    private static byte[] key(int number) {
        return "key%02d".formatted(number).getBytes(UTF_8);
    }

    /** Writes one revision of random puts and deletes. */
    private void write(Random random) {
        long revision = store.currentRevision();
        if (revision >= FIRST_TIMED_REVISION) {
            store.startTimes(START_MILLIS);
        }
        WriteTxn txn =
                store.begin(new Stamp(START_MILLIS + revision + clockErrorMillis, Author.user("user" + revision % 7)));
        for (int key = random.nextInt(KEYS); key < KEYS; key += 1 + random.nextInt(KEYS)) {
            if (random.nextInt(3) == 0) {
                var _ = txn.delete(key(key), NO_RANGE_END);
            } else {
                byte[] value = new byte[random.nextInt(300)];
                random.nextBytes(value);
                txn.put(key(key), ByteBuffer.wrap(value), random.nextInt(3));
            }
        }
        txn.end();
        commit();
    }

    private void writeAndCompact(Random random, int steps) throws IOException {
        for (int i = 0; i < steps; i++) {
            write(random);
            if (random.nextInt(40) == 0 && store.compactedRevision() < store.currentRevision()) {
                store.compact(store.currentRevision()
                        - random.nextLong(
                                Math.min(store.currentRevision() - Math.max(0, store.compactedRevision()), 10)));
                commit();
                boolean more = true;
                while (more) { // sometimes leave the compaction unfinished
                    more = random.nextInt(5) > 0 && store.compaction().compactIndexStep(10);
                }
                more = true;
                while (more) {
                    more = random.nextInt(5) > 0 && store.compaction().mergeStep(true);
                }
            }
        }
    }

    private MemorySegment backUp() {
        try (StoreBackup backup = StoreBackup.take(store, registries)) {
            MemorySegment file = file(backup.encoder());
            assertThat(backup.revision()).isEqualTo(store.publishedRevision());
            return file;
        }
    }

    private static MemorySegment file(DatabaseEncoder encoder) {
        boolean more = true;
        while (more) {
            more = encoder.measure();
        }
        ByteBuffer file = ByteBuffer.allocate(Math.toIntExact(encoder.sizeBytes()));
        encoder.read(file);
        return MemorySegment.ofArray(file.array());
    }

    private void restore(MemorySegment backup, String name, long revisionBump) throws IOException {
        StoreRestore restore = StoreRestore.from(Database.open(backup), VERSION);
        restore.writeHistory(SegmentLog.open(files(name)), revisionBump);
        LeaseTable restored = new LeaseTable();
        try (MvccStore fresh = MvccStore.open(SegmentLog.open(files(name)), restored)) {
            RestoredState state = new RestoredState(fresh, new Registries(fresh, restored, LoginListener.NONE), 1, 1);
            restore.writeMetadata(state);
            state.commit();
        }
    }

    /** Replaces the test's store with one restored from a backup. */
    private void replace(MemorySegment backup, String name, long revisionBump) throws IOException {
        restore(backup, name, revisionBump);
        store.close();
        leases = new LeaseTable();
        store = MvccStore.open(SegmentLog.open(files(name)), leases);
        registries = new Registries(store, leases, LoginListener.NONE);
    }

    /**
     * Returns the hash and key count at each readable revision, and all watch events. The hash at the compacted
     * revision is omitted, because only the original store remembers it.
     */
    private static List<String> history(MvccStore store) {
        List<String> history = new ArrayList<>();
        history.add(store.hash(0, () -> false).toString());
        history.add(StoreTestUtil.logOf(store).toString());

        history.add("revision "
                + store.findRevision(START_MILLIS + store.publishedRevision() - 3)
                        .revision());
        for (long pos = Math.max(1, store.compactedRevision() + 1); pos <= store.publishedRevision(); pos++) {
            history.add(store.hash(pos, () -> false).toString());
            history.add("count "
                    + store.range(RangeQuery.range(new byte[] {0}, new byte[] {0})
                                    .atRevision(pos))
                            .count());
        }
        store.changes().scan(Math.max(1, store.compactedRevision()), store.publishedRevision(), change -> {
            byte[] previous = store.changes().previous(change);
            // Compaction eventually drops the previous values at the compacted revision.
            boolean hasPrevious = previous != null && change.revision() > store.compactedRevision();
            history.add(event(change) + (hasPrevious ? " was " + Arrays.hashCode(previous) : ""));
            return true;
        });
        return history;
    }

    private static String event(Change change) {
        return change.revision() + (change.isDelete() ? " deletes " : " puts ") + new String(change.key(), UTF_8) + " "
                + Arrays.hashCode(change.keyValue());
    }

    @Test
    void removed_members_are_written_to_the_members_removed_bucket() throws IOException {
        registries.members().set(Member.newBuilder().setID(10).setName("a").build());
        assertThat(registries.members().add(Member.newBuilder().setID(-1).build(), 0))
                .isNull();
        assertThat(registries.members().remove(-1, List.of())).isNull();
        commit();
        List<String> removed = new ArrayList<>();
        Database.open(backUp())
                .read(
                        "members_removed",
                        (id, value) -> removed.add(new String(id, UTF_8) + " " + UTF_8.decode(value.asByteBuffer())));
        assertThat(removed).containsExactly("ffffffffffffffff removed");
    }

    @Test
    void history_is_restored_unchanged() throws IOException {
        for (int seed = 0; seed < 8; seed++) {
            Random random = new Random(seed);
            writeAndCompact(random, 300);
            List<String> before = history(store);
            MemorySegment backup = backUp();
            SnapshotStatus status = SnapshotStatus.read(Database.open(backup));
            assertThat(status.keys()).isEqualTo(store.keyCount());
            replace(backup, "restored" + seed, 0);
            assertThat(history(store)).as("seed " + seed).isEqualTo(before);
        }
    }

    @Test
    void compacted_time_is_still_reported_as_compacted_if_no_older_record_remains() throws IOException {
        store.startTimes(START_MILLIS);
        StoreTestUtil.put(store, "k", "old");
        StoreTestUtil.put(store, "k", "new");
        StoreTestUtil.compactAndMerge(store);

        replace(backUp(), "restored", 0);

        assertThat(store.findRevision(0).compacted()).isTrue();
    }

    @Test
    void raised_revision_has_the_time_of_the_last_change() throws IOException {
        Random random = new Random(1);
        writeAndCompact(random, 100);
        long lastMillis = store.findRevision(Long.MAX_VALUE).millis();

        replace(backUp(), "raised", 1000);
        long raised = store.publishedRevision();
        writeAndCompact(random, 3);
        replace(backUp(), "again", 0);

        assertThat(store.findRevision(lastMillis))
                .isEqualTo(new RevisionTimes.Lookup(raised, lastMillis, raised, lastMillis, true));
    }

    @Test
    void times_from_a_clock_that_was_ahead_are_corrected_after_a_restore() throws IOException {
        Random random = new Random(1);
        writeAndCompact(random, 50);
        clockErrorMillis = TimeUnit.DAYS.toMillis(365);
        writeAndCompact(random, 10);
        replace(backUp(), "restored", 0);

        clockErrorMillis = 0;
        writeAndCompact(random, 10);

        assertThat(StoreTestUtil.logOf(store)).isNotEmpty().allMatch(entry -> entry.getTimeMs() < START_MILLIS + 100);
    }

    @Test
    void backup_is_isolated_from_concurrent_writes() throws IOException {
        Random random = new Random(3);
        writeAndCompact(random, 300);
        List<String> before = history(store);
        MemorySegment backup;
        try (StoreBackup openBackup = StoreBackup.take(store, registries)) {
            while (openBackup.encoder().measure()) {
                writeAndCompact(random, 10);
            }
            ByteBuffer file =
                    ByteBuffer.allocate(Math.toIntExact(openBackup.encoder().sizeBytes()));
            while (file.hasRemaining()) {
                openBackup.encoder().read(file.limit(Math.min(file.capacity(), file.position() + 1000)));
                writeAndCompact(random, 10);
                file.limit(file.capacity());
            }
            assertThat(openBackup.retention()).isNotEqualTo(Retention.NONE);
            backup = MemorySegment.ofArray(file.array());
        }
        while (store.compaction().compactIndexStep(Long.MAX_VALUE)) {
            assertThat(store.compactedRevision()).isPositive();
        }
        assertThat(store.compaction().indexCompactedRevision())
                .as("backup no longer blocks compaction")
                .isEqualTo(store.compactedRevision());
        replace(backup, "restored", 0);
        assertThat(history(store)).isEqualTo(before);
    }

    @Test
    void leases_alarms_users_and_roles_are_restored() throws IOException {
        User user = User.newBuilder()
                .setName(ByteString.copyFromUtf8("u"))
                .setPassword(ByteString.copyFromUtf8("hash"))
                .addRoles("r")
                .build();
        Role role = Role.newBuilder().setName(ByteString.copyFromUtf8("r")).build();
        AuthSnapshot auth = new AuthSnapshot(true, 17, List.of(user), List.of(role));
        AlarmMember alarm = AlarmMember.newBuilder()
                .setMemberID(5)
                .setAlarm(AlarmType.NOSPACE)
                .build();
        registries.lessor().applyTimestamp(250_000);
        registries.lessor().grant(-1, 60, 200_000);
        registries.lessor().grant(7, 600, 40_000);
        registries.auth().restore(auth);
        var _ = registries
                .alarms()
                .apply(AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                        .setMemberID(alarm.getMemberID())
                        .setAlarm(alarm.getAlarm())
                        .build());
        WriteTxn txn = store.begin();
        txn.put(key(1), ByteBuffer.allocate(3), 7);
        txn.end();
        commit();
        MemorySegment backup = backUp();
        replace(backup, "restored", 0);
        assertThat(registries.auth().view().snapshot()).isEqualTo(auth);
        assertThat(registries.alarms().all()).containsExactly(alarm);
        assertThat(remainingMillis(-1)).isEqualTo(60_000);
        assertThat(remainingMillis(7))
                .as("its client may have renewed it since the snapshot")
                .isEqualTo(600_000);
        List<byte[]> stored = new ArrayList<>();
        Database.open(backup).read(Buckets.LEASE, (_, value) -> stored.add(Buckets.copyValue(Buckets.LEASE, value)));
        assertThat(UnknownFieldSet.parseFrom(stored.getFirst()).asMap())
                .as("no remaining TTL, which etcd would apply to each renewal")
                .containsOnlyKeys(1, 2);
        assertThat(lease(7).keys()).containsExactly(key(1));
    }

    private Lease lease(long id) {
        return Objects.requireNonNull(registries.lessor().find(id));
    }

    private long remainingMillis(long id) {
        return registries.lessor().checkpointedMillis(lease(id));
    }

    @Test
    void revision_bump_compacts_the_history_and_survives_another_backup() throws IOException {
        writeAndCompact(new Random(5), 50);
        long before = store.publishedRevision();
        MemorySegment backup = backUp();
        replace(backup, "raised", 1000);
        assertThat(store.publishedRevision()).isEqualTo(before + 1000);
        assertThat(store.compactedRevision()).isEqualTo(before + 1000);
        writeAndCompact(new Random(6), 30);
        List<String> raised = history(store);
        MemorySegment second = backUp();
        replace(second, "again", 0);
        assertThat(history(store)).isEqualTo(raised);
    }

    /** Up to etcd 3.5, a snapshot has no storage version or term. */
    @Test
    void old_etcd_snapshot_with_an_unfinished_compaction_is_restored() throws IOException {
        List<Pair> changes = List.of(
                change(2, KeyValue.newBuilder().setCreateRevision(2).setVersion(1)),
                change(
                        3,
                        KeyValue.newBuilder().setCreateRevision(2).setVersion(2).setLease(7)),
                change(4, KeyValue.newBuilder().setCreateRevision(2).setVersion(3)));
        byte[] lease = {1 << 3, 7, 2 << 3, 60};
        List<Pair> meta = List.of(
                Pair.of("consistent_index".getBytes(UTF_8), number(9)),
                Pair.of("finishedCompactRev".getBytes(UTF_8), revision(2)),
                Pair.of("scheduledCompactRev".getBytes(UTF_8), revision(3)));
        DatabaseEncoder encoder = new DatabaseEncoder(List.of(
                Bucket.of("auth", List.of(Pair.of("authEnabled".getBytes(UTF_8), new byte[] {1}))),
                Bucket.of("key", changes),
                Bucket.of("lease", List.of(Pair.of(number(7), lease))),
                Bucket.of("meta", meta)));
        replace(file(encoder), "old", 0);
        assertThat(store.publishedRevision()).isEqualTo(4);
        assertThat(store.compactedRevision()).isEqualTo(3);
        assertThat(history(store)).filteredOn(line -> line.contains("puts")).hasSize(2);
        assertThat(remainingMillis(7)).isEqualTo(60_000);
        assertThat(registries.auth().view().snapshot().enabled()).isTrue();
    }

    private static Pair change(long revision, KeyValue.Builder change) {
        change.setKey(ByteString.copyFromUtf8("key")).setModRevision(revision);
        return Pair.of(revision(revision), change.build().toByteArray());
    }

    private static byte[] number(long number) {
        return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
    }

    private static byte[] revision(long revision) {
        return ByteBuffer.allocate(2 * Long.BYTES + 1)
                .putLong(revision)
                .put((byte) '_')
                .array();
    }

    @Test
    void snapshot_of_a_newer_etcd_is_rejected() throws IOException {
        Database database = Database.open(backUp());
        assertThatThrownBy(() -> StoreRestore.from(database, "3.6"))
                .hasMessage("the snapshot was written by etcd 3.7.0; the newest supported version is 3.6");
    }

    @Test
    @Tag("full")
    void corrupt_snapshot_is_restored_or_rejected_with_an_io_exception() throws IOException {
        Random random = new Random(9);
        writeAndCompact(random, 100);
        byte[] intact = backUp().toArray(ValueLayout.JAVA_BYTE);
        int rejected = 0;
        for (int i = 0; i < 300; i++) {
            byte[] file = intact.clone();
            file[random.nextInt(file.length)] = (byte) random.nextInt(256);
            try {
                restore(MemorySegment.ofArray(file), "changed" + i, 0);
            } catch (IOException e) {
                rejected++;
            }
        }
        assertThat(rejected).isPositive();
    }
}
