/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.protobuf.ByteString;
import dev.nightjar.formats.snapshot.SourceSnapshot;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.fs.OwnerOnlyFiles;
import dev.nightjar.proto.internal.StagedSnapshot;
import dev.nightjar.proto.internal.StandbyCommand;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.state.auth.AuthSnapshot;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Downloads snapshots of the source, one at a time, into a temporary file. Thread-safe. */
final class Snapshots {

    private static final Logger LOG = LoggerFactory.getLogger(Snapshots.class);

    private final HostCluster cluster;
    private final LongAdder count = new LongAdder();

    @FunctionalInterface
    private interface Reader<T> {
        T read(SourceSnapshot snapshot, MemorySegment file) throws IOException;
    }

    Snapshots(HostCluster cluster) {
        this.cluster = cluster;
    }

    long count() {
        return count.sum();
    }

    /** Returns the users with their passwords, which only a snapshot reveals. */
    AuthSnapshot readAuth(SourceMember member, StandbyLog log, Duration timeout) {
        AuthSnapshot auth = download(member, log, timeout, (snapshot, _) -> snapshot.auth());
        // Password downloads have their own interval, so they count towards the backoff only if they fail or are
        // killed.
        log.update(state -> state.setDownloads(Math.max(0, state.getDownloads() - 1)));
        return auth;
    }

    /**
     * Checks that the source's snapshot is a later state of the standby's data, and brings the standby up to date. The
     * missing revisions are copied if the source still has them; otherwise the snapshot replaces the standby's data. No
     * other changes may be in flight.
     *
     * @return false if the standby has run out of space
     */
    boolean load(SourceMember member, StandbyLog log, Duration timeout) {
        boolean first = log.status().getState() == State.BOOTSTRAPPING;
        if (!first) {
            member.requireSameLog(log.state());
        }
        Consumer<StandbyState.Builder> position = member.position();
        long requestMillis = cluster.millis();
        return download(member, log, timeout, (snapshot, file) -> {
            SourceSnapshot.Content content = snapshot.examine(first ? null : log.store());
            if (content.conflict() != null) {
                throw StandbyException.diverged(content.conflict());
            }
            if (!first && snapshot.compactedRevision() <= log.revision()) {
                return copyRevisions(snapshot, log);
            }
            String shortage = cluster.checkCapacity(content.bytes(), snapshot.stateSize());
            if (shortage != null) {
                throw StandbyException.refused("the source's data does not fit: " + shortage);
            }
            stage(file, log);
            long authRevision = snapshot.auth().revision();
            log.commitWithState(state -> {
                position.accept(state);
                state.setPasswordRevision(authRevision)
                        .getStatusBuilder()
                        .setState(State.FOLLOWING)
                        .setSourceClusterId(member.clusterId());
                var staged = StagedSnapshot.newBuilder()
                        .setState(state)
                        .setTimeMs(requestMillis)
                        .setBytes(file.byteSize());
                return StandbyCommand.newBuilder().setStagedSnapshot(staged);
            });
            LOG.atInfo()
                    .addKeyValue("revision", log.revision())
                    .addKeyValue("keys", log.store().keyCount())
                    .log("loaded a snapshot of the source");
            return true;
        });
    }

    private boolean copyRevisions(SourceSnapshot snapshot, StandbyLog log) throws IOException {
        long before = log.revision();
        ChangeWriter writer = new ChangeWriter(log, () -> {});
        boolean complete = snapshot.readEventsAfter(before, event -> {
            writer.add(event);
            return cluster.checkCapacity() == null;
        });
        if (complete) {
            writer.endRevision();
        }
        writer.finish();
        LOG.atInfo()
                .addKeyValue("revisions", log.revision() - before)
                .addKeyValue("revision", log.revision())
                .log("copied the missing revisions from a snapshot of the source");
        return complete;
    }

    private static void stage(MemorySegment file, StandbyLog log) {
        StandbyLog.Pipeline pipeline = log.new Pipeline(() -> {});
        for (long offset = 0; offset < file.byteSize(); ) {
            MemorySegment chunk = file.asSlice(offset, Math.min(4L * StandbyLog.ENTRY_BYTES, file.byteSize() - offset));
            offset = pipeline.stage(offset, ByteString.copyFrom(chunk.asByteBuffer()));
        }
    }

    /** The whole file is downloaded first, so that the source can close its snapshot early. */
    private synchronized <T> T download(SourceMember member, StandbyLog log, Duration timeout, Reader<T> reader) {
        log.update(state -> state.setDownloads(state.getDownloads() + 1));
        LOG.atInfo().addKeyValue("timeout", timeout).log("downloading a snapshot of the source");
        Path path = cluster.directory().resolve("download");
        try {
            OwnerOnlyFiles.createDirectories(cluster.directory());
            try (FileChannel channel = OwnerOnlyFiles.open(
                            path,
                            StandardOpenOption.CREATE,
                            StandardOpenOption.TRUNCATE_EXISTING,
                            StandardOpenOption.READ,
                            StandardOpenOption.WRITE,
                            StandardOpenOption.DELETE_ON_CLOSE);
                    Arena arena = Arena.ofConfined()) {
                member.download(channel, timeout);
                count.increment();
                MemorySegment file = channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size(), arena);
                return reader.read(new SourceSnapshot(file, cluster.etcdVersion()), file);
            }
        } catch (IOException e) {
            throw StandbyException.refused("cannot read the source's snapshot: " + FileErrors.describe(e));
        }
    }
}
