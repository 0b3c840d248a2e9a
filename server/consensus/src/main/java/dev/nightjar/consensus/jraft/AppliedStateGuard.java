/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.google.protobuf.Message;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.StateMachine.Applied;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.RaftLog;
import java.io.IOException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Stops a member whose applied state is not a prefix of the replicated log. Raft rules this out unless members lost
 * acknowledged entries. JRaft does not know what was applied before a restart and would overwrite such entries, so
 * requests are checked before it sees them. Thread-safe.
 *
 * @param currentTerm the member's durable term
 * @param onConflict stops the member
 */
record AppliedStateGuard(Supplier<Applied> lastApplied, LongSupplier currentTerm, Consumer<Throwable> onConflict) {

    /**
     * Compares the applied state with the member's own log at startup.
     *
     * @param snapshotIndex entries up to here are not compared: they may be stale after an interrupted snapshot install
     */
    static void checkLog(Applied applied, RaftLog log, long snapshotIndex) throws IOException {
        LogRecord entry = applied.index() > snapshotIndex ? log.read(applied.index()) : null;
        if (entry != null && entry.term() != applied.term()) {
            throw conflict(applied, "the log", entry.index(), entry.term());
        }
    }

    /**
     * Returns whether a request may be passed to JRaft. If a current leader's request conflicts with the applied state,
     * stops the member and returns false.
     */
    boolean admit(Message request) {
        // Read before the term, which is then at least the term in which the entry was committed.
        Applied applied = lastApplied.get();
        return switch (request) {
            case AppendEntriesRequest append
            when append.getTerm() >= currentTerm.getAsLong() -> {
                long index = append.getPrevLogIndex();
                boolean matches = matches(applied, index, append.getPrevLogTerm());
                for (int i = 0; matches && i < append.getEntriesCount(); i++) {
                    matches = matches(applied, ++index, append.getEntries(i).getTerm());
                }
                yield matches;
            }
            case InstallSnapshotRequest install
            when install.getTerm() >= currentTerm.getAsLong() -> {
                SnapshotMeta snapshot = install.getMeta();
                yield matches(applied, snapshot.getLastIncludedIndex(), snapshot.getLastIncludedTerm());
            }
            default -> true;
        };
    }

    private boolean matches(Applied applied, long index, long term) {
        if (applied.conflictsWith(index, term)) {
            onConflict.accept(conflict(applied, "the leader", index, term));
            return false;
        }
        return true;
    }

    private static LostStateException conflict(Applied applied, String source, long index, long term) {
        return new LostStateException("entry " + applied.index() + " was applied in term " + applied.term() + ", but "
                + source + " has entry " + index + " in term " + term + ": they have different histories");
    }
}
