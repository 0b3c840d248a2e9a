/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.core.apply.CommandCodec;
import dev.nightjar.core.apply.CommandCodec.EntryOrigin;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.MemberChange;
import dev.nightjar.core.auth.Caller;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the data of a member those of a cluster of one, before it starts: for when the others are lost. Both lists of
 * members change, that of the log's voters and the registry; the log tells the latter. Stateless.
 */
public final class ForcedMember {
    private static final Logger LOG = LoggerFactory.getLogger(ForcedMember.class);

    private ForcedMember() {}

    /**
     * Does so; once more makes no difference.
     *
     * @param root the data directory of a member
     * @param logDirectory {@code --wal-dir}, or null for the default
     */
    public static void make(Path root, @Nullable Path logDirectory) throws UnusableFilesException {
        try (DataDirectory directory = DataDirectory.open(root, logDirectory, Identity.read(root))) {
            if (!Ownership.hasLog(directory.wal())) {
                return; // nobody has taken it in yet, or the start will tell what is wrong
            }
            Identity identity = directory.identity();
            MemberId self = identity.memberId();
            LOG.atInfo()
                    .addKeyValue("cluster-id", Long.toHexString(identity.clusterId()))
                    .addKeyValue("local-member-id", self.toString())
                    .log("forcing restart member");
            RaftFiles.forceNewCluster(
                    ConsensusConfig.of(self, List.of(self), directory.wal(), directory.snapshots(), System::nanoTime),
                    List.of(keepOnly(self)));
        } catch (IOException e) {
            throw new UnusableFilesException("cannot open the log: " + e.getMessage(), e);
        }
    }

    private static ByteBuffer keepOnly(MemberId self) {
        Member member = Member.newBuilder().setID(self.value()).build();
        byte[] change = new MemberChange(MemberChange.Kind.KEEP_ONLY, member, 0).encode();
        ByteBuffer entry =
                ByteBuffer.allocate(CommandCodec.ENTRY_HEADER_BYTES + CommandCodec.bytes(Caller.ANONYMOUS, change));
        CommandCodec.putEntryHeader(entry, EntryOrigin.NONE, 1);
        CommandCodec.putCommand(entry, CommandType.MEMBER_CHANGE, Caller.ANONYMOUS, change);
        return entry.flip();
    }
}
