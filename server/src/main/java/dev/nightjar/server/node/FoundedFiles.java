/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.core.apply.Registries;
import dev.nightjar.core.auth.LoginObserver;
import dev.nightjar.core.backup.RestoredState;
import dev.nightjar.core.backup.StoreRestore;
import dev.nightjar.core.lease.LeaseTable;
import dev.nightjar.core.mvcc.MvccStore;
import dev.nightjar.core.storage.FileSystem;
import dev.nightjar.core.storage.SegmentLog;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Store, log and snapshot of a member whose cluster has something from the beginning: its members, and perhaps what a
 * backup holds. All first members get the same, and none has to ask the others for it. One thread.
 *
 * @param root the data directory
 * @param wal the directory of the log
 * @param self who the member is
 * @param members of the new cluster, the member among them
 */
record FoundedFiles(Path root, Path wal, MemberId self, List<Member> members) {

    /**
     * Writes them.
     *
     * @param backup null for none
     * @param raiseBy see {@link StoreRestore#writeHistory}
     */
    RestoredMember.Restored write(@Nullable StoreRestore backup, long raiseBy) throws IOException {
        try (ExecutorService syncs = Executors.newSingleThreadExecutor(
                Thread.ofPlatform().daemon().name("nightjar-restore").factory())) {
            SegmentLog.Options options = new SegmentLog.Options(
                    FileSystem.real(),
                    root.resolve(DataDirectory.STORE),
                    SegmentLog.SEGMENT_BYTES,
                    ThreadLocalRandom.current().nextLong(),
                    syncs);
            if (backup != null) {
                backup.writeHistory(SegmentLog.open(options), raiseBy);
            }
            LeaseTable leases = new LeaseTable();
            try (MvccStore store = MvccStore.open(SegmentLog.open(options), syncs, leases)) {
                RestoredState state = new RestoredState(
                        store,
                        new Registries(store, leases, LoginObserver.NONE),
                        RaftFiles.BOOTSTRAP_INDEX,
                        RaftFiles.BOOTSTRAP_TERM);
                if (backup != null) {
                    backup.writeRest(state);
                }
                members.forEach(state::member);
                state.commit();
                store.cut();
                RaftFiles.bootstrap(consensus(), store::checkpoint);
                return new RestoredMember.Restored(store.publishedRevision(), store.keyCount());
            }
        }
    }

    private ConsensusConfig consensus() {
        return ConsensusConfig.of(
                self,
                members.stream().map(member -> new MemberId(member.getID())).toList(),
                wal,
                root.resolve(DataDirectory.SNAP),
                System::nanoTime);
    }
}
