/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.common.ThreadTracker;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.log.StateFile;
import dev.nightjar.server.node.datadir.PeerHello.Run;
import dev.nightjar.server.node.datadir.PeerHello.TermStart;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The {@code peers} file: this member's recent runs, the last recorded run of each peer, and the starts of recent
 * terms. {@link IdentityCheck} compares these with a peer's. Thread-safe; only {@link #open} and {@link #close} block.
 *
 * <p>A failed write is logged and does not stop the member, which must be able to start and connect with a full disk.
 */
public final class PeerLedger implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerLedger.class);

    public static final String NAME = "peers";

    /** These limits keep the ledger within a state file, and the hello within a request header. */
    private static final int MAX_RUNS = 128;

    private static final int MAX_PEERS = 64;
    private static final int MAX_TERMS = 32;

    private final StateFile file;
    private final ThreadTracker threads = new ThreadTracker();
    private final long incarnation;
    private final Object writeLock = new Object();

    /** Written under {@link #writeLock}. */
    private volatile boolean closed;

    // The remaining fields are guarded by this.
    private final List<Long> runIds = new ArrayList<>();
    private final Map<Long, Run> peers = new HashMap<>();
    private final List<TermStart> terms = new ArrayList<>();
    private long runNumber;
    private boolean joined;
    private boolean restored;

    private PeerLedger(FileSystem files, Path directory, long incarnation) {
        this.file = new StateFile(files, directory.resolve(NAME), true);
        this.incarnation = incarnation;
    }

    /** Creates the ledger of a member that is restored from a snapshot. */
    public static void createRestored(FileSystem files, Path directory) throws IOException {
        PeerLedger ledger = new PeerLedger(files, directory, 0);
        ledger.restored = true;
        ledger.file.write(ledger.encode());
    }

    /**
     * Reads the ledger and records a new run.
     *
     * @param hasEntries whether the log has entries; if there is no ledger, the member then joined under an older
     *     version
     */
    public static PeerLedger open(FileSystem files, Path directory, long incarnation, boolean hasEntries)
            throws IOException {
        PeerLedger ledger = new PeerLedger(files, directory, incarnation);
        byte[] content = ledger.file.read();
        if (content != null) {
            ledger.decode(ByteBuffer.wrap(content));
        } else if (hasEntries) {
            var _ = ledger.join();
        }
        ledger.beginRun();
        if (!ledger.save()) {
            ledger.discardRun();
        }
        return ledger;
    }

    private synchronized void beginRun() {
        runNumber++;
        runIds.add(ThreadLocalRandom.current().nextLong());
        if (runIds.size() > MAX_RUNS) {
            runIds.removeFirst();
        }
    }

    public synchronized void discardRun() {
        if (!runIds.isEmpty()) {
            runNumber--;
            runIds.removeLast();
        }
    }

    public synchronized Run currentRun() {
        return runIds.isEmpty() ? new Run(incarnation, 0, 0) : new Run(incarnation, runNumber, runIds.getLast());
    }

    /**
     * Returns whether a run of this incarnation is the current one or an ancestor of it; true if it is too old to
     * check.
     */
    public synchronized boolean includes(Run run) {
        long age = runNumber - run.number();
        return age >= runIds.size() || (age >= 0 && runIds.get(runIds.size() - 1 - (int) age) == run.id());
    }

    /** Returns whether the data directory was created by a snapshot restore. */
    public synchronized boolean isRestored() {
        return restored;
    }

    /** Returns a copy of the recorded peers and terms. */
    public synchronized PeerHello view(boolean hasLeader) {
        return new PeerHello(joined, hasLeader, new HashMap<>(peers), List.copyOf(terms));
    }

    /** Records a peer's run in memory. Returns whether that changed anything. */
    public synchronized boolean put(long member, Run run) {
        if (peers.size() >= MAX_PEERS && !peers.containsKey(member)) {
            return false;
        }
        Run previous = peers.put(member, run);
        return previous == null || previous.id() != run.id() || previous.incarnation() != run.incarnation();
    }

    public synchronized void forget(Set<Long> removedMembers) {
        peers.keySet().removeIf(removedMembers::contains);
    }

    /** Records in memory that this member has had a leader. Returns false if that was already recorded. */
    public synchronized boolean join() {
        boolean first = !joined;
        joined = true;
        return first;
    }

    /** Records the start of a term and saves it in the background, unless it is only being replayed. */
    public synchronized void termStarted(TermStart start) {
        if (terms.isEmpty() || terms.getLast().term() < start.term()) {
            terms.add(start);
            if (terms.size() > MAX_TERMS) {
                terms.removeFirst();
            }
            var _ = saveAsync();
        }
    }

    /** Completes when the current state has been written, or the write has failed. */
    public CompletableFuture<Void> saveAsync() {
        if (closed) {
            return CompletableFuture.completedFuture(null);
        }
        return CompletableFuture.runAsync(this::save, task -> threads.start("nightjar-peer-ledger", task));
    }

    private boolean save() {
        synchronized (writeLock) {
            try {
                if (!closed) {
                    file.write(encode());
                }
                return !closed;
            } catch (IOException e) {
                LOG.atWarn()
                        .addKeyValue("path", file.describe())
                        .addKeyValue("error", e.toString())
                        .log("failed to save peer identities");
                return false;
            }
        }
    }

    private synchronized byte[] encode() {
        ByteBuffer view = view(false).encode();
        ByteBuffer bytes = ByteBuffer.allocate(view.remaining() + 1 + Long.BYTES * (1 + runIds.size()))
                .put(view)
                .put((byte) (restored ? 1 : 0))
                .putLong(runNumber);
        runIds.forEach(bytes::putLong);
        return bytes.array();
    }

    private synchronized void decode(ByteBuffer bytes) {
        PeerHello view = PeerHello.decode(bytes);
        joined = view.joined();
        terms.addAll(view.terms());
        peers.putAll(view.runs());
        restored = bytes.get() != 0;
        runNumber = bytes.getLong();
        while (bytes.hasRemaining()) {
            runIds.add(bytes.getLong());
        }
    }

    /** Waits for the writes that have been requested; later ones are dropped. */
    @Override
    public void close() {
        threads.join();
        synchronized (writeLock) {
            closed = true;
        }
        threads.join();
    }
}
