/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.consensus.ConsensusStatus;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Proposal;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.formats.snapshot.StagingDirectory;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.storage.engine.Checkpoint;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.mvcc.storage.segment.SegmentHeader;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.replication.maintenance.MaintenanceObserver;
import dev.nightjar.replication.proposal.ManualEventLoop;
import dev.nightjar.replication.proposal.ManualProposer;
import dev.nightjar.replication.proposal.PendingProposals;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.Applier;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.watch.WatchObserver;
import dev.nightjar.watch.WatchableStore;
import dev.nightjar.watch.model.WatchLimits;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class NodeStateMachineTest {
    @TempDir
    Path directory;

    private final ManualEventLoop loop = new ManualEventLoop();

    private final ResponseBudget budget = new ResponseBudget(1 << 20);
    private final PendingProposals proposals = new PendingProposals(new MemberId(1), 0, budget);
    private final ManualProposer proposer = new ManualProposer(proposals, loop);

    private final RecordingListener listener = new RecordingListener();
    private final List<Result> outcomes = new ArrayList<>();
    private Executor maintenance = Runnable::run;
    private MvccStore store;
    private NodeStateMachine machine;

    @BeforeEach
    void open() throws IOException {
        open(TestStore.open(directory));
    }

    private void open(Path root) throws IOException {
        open(TestStore.open(root));
    }

    private void open(MvccStore opened) {
        store = opened;
        WatchableStore watches = new WatchableStore(store.changes(), WatchLimits.DEFAULT, WatchObserver.NONE);
        machine = new NodeStateMachine(
                store,
                new Applier(
                        store,
                        watches,
                        new Registries(store, new LeaseTable(), LoginListener.NONE),
                        budget,
                        Applier.ApplyObserver.NONE,
                        new StagingDirectory(
                                FileSystem.real(), directory.resolve("standby"), SegmentLog.SEGMENT_BYTES, () -> 2)),
                proposals,
                listener,
                task -> maintenance.execute(task),
                MaintenanceObserver.NONE);
    }

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    /** Records the indexes that are reported as applied. */
    private static final class RecordingListener implements NodeStateMachine.Listener {
        final List<Long> applied = new ArrayList<>();

        @Override
        public void onApplied(long index, long bytes, boolean allowsSnapshot) {
            applied.add(index);
        }

        @Override
        public void onLeaderChange(ConsensusStatus status) {}

        @Override
        public void onError(Throwable cause) {}
    }

    private record LogEntry(
            long index, ByteBuffer command, @Nullable Proposal proposal) {}

    /** The entries of one call of {@code apply}. */
    private static final class Committed implements StateMachine.Entries {
        private final Iterator<LogEntry> entries;
        private LogEntry current = new LogEntry(0, ByteBuffer.allocate(0), null);

        Committed(LogEntry... entries) {
            this.entries = List.of(entries).iterator();
        }

        @Override
        public boolean next() {
            if (!entries.hasNext()) {
                return false;
            }
            current = entries.next();
            return true;
        }

        @Override
        public long index() {
            return current.index;
        }

        @Override
        public long term() {
            return 1;
        }

        @Override
        public ByteBuffer command() {
            return current.command.duplicate();
        }

        @Override
        public @Nullable Proposal proposal() {
            return current.proposal;
        }
    }

    private static byte[] put(String key, int valueBytes) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key))
                .setValue(ByteString.copyFrom(new byte[valueBytes]))
                .build()
                .toByteArray();
    }

    /** Returns an entry that a write of this member waits for. */
    private LogEntry proposed(long index, byte[] body) {
        return new LogEntry(index, proposer.propose(body, outcomes::add), null);
    }

    /** Returns an entry that no write waits for. */
    private static LogEntry replayed(long index, byte[] body) {
        return new LogEntry(index, ManualProposer.entry(body), null);
    }

    @Test
    void results_are_delivered_on_the_event_loop_of_their_write() {
        machine.apply(new Committed(proposed(5, put("a", 1))));
        assertThat(outcomes).isEmpty();
        loop.run();
        assertThat(outcomes).containsExactly(new Result.Put(2, null));
        assertThat(proposer.pendingWrites()).isZero();
        assertThat(listener.applied).containsExactly(5L);
        assertThat(store.appliedIndex()).isEqualTo(5);
    }

    @Test
    void forwarded_entry_is_acknowledged_as_committed() {
        CompletableFuture<ByteBuffer> response = new CompletableFuture<>();
        machine.apply(new Committed(
                new LogEntry(5, replayed(5, put("a", 1)).command, ManualProposer.forwarded(response))));
        assertThat(response).isCompletedWithValue(ByteBuffer.wrap(new byte[] {0}));
    }

    @Test
    void entries_already_in_the_store_are_skipped() {
        LogEntry first = replayed(1, put("a", 1));
        LogEntry second = replayed(2, put("a", 1));
        machine.apply(new Committed(first, second));
        assertThat(store.publishedRevision()).isEqualTo(3);
        machine.apply(new Committed(first, second));
        assertThat(store.publishedRevision()).isEqualTo(3);
        machine.apply(new Committed(first, second, replayed(3, put("a", 1))));
        assertThat(store.publishedRevision()).isEqualTo(4);
        assertThat(listener.applied).containsExactly(2L, 3L);
    }

    @Test
    void large_entries_are_committed_in_several_frames() {
        LogEntry large = replayed(1, put("a", 700_000));
        machine.apply(new Committed(large, new LogEntry(2, large.command, null), new LogEntry(3, large.command, null)));
        assertThat(listener.applied).containsExactly(2L, 3L);
        assertThat(store.publishedRevision()).isEqualTo(4);
    }

    @Test
    void small_entries_with_large_effects_are_committed_in_several_frames() {
        byte[] ignoreValue = PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("a"))
                .setIgnoreValue(true)
                .build()
                .toByteArray();
        LogEntry[] entries = new LogEntry[5];
        entries[0] = replayed(1, put("a", 700_000));
        for (int i = 1; i < entries.length; i++) {
            entries[i] = replayed(1 + i, ignoreValue);
        }
        machine.apply(new Committed(entries));
        assertThat(listener.applied).containsExactly(2L, 4L, 5L);
        assertThat(store.publishedRevision()).isEqualTo(6);
    }

    @Test
    void apply_failure_fails_all_uncommitted_writes() {
        LogEntry good = proposed(1, put("a", 1));
        LogEntry bad = proposed(2, new byte[] {0x0a, 100});
        assertThatThrownBy(() -> machine.apply(new Committed(good, bad))).isInstanceOf(IllegalStateException.class);
        loop.run();
        assertThat(outcomes).containsExactly(new Result.Failed(ApiError.STOPPED), new Result.Failed(ApiError.STOPPED));
        assertThat(proposer.pendingWrites()).isZero();
        assertThat(store.publishedRevision()).isEqualTo(1);
    }

    @Test
    void new_entry_below_the_applied_index_stops_the_member_and_fails_its_write() {
        machine.apply(new Committed(replayed(5, put("a", 1))));
        LogEntry stale = proposed(3, put("b", 1));
        assertThatThrownBy(() -> machine.apply(new Committed(stale)))
                .isInstanceOf(IllegalStateException.class)
                .hasMessage("entry 3 is new, but the store has already applied entry 5");
        loop.run();
        assertThat(outcomes).containsExactly(new Result.Failed(ApiError.STOPPED));
        assertThat(proposer.pendingWrites()).isZero();
    }

    private Path saveSnapshot() throws IOException {
        Path snapshot = Files.createDirectory(directory.resolve("snapshot"));
        assertThat(machine.saveSnapshot(snapshot)).isCompleted();
        return snapshot;
    }

    @Test
    void newer_snapshot_replaces_the_store() throws IOException {
        machine.apply(new Committed(replayed(3, put("a", 1)), replayed(4, put("b", 1))));
        Path snapshot = saveSnapshot();
        store.close();
        open(Files.createDirectory(directory.resolve("other")));
        machine.apply(new Committed(replayed(3, put("a", 1))));
        machine.loadSnapshot(snapshot, 5);
        assertThat(store.publishedRevision()).isEqualTo(3);
        assertThat(store.appliedIndex()).isEqualTo(4);
        machine.apply(new Committed(replayed(4, put("b", 1)), replayed(6, put("c", 1))));
        assertThat(store.publishedRevision()).isEqualTo(4);
        assertThat(listener.applied).containsExactly(4L, 3L, 6L);
    }

    @Test
    void installed_snapshot_fails_the_writes_that_it_may_contain() throws IOException {
        machine.apply(new Committed(replayed(4, put("a", 1))));
        Path snapshot = saveSnapshot();
        store.close();
        open(Files.createDirectory(directory.resolve("other")));
        var _ = proposer.propose(put("a", 1), outcomes::add);
        proposer.markSent();
        ByteBuffer unsent = proposer.propose(put("b", 1), outcomes::add);
        machine.loadSnapshot(snapshot, 4);
        loop.run();
        assertThat(outcomes).containsExactly(new Result.Failed(ApiError.TIMEOUT_LEADER_FAILED));
        assertThat(proposer.pendingEntries()).containsExactly(unsent);
    }

    @Test
    void damaged_snapshot_is_rejected_and_the_store_is_kept() throws IOException {
        machine.apply(new Committed(replayed(4, put("a", 1))));
        Path snapshot = saveSnapshot();
        store.close();
        open(Files.createDirectory(directory.resolve("other")));
        machine.apply(new Committed(replayed(3, put("b", 1))));
        try (Stream<Path> files = Files.list(snapshot)) {
            Files.delete(files.filter(file -> file.toString().endsWith(".seg"))
                    .findFirst()
                    .orElseThrow());
        }
        assertThatThrownBy(() -> machine.loadSnapshot(snapshot, 4)).isInstanceOf(IOException.class);
        machine.apply(new Committed(replayed(5, put("c", 1))));
        assertThat(store.publishedRevision()).isEqualTo(3);
    }

    @Test
    void damage_in_a_segment_that_the_index_snapshot_lists_is_found_on_download_and_on_a_later_load()
            throws IOException {
        machine.apply(new Committed(replayed(3, put("a", 1))));
        store.rollSegment();
        machine.apply(new Committed(replayed(4, put("b", 1))));
        while (store.compaction().indexSnapshotStep()) {}
        Path snapshot = saveSnapshot();
        store.close();
        open(Files.createDirectory(directory.resolve("other")));
        String name = Collections.min(FileSystem.real().list(snapshot));
        Path segment = snapshot.resolve(name);
        machine.checkSnapshotFile(name, segment);
        byte[] intact = Files.readAllBytes(segment);
        List<byte[]> variants = new ArrayList<>();
        variants.add(Arrays.copyOf(Arrays.copyOf(intact, SegmentHeader.BYTES), intact.length));
        for (int i = 0; i < intact.length; i++) {
            variants.add(intact.clone());
            variants.getLast()[i] ^= 1;
        }

        for (byte[] damaged : variants) {
            Files.write(segment, damaged);
            assertThatThrownBy(() -> machine.checkSnapshotFile(name, segment)).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> machine.loadSnapshot(snapshot, 4)).isInstanceOf(IOException.class);
        }

        Files.write(segment, intact);
        machine.loadSnapshot(snapshot, 4);
        assertThat(store.publishedRevision()).isEqualTo(3);
    }

    @Test
    void trailing_jraft_entries_do_not_make_a_snapshot_newer_than_the_store() throws IOException {
        machine.apply(new Committed(replayed(4, put("a", 1))));
        Path snapshot = saveSnapshot();
        machine.loadSnapshot(snapshot, 4);
        machine.loadSnapshot(snapshot, 6);
        assertThat(store.publishedRevision()).isEqualTo(2);
    }

    @Test
    void snapshot_excludes_entries_applied_before_it_completes() throws IOException {
        machine.apply(new Committed(replayed(4, put("a", 1))));
        Path snapshot = Files.createDirectory(directory.resolve("late"));
        List<Runnable> deferred = new ArrayList<>();
        maintenance = deferred::add;
        CompletableFuture<Void> saved = machine.saveSnapshot(snapshot);
        machine.apply(new Committed(replayed(5, put("b", 1))));
        store.rollSegment(); // as when a segment is full

        deferred.forEach(Runnable::run);

        assertThat(saved).isCompleted();
        assertThat(Checkpoint.endOf(FileSystem.real(), snapshot).appliedIndex()).isEqualTo(4);
        Checkpoint.check(FileSystem.real(), snapshot);
    }

    @Test
    void stopping_aborts_a_snapshot_that_is_being_copied() throws IOException {
        store.close();
        FileSystem noLinks = new ForwardingFileSystem(FileSystem.real()) {
            @Override
            public void link(Path link, Path existing) throws IOException {
                throw new IOException("Operation not supported");
            }
        };
        open(MvccStore.open(
                SegmentLog.open(new SegmentLog.Options(noLinks, directory.resolve("smb"), 4096, 1, Runnable::run))));
        machine.apply(new Committed(replayed(4, put("a", 1))));
        Queue<Runnable> steps = new ArrayDeque<>();
        maintenance = steps::add;
        CompletableFuture<Void> saved = machine.saveSnapshot(Files.createDirectory(directory.resolve("copy")));
        assertThat(machine.snapshotCopyBytes()).isPositive();

        machine.abortSnapshots();
        steps.remove().run();

        assertThat(saved).isCompletedExceptionally();
        assertThat(steps).isEmpty();
    }

    @Test
    void snapshot_of_another_history_stops_the_member() throws IOException {
        machine.apply(new Committed(replayed(9, put("a", 1))));
        Path snapshot = saveSnapshot();
        store.close();
        open(Files.createDirectory(directory.resolve("other")));
        machine.apply(new Committed(replayed(3, put("b", 1)), replayed(4, put("c", 1))));

        assertThatThrownBy(() -> machine.loadSnapshot(snapshot, 9)).hasMessageContaining("different histories");
        assertThat(store.publishedRevision()).isEqualTo(3);
    }
}
