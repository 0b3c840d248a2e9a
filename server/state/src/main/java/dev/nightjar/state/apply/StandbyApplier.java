/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.stamp.Author;
import dev.nightjar.mvcc.stamp.Stamp;
import dev.nightjar.proto.internal.Chunk;
import dev.nightjar.proto.internal.ForcedPromotion;
import dev.nightjar.proto.internal.LeaseUpdate;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.internal.Users;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.ProtoParser;
import dev.nightjar.state.auth.AuthSnapshot;
import dev.nightjar.state.cluster.StandbyRegistry;
import dev.nightjar.state.cluster.StandbyRegistry.StagedFile;
import dev.nightjar.state.lease.Lease;
import dev.nightjar.state.lease.Lessor;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Applies the commands of a standby. Confined to the apply thread.
 *
 * <p>Each command identifies the state that it builds on, and fails if the actual state differs. A leader can therefore
 * have several commands in flight. A snapshot, or a revision that is too large for an entry, is first staged in a file
 * on every member and then takes effect as a whole.
 */
final class StandbyApplier {

    /** The error of a command that does not fit the state. No client sees it. */
    private static final ApiError WRONG_STATE = ApiError.STANDBY;

    private final StoreWriter store;
    private final Registries registries;
    private final StandbyRegistry standby;
    private final Lessor lessor;
    private final KvApplier kv;
    private final StagingArea staging;
    private final Target target;

    /** Whether the staging area may have files that are no longer needed, as it may after a restart. */
    private boolean hasGarbage = true;

    /** The operations on the store that watchers must be told about. */
    interface Target {

        /** Returns null, or why the revision cannot be compacted. */
        @Nullable
        ApiError compact(long revision);

        void install(Path checkpoint) throws IOException;
    }

    StandbyApplier(StoreWriter store, Registries registries, KvApplier kv, StagingArea staging, Target target) {
        this.store = store;
        this.registries = registries;
        this.standby = registries.standby();
        this.lessor = registries.lessor();
        this.kv = kv;
        this.staging = staging;
        this.target = target;
    }

    /**
     * Returns null, or why the command has failed. The error is {@link ApiError#KEY_NOT_FOUND} if an event does not
     * follow from the current version of its key.
     *
     * @throws UncheckedIOException if the staging area has failed
     */
    @Nullable
    ApiError apply(long index, long term, long millis, StandbyCommand command) {
        try {
            return switch (command.getKindCase()) {
                case BEGIN -> begin(command.getBegin());
                case STATE -> setState(command.getState());
                case FORCE -> force(command.getForce());
                case UNSTAGE -> unstage();
                case KIND_NOT_SET -> throw new IllegalStateException("unknown standby command in the log");
                default -> isCopying() ? copy(index, term, millis, command) : WRONG_STATE;
            };
        } catch (IOException e) {
            throw new UncheckedIOException("cannot apply a staged file of the standby", e);
        }
    }

    private State state() {
        return standby.state().getStatus().getState();
    }

    private boolean isCopying() {
        return standby.isReadOnly() && state() != State.HALTED;
    }

    private @Nullable ApiError copy(long index, long term, long millis, StandbyCommand command) throws IOException {
        return switch (command.getKindCase()) {
            case CHANGES -> copyRevisions(command.getChanges().getEventsList(), millis);
            case COMPACT -> target.compact(command.getCompact());
            case LEASES -> changeRows(millis, () -> updateLeases(command.getLeases()));
            case USERS -> changeRows(millis, () -> replaceUsers(command.getUsers()));
            case STAGE -> stage(index, command.getStage());
            case STAGED_REVISION -> copyStagedRevision(command.getStagedRevision(), millis);
            default -> install(new StagingArea.Entry(index, term, command.getStagedSnapshot()));
        };
    }

    private @Nullable ApiError begin(String source) {
        if (standby.exists()) {
            return null;
        }
        if (store.currentRevision() > 1
                || registries.auth().view().revision() > 1
                || !lessor.all().isEmpty()) {
            return WRONG_STATE;
        }
        var status = StandbyStatus.newBuilder().setState(State.BOOTSTRAPPING).setSource(source);
        standby.set(StandbyState.newBuilder().setStatus(status).build());
        return null;
    }

    /** The leader may have missed the outcome of its previous command, so the decisive transitions are checked here. */
    private @Nullable ApiError setState(StandbyState next) {
        State from = state();
        State to = next.getStatus().getState();
        boolean allowed = switch (from) {
            case BOOTSTRAPPING, HALTED, DETACHED -> to == from;
            case FOLLOWING -> to == from || to == State.HALTED || to == State.PROMOTING;
            case PROMOTING -> StandbyRegistry.isReadOnly(to) || completesPromotion(next);
            case PROMOTED -> !StandbyRegistry.isReadOnly(to);
            case STATE_UNSPECIFIED, UNRECOGNIZED -> false;
        };
        if (!allowed) {
            return WRONG_STATE;
        }
        standby.set(next);
        return standby.isReadOnly() ? null : unstage();
    }

    private boolean completesPromotion(StandbyState next) {
        return next.getLastFence() == standby.state().getLastFence()
                && next.getStatus().getPromotedRevision() == store.currentRevision();
    }

