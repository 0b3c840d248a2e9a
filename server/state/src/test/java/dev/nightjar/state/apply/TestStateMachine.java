/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.MessageLite;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.read.ResponseBudget;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import dev.nightjar.state.apply.Applier.ApplyObserver;
import dev.nightjar.state.apply.CommandCodec.EntryOrigin;
import dev.nightjar.state.apply.LeaseCommand.LeaseRenewals;
import dev.nightjar.state.auth.Caller;
import dev.nightjar.state.auth.LoginListener;
import dev.nightjar.state.cluster.AlarmRegistry;
import dev.nightjar.state.cluster.MemberRegistry;
import dev.nightjar.state.cluster.StandbyRegistry.StagedFile;
import dev.nightjar.state.lease.LeaseTable;
import dev.nightjar.state.lease.Lessor;
import dev.nightjar.watch.WatchObserver;
import dev.nightjar.watch.WatchableStore;
import dev.nightjar.watch.model.WatchLimits;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A state machine over a store in a directory, driven one command or batch at a time. */
public final class TestStateMachine implements AutoCloseable {
    public final MvccStore store;
    public final MemberRegistry members;
    public final AlarmRegistry alarms;
    public final Lessor lessor;
    public final Registries registries;
    final WatchableStore watches;
    private final FileSystem files;
    private final Applier applier;
    final ResponseBudget budget;
    private long index;

    public TestStateMachine(Path directory) throws IOException {
        this(directory, KvApplier.MAX_ENTRY_GROWTH_BYTES);
    }

    TestStateMachine(Path directory, long growthLimit) throws IOException {
        this(directory, growthLimit, new ResponseBudget(1 << 20));
    }

    TestStateMachine(Path directory, long growthLimit, ResponseBudget budget) throws IOException {
        this(FileSystem.real(), directory, SegmentLog.SEGMENT_BYTES, growthLimit, budget, new NoStaging());
    }

    public TestStateMachine(Path directory, StagingArea staging) throws IOException {
        this(
                FileSystem.real(),
                directory,
                SegmentLog.SEGMENT_BYTES,
                KvApplier.MAX_ENTRY_GROWTH_BYTES,
                new ResponseBudget(1 << 20),
                staging);
    }

    /** Uses small segments on the given file system. */
    TestStateMachine(FileSystem files, Path directory) throws IOException {
        this(files, directory, 4096, KvApplier.MAX_ENTRY_GROWTH_BYTES, new ResponseBudget(1 << 20), new NoStaging());
    }

    private TestStateMachine(
            FileSystem files,
            Path directory,
            long segmentBytes,
            long growthLimit,
            ResponseBudget budget,
            StagingArea staging)
            throws IOException {
        this.files = files;
        this.budget = budget;
        LeaseTable leases = new LeaseTable();
        this.store = MvccStore.open(
                SegmentLog.open(new SegmentLog.Options(files, directory, segmentBytes, 1, Runnable::run)), leases);
        this.index = store.appliedIndex();
        this.registries = new Registries(store, leases, LoginListener.NONE);
        this.members = registries.members();
        this.alarms = registries.alarms();
        this.lessor = registries.lessor();
        this.watches = new WatchableStore(store.changes(), WatchLimits.DEFAULT, WatchObserver.NONE);
        this.applier = new Applier(store, watches, registries, budget, ApplyObserver.NONE, staging, growthLimit);
    }

    /** Applies one command as its own entry and commits. */
    public Result apply(CommandType type, MessageLite request) {
        Result result = applyWithoutCommit(type, request);
        commit();
        return result;
    }

    public Result apply(CommandType type, LeaseCommand command) {
        Result result = applyWithoutCommit(type, command);
        commit();
        return result;
    }

    public Result apply(LeaseRenewals renewals) {
        Result result = applyWithoutCommit(CommandType.LEASE_RENEW, renewals.encode());
        commit();
        return result;
    }

    /** Applies commands as one entry and commits. */
    List<Result> applyTogether(CommandType type, MessageLite... requests) {
        int bytes = CommandCodec.ENTRY_HEADER_BYTES;
        for (MessageLite request : requests) {
            bytes += CommandCodec.COMMAND_HEADER_BYTES + request.getSerializedSize();
        }
        ByteBuffer entry = ByteBuffer.allocate(bytes);
        CommandCodec.writeEntryHeader(entry, EntryOrigin.NONE, requests.length);
        for (MessageLite request : requests) {
            CommandCodec.writeCommand(entry, type, Caller.ANONYMOUS, request.toByteArray());
        }
        List<Result> results = new ArrayList<>();
        applier.apply(index + 1, entry.flip(), results::add);
        index++;
        commit();
        return results;
    }

    /** Applies one command without building a response, as replay does, and commits. */
    void replay(CommandType type, MessageLite request) {
        applier.apply(index + 1, entry(type, request.toByteArray()));
        index++;
        commit();
    }

    Result applyWithoutCommit(CommandType type, LeaseCommand command) {
        return applyWithoutCommit(type, command.encode());
    }

    Result applyWithoutCommit(CommandType type, MessageLite request) {
        return applyWithoutCommit(type, request.toByteArray());
    }

    Result applyWithoutCommit(CommandType type, byte[] body) {
        return applyWithoutCommit(entry(type, body));
    }

    public Result applyWithoutCommit(ByteBuffer entry) {
        List<Result> results = new ArrayList<>();
        applier.apply(index + 1, entry, results::add);
        index++;
        return results.getFirst();
    }

    /** Applies an entry with a time, in a given format. */
    void applyTimed(int format, long millis, CommandType type, byte[] body) {
        applier.apply(++index, CommandCodec.withTime(entry(type, body), millis).put(0, (byte) format));
    }

    public static ByteBuffer entry(CommandType type, byte[] body) {
        ByteBuffer entry =
                ByteBuffer.allocate(CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.COMMAND_HEADER_BYTES + body.length);
        CommandCodec.writeEntryHeader(entry, EntryOrigin.NONE, 1);
        CommandCodec.writeCommand(entry, type, Caller.ANONYMOUS, body);
        return entry.flip();
    }

    /** Returns the index of the last applied entry. */
    public long index() {
        return index;
    }

    /** Saves a snapshot in a new directory. */
    public Path save(Path snapshot) throws IOException {
        files.createDirectories(snapshot);
        store.rollSegment();
        store.checkpoint(snapshot);
        return snapshot;
    }

    public void install(Path snapshot) throws IOException {
        applier.install(snapshot);
        applier.wakeWatches();
        index = store.appliedIndex();
    }

    public void commit() {
        applier.commit(index, 1);
        applier.wakeWatches();
    }

    @Override
    public void close() throws IOException {
        store.close();
    }

    /** For the tests that do not make a standby. */
    private static final class NoStaging implements StagingArea {
        @Override
        public void append(StagedFile file, ByteBuffer data) {
            throw new UnsupportedOperationException();
        }

        @Override
        public MemorySegment map(StagedFile file, Arena arena) {
            throw new UnsupportedOperationException();
        }

        @Override
        public Path restore(StagedFile file, StoreWriter current, Entry command) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void retainOnly(@Nullable StagedFile file) {}
    }
}
