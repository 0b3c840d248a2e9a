/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.cluster;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.mvcc.StoreWriter;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.state.ProtoParser;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The state of a cluster that is or was a standby, stored as rows of the store. Written by the apply thread; the getters
 * are thread-safe.
 */
public final class StandbyRegistry {

    private static final byte[] ID = {};

    private final StoreWriter store;
    private volatile StandbyState state = StandbyState.getDefaultInstance();
    private volatile @Nullable StagedFile staged;

    /**
     * A file that is being transferred through the log.
     *
     * @param id the index of the entry with its first chunk
     */
    public record StagedFile(long id, long bytes) {}

    public StandbyRegistry(StoreWriter store) {
        this.store = store;
        reload();
    }

    /** Reloads the state after a snapshot has replaced the store. */
    public void reload() {
        byte[] file = store.row(RowTypes.STAGED_FILE, ID);
        staged = file == null
                ? null
                : new StagedFile(
                        ByteBuffer.wrap(file).getLong(), ByteBuffer.wrap(file).getLong(Long.BYTES));
        byte[] row = store.row(RowTypes.STANDBY, ID);
        try {
            state = row == null ? StandbyState.getDefaultInstance() : ProtoParser.parse(StandbyState.parser(), row);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("malformed standby row", e);
        }
    }

    /** Returns the state, which is empty if this cluster has never been a standby. */
    public StandbyState state() {
        return state;
    }

    /** Returns whether this cluster is or was a standby. */
    public boolean exists() {
        return state.hasStatus();
    }

    /** Returns whether this cluster is a standby that has not been promoted. */
    public boolean isReadOnly() {
        return isReadOnly(state.getStatus().getState());
    }

    public static boolean isReadOnly(State state) {
        return state != State.STATE_UNSPECIFIED && state != State.PROMOTED && state != State.DETACHED;
    }

    /** Returns whether this cluster is a standby that has no data yet. */
    public boolean isBootstrapping() {
        return state.getStatus().getState() == State.BOOTSTRAPPING;
    }

    /** Returns whether this cluster is a standby that has lost its source or cannot follow it. */
    public boolean isSourceLost() {
        StandbyStatus status = state.getStatus();
        return isReadOnly(status.getState()) && !status.getError().isEmpty();
    }

    public void set(StandbyState next) {
        store.putRow(RowTypes.STANDBY, ID, next.toByteArray());
        state = next;
    }

    /**
     * Returns the file that is being staged, or null. No Raft snapshot may be taken meanwhile, because the snapshot
     * would not include the file.
     */
    public @Nullable StagedFile staged() {
        return staged;
    }

    public void setStaged(@Nullable StagedFile file) {
        if (file == null) {
            store.removeRow(RowTypes.STAGED_FILE, ID);
        } else {
            ByteBuffer body =
                    ByteBuffer.allocate(2 * Long.BYTES).putLong(file.id).putLong(file.bytes);
            store.putRow(RowTypes.STAGED_FILE, ID, body.array());
        }
        staged = file;
    }
}