    private @Nullable ApiError force(ForcedPromotion promotion) {
        if (!standby.isReadOnly() || standby.isBootstrapping() || promotion.getRevision() <= store.currentRevision()) {
            return WRONG_STATE;
        }
        standby.set(promotion.getState());
        store.raise(promotion.getRevision());
        var _ = target.compact(promotion.getRevision());
        return unstage();
    }

    private @Nullable ApiError copyRevisions(List<Event> events, long millis) {
        ApiError error = null;
        for (int start = 0, end = 0; start < events.size() && error == null; start = end) {
            long revision = events.get(start).getKv().getModRevision();
            while (end < events.size() && events.get(end).getKv().getModRevision() == revision) {
                end++;
            }
            error = copyRevision(events.subList(start, end), millis);
        }
        return error;
    }

    private @Nullable ApiError copyRevision(Iterable<Event> events, long arrivalMillis) {
        ApiError error = kv.checkCopy(events);
        if (error != null) {
            return error;
        }
        Event first = events.iterator().next();
        Stamp stamp = first.getTimeMs() == 0
                ? new Stamp(arrivalMillis, Author.ETCD)
                : new Stamp(Math.clamp(first.getTimeMs(), 1, Stamp.MAX_MILLIS), Author.fromMessage(first.getAuthor()));
        for (Event event : events) {
            long lease = event.getKv().getLease();
            if (lease != 0 && lessor.find(lease) == null) {
                var _ = changeRows(stamp.millis(), () -> lessor.holdWithUnknownTtl(lease));
            }
        }
        kv.copy(events, stamp);
        return null;
    }

    /** Applies a change to rows that are included in backups. Always returns null, because the change cannot fail. */
    private @Nullable ApiError changeRows(long millis, Runnable change) {
        store.setRowTime(millis);
        change.run();
        store.clearRowTime();
        return null;
    }

    private void updateLeases(LeaseUpdate update) {
        for (int i = 0; i < update.getIdsCount(); i++) {
            lessor.hold(update.getIds(i), update.getTtls(i));
        }
        for (long id : update.getRemovedList()) {
            Lease lease = lessor.find(id);
            if (lease != null && lease.keys().isEmpty()) {
                lessor.remove(lease);
            }
        }
    }

    private void replaceUsers(Users users) {
        registries
                .auth()
                .replace(new AuthSnapshot(
                        users.getEnabled(), users.getRevision(), users.getUsersList(), users.getRolesList()));
    }

    private @Nullable ApiError stage(long index, Chunk chunk) throws IOException {
        StagedFile file = chunk.getOffset() == 0 ? new StagedFile(index, 0) : standby.staged();
        if (file == null || file.bytes() != chunk.getOffset()) {
            return WRONG_STATE;
        }
        hasGarbage |= chunk.getOffset() == 0 && standby.staged() != null;
        staging.append(file, chunk.getData().asReadOnlyByteBuffer());
        standby.setStaged(
                new StagedFile(file.id(), file.bytes() + chunk.getData().size()));
        return null;
    }

    private @Nullable ApiError unstage() {
        hasGarbage |= standby.staged() != null;
        standby.setStaged(null);
        return null;
    }

    /**
     * Removes and returns the staged file, or returns null if it is missing or incomplete because a chunk has failed.
     */
    private @Nullable StagedFile takeStaged(long expectedBytes) {
        StagedFile file = standby.staged();
        var _ = unstage();
        return file != null && file.bytes() == expectedBytes ? file : null;
    }

    private @Nullable ApiError copyStagedRevision(long bytes, long millis) throws IOException {
        StagedFile file = takeStaged(bytes);
        if (file == null) {
            return WRONG_STATE;
        }
        try (Arena arena = Arena.ofConfined()) {
            ByteBuffer content = staging.map(file, arena).asByteBuffer();
            return copyRevision(() -> readEvents(content.duplicate()), millis);
        }
    }

    /** Reads one event at a time, because all of them may not fit on the heap. */
    private static Iterator<Event> readEvents(ByteBuffer content) {
        return new Iterator<>() {
            @Override
            public boolean hasNext() {
                return content.hasRemaining();
            }

            @Override
            public Event next() {
                byte[] event = new byte[content.getInt()];
                content.get(event);
                try {
                    return ProtoParser.parseAliased(Event.parser(), event);
                } catch (InvalidProtocolBufferException e) {
                    throw new IllegalStateException("the staged file of the standby is corrupt", e);
                }
            }
        };
    }

    private @Nullable ApiError install(StagingArea.Entry entry) throws IOException {
        // The staged file's row stays in the old store, because the entry is replayed after a crash before the switch
        // to the new store.
        StagedFile file = standby.staged();
        if (file == null || file.bytes() != entry.snapshot().getBytes()) {
            return WRONG_STATE;
        }
        target.install(staging.restore(file, store, entry));
        return null;
    }

    /**
     * Call after a snapshot was installed. A snapshot never includes a staged file, so any such file is now garbage.
     */
    void onInstalled() {
        hasGarbage = true;
    }

    /** Deletes the files that no replay of the log needs. Call between batches. */
    void deleteGarbage() {
        if (hasGarbage && standby.exists()) {
            hasGarbage = false;
            try {
                var _ = store.sync();
                staging.retainOnly(standby.staged());
            } catch (IOException e) {
                throw new UncheckedIOException("cannot delete the staged files of the standby", e);
            }
        }
    }
}
