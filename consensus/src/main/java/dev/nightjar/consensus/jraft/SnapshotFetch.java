/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One attempt to get the leader's snapshot, on a thread of its own; the engine waits for it, or cancels it, from
 * others. If it fails the leader offers a snapshot again, and the next attempt goes on with
 * {@link IncomingFiles what is there}.
 *
 * <p>The engine's own copier begins anew each time, overlooks a sync that fails, and ends the member if the leader
 * cannot read a file.
 */
final class SnapshotFetch extends SnapshotCopier {
    private static final Logger LOG = LoggerFactory.getLogger(SnapshotFetch.class);

    /** Before the leader hears of a failure, as its next offer comes at once. */
    private static final Duration SHORT_REST = Duration.ofSeconds(1);

    /** The same for what lasts, such as a full disk or a damaged file. Another leader ends it. */
    private static final Duration LONG_REST = Duration.ofSeconds(10);

    private final RemoteSnapshot offered;
    private final IncomingFiles incoming;
    private final SnapshotDirectory snapshots;
    private final CountDownLatch canceled = new CountDownLatch(1);
    private final Thread thread =
            Thread.ofPlatform().daemon().name("nightjar-snapshot-fetch").unstarted(this::run);

    SnapshotFetch(RemoteSnapshot offered, IncomingFiles incoming, SnapshotDirectory snapshots) {
        this.offered = offered;
        this.incoming = incoming;
        this.snapshots = snapshots;
    }

    @Override
    public void start() {
        setError(RaftError.EBUSY, "the snapshot has not arrived"); // for EIO the engine would end the member
        thread.start();
    }

    private void run() {
        try {
            fetch();
            reset();
        } catch (CancellationException e) {
            LOG.atInfo()
                    .addKeyValue("remote-peer-id", offered.leader().toString())
                    .log("stopped receiving database snapshot");
        } catch (RemoteSnapshot.UnavailableException e) {
            failed(e.getMessage(), SHORT_REST);
        } catch (IOException | RuntimeException e) {
            failed(e.toString(), LONG_REST);
        }
    }

    private void fetch() throws IOException {
        LocalSnapshotMetaTable table = offered.readMetadata();
        List<IncomingFiles.RemoteFile> files = offered.files(table);
        long missingBytes = incoming.prepare(files);
        LOG.atInfo()
                .addKeyValue("remote-peer-id", offered.leader().toString())
                .addKeyValue("incoming-snapshot-index", table.getMeta().getLastIncludedIndex())
                .addKeyValue(
                        "bytes",
                        files.stream()
                                .mapToLong(IncomingFiles.RemoteFile::bytes)
                                .sum())
                .addKeyValue("missing-bytes", missingBytes)
                .log("receiving database snapshot");
        Map<String, Path> arrived = new HashMap<>();
        for (IncomingFiles.RemoteFile file : files) {
            arrived.put(file.name(), incoming.download(file, offered));
        }
        snapshots.add(table.getMeta(), arrived);
    }

    private void failed(@Nullable String error, Duration rest) {
        LOG.atWarn()
                .addKeyValue("remote-peer-id", offered.leader().toString())
                .addKeyValue("error", error)
                .log("failed to receive database snapshot");
        try {
            var _ = canceled.await(rest.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void cancel() {
        canceled.countDown();
        offered.cancel();
    }

    @Override
    public void join() throws InterruptedException {
        thread.join();
    }

    /** Asked once, after {@link #join}. */
    @Override
    public @Nullable SnapshotReader getReader() {
        return isOk() ? snapshots.openFetched() : null;
    }

    @Override
    public void close() {
        // The engine has waited for the thread, which leaves nothing open.
    }
}
