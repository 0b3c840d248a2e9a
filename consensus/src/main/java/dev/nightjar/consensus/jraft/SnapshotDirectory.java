/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.option.SnapshotCopierOptions;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotStorage;
import com.alipay.sofa.jraft.util.Utils;
import dev.nightjar.common.fs.OwnerOnlyFiles;
import dev.nightjar.consensus.ConsensusException;
import dev.nightjar.consensus.Proposal.ProposalFailure;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.Transport;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The engine's directory of snapshots, with a {@link SnapshotFetch} for those of others and two of its habits mended.
 * Any thread; the engine saves, fetches or loads one snapshot at a time.
 *
 * <ul>
 *   <li>It would end the member for a snapshot that it cannot begin, as on a full disk. Whoever asks is told instead.
 *   <li>It would keep each fetched snapshot until the member's next start, as it never closes what it has loaded.
 * </ul>
 */
final class SnapshotDirectory extends LocalSnapshotStorage {
    /** JRaft's name for the unfinished snapshot, which it deletes at start. */
    private static final String TEMPORARY = "temp";

    private final String path;
    private final RaftOptions raftOptions;
    private final Transport transport;
    private final LongSupplier nanoClock;
    private final IncomingFiles incoming;
    private final StateMachine stateMachine;

    /** The fetched snapshot that the state machine has loaded, or is about to. */
    private final AtomicReference<@Nullable SnapshotReader> fetched = new AtomicReference<>();

    SnapshotDirectory(MemberOptions options, StateMachine stateMachine) {
        super(options.getSnapshotUri(), null, options.getRaftOptions());
        this.stateMachine = stateMachine;
        path = options.getSnapshotUri();
        raftOptions = options.getRaftOptions();
        transport = options.transport();
        nanoClock = options.nanoClock();
        incoming = new IncomingFiles(Path.of(path), options.getRaftOptions().isSync());
    }

    /** Begins a snapshot of this member's own: so it follows the log, and needs no files of the leader's any more. */
    @Override
    public SnapshotWriter create() {
        incoming.clear();
        try {
            return begin();
        } catch (IOException e) {
            throw new ConsensusException(ProposalFailure.STOPPED, "no snapshot: " + e.getMessage());
        }
    }

    /** JRaft would log a warning for every new member. */
    @Override
    public @Nullable SnapshotReader open() {
        return getLastSnapshotIndex() == 0 ? null : super.open();
    }

    private SnapshotWriter begin() throws IOException {
        Utils.closeQuietly(fetched.getAndSet(null));
        try {
            return OwnerOnlySnapshotWriter.begin(Path.of(path, TEMPORARY), this, raftOptions);
        } catch (IOException | UncheckedIOException e) {
            throw new IOException("cannot write to " + path + ": " + e.getMessage(), e);
        }
    }

    @Override
    public @Nullable SnapshotCopier startToCopyFrom(String uri, SnapshotCopierOptions options) {
        try {
            SnapshotFetch fetch = new SnapshotFetch(new RemoteSnapshot(transport, uri, nanoClock), incoming, this);
            fetch.start();
            return fetch;
        } catch (IllegalArgumentException e) {
            return null; // the engine tells the log and the sender that this address is of no use
        }
    }

    /** Makes durable files the newest snapshot, by links under the given names, unless they are damaged. */
    void add(SnapshotMeta meta, Map<String, Path> files) throws IOException {
        try (SnapshotWriter writer = begin()) {
            writer.setError(RaftError.ECANCELED, "not complete"); // which makes it go away when it is closed
            for (Map.Entry<String, Path> file : files.entrySet()) {
                Path link = Path.of(writer.getPath(), file.getKey());
                OwnerOnlyFiles.createDirectories(Objects.requireNonNull(link.getParent()));
                Files.createLink(link, file.getValue());
            }
            check(Path.of(writer.getPath()));
            Snapshots.register(writer, meta);
            writer.reset();
        }
        if (getLastSnapshotIndex() != meta.getLastIncludedIndex()) { // the engine does not throw for all that fails
            throw new IOException("cannot write to " + path);
        }
    }

    private void check(Path snapshot) throws IOException {
        try {
            stateMachine.checkSnapshot(snapshot);
        } catch (IOException | RuntimeException e) {
            incoming.clear();
            throw new IOException("it is damaged, on the leader's disk or on this one: " + e.getMessage(), e);
        }
    }

    /** Opens what was added last, until the next snapshot begins. */
    @Nullable
    SnapshotReader openFetched() {
        SnapshotReader reader = open();
        fetched.set(reader);
        return reader;
    }
}
