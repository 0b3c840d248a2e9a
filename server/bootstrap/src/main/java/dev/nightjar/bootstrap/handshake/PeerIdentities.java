/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.handshake;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.consensus.log.StateFile;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.hash.HistoryDigest;
import java.io.IOException;
import java.nio.BufferUnderflowException;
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
public final class PeerIdentities implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerIdentities.class);

    public static final String NAME = "peers";

    /** These limits keep the content within a state file, and the hello within a request header. */
    private static final int MAX_RUNS = 128;

    private static final int MAX_PEERS = 64;
    private static final int MAX_TERMS = 32;

    private final StateFile file;
    private final ThreadTracker threads = new ThreadTracker();
    private final long incarnation;
    private final Object writeLock = new Object();

    /** Written under {@link #writeLock}. */
    private volatile boolean closed;

    @GuardedBy("this")
    private final List<Long> runIds = new ArrayList<>();

    @GuardedBy("this")
    private final Map<Long, Run> peers = new HashMap<>();

    @GuardedBy("this")
    private final List<TermStart> terms = new ArrayList<>();

    @GuardedBy("this")
    private long runNumber;

    @GuardedBy("this")
    private boolean joined;

    @GuardedBy("this")
    private boolean restored;

    /**
     * One start of a member.
     *
     * @param incarnation identifies the data directory, see {@code FileOwnership}
     * @param number counts the starts on that directory from 1; 0 if the start could not be recorded
     * @param id a random number, so that starts on two copies of a directory differ
     */
    record Run(long incarnation, long number, long id) {
        /** The placeholder for a member that has served according to the registry but has no recorded run. */
        static final Run UNKNOWN = new Run(0, 0, 0);

        /** Returns whether this run is on a copy of the directory that was taken before the recorded run. */
        boolean isOutdatedBy(Run recorded) {
            return incarnation == recorded.incarnation
                    && (number < recorded.number || (number == recorded.number && id != recorded.id));
        }
    }

    /**
     * The first committed command of a term. If a member has lost its vote, a term can have two leaders whose entries
     * Raft cannot distinguish.
     *
     * @param checksum the command's CRC32C; the command includes a random number of its proposer
     */
    public record TermStart(long term, long index, int checksum) {
        /** Returns whether no log can contain both. */
        boolean conflictsWith(TermStart other) {
            return term == other.term
                    ? !equals(other)
                    : Long.compare(term, other.term) != Long.compare(index, other.index);
        }
    }

    private PeerIdentities(FileSystem files, Path directory, long incarnation) {
        this.file = new StateFile(files, directory.resolve(NAME), true);
        this.incarnation = incarnation;
    }

    /** Creates the file for a member that is restored from a snapshot. */
    public static void createRestored(FileSystem files, Path directory) throws IOException {
        PeerIdentities identities = new PeerIdentities(files, directory, 0);
        synchronized (identities) {
            identities.restored = true;
        }
        identities.file.write(identities.encode());
    }

    /**
     * Reads the file and records a new run.
     *
     * @param hasEntries whether the log has entries; if the file is missing, as after failed writes on a full
     *     disk, the member then counts as joined
     */
    public static PeerIdentities open(FileSystem files, Path directory, long incarnation, boolean hasEntries)
            throws IOException {
        PeerIdentities identities = new PeerIdentities(files, directory, incarnation);
        byte[] content = identities.file.read();
        if (content != null) {
            identities.decode(ByteBuffer.wrap(content));
        } else if (hasEntries) {
            var _ = identities.markJoined();
        }
        identities.beginRun();
        if (!identities.save()) {
            identities.discardRun();
        }
        return identities;
    }

    private synchronized void beginRun() {
        runNumber++;
        runIds.add(ThreadLocalRandom.current().nextLong());
        if (runIds.size() > MAX_RUNS) {
            runIds.removeFirst();
        }
    }

    synchronized void discardRun() {
        if (!runIds.isEmpty()) {
            runNumber--;
            runIds.removeLast();
        }
    }

    synchronized Run currentRun() {
        return runIds.isEmpty() ? new Run(incarnation, 0, 0) : new Run(incarnation, runNumber, runIds.getLast());
    }

    /**
     * Returns whether a run of this incarnation is the current one or an ancestor of it; true if it is too old to
     * check.
     */
    synchronized boolean includes(Run run) {
        long age = runNumber - run.number();
        return age >= runIds.size() || (age >= 0 && runIds.get(runIds.size() - 1 - (int) age) == run.id());
    }

    /** Returns whether the data directory was created by a snapshot restore. */
    synchronized boolean isRestored() {
        return restored;
    }

    /** Returns a copy of the recorded peers and terms. */
    synchronized Hello toHello(boolean hasLeader, boolean voter, int initialDigest, long takeoverIndex) {
        return new Hello(
                joined || hasLeader,
                hasLeader,
                voter,
                initialDigest,
                takeoverIndex,
                new HashMap<>(peers),
                List.copyOf(terms));
    }

    /** Records a peer's run in memory. Returns whether that changed anything. */
    synchronized boolean put(long member, Run run) {
        if (peers.size() >= MAX_PEERS && !peers.containsKey(member)) {
            return false;
        }
        Run previous = peers.put(member, run);
        return previous == null || previous.id() != run.id() || previous.incarnation() != run.incarnation();
    }

    synchronized void removePeers(Set<Long> removedMembers) {
        peers.keySet().removeIf(removedMembers::contains);
    }

    /** Records in memory that this member has had a leader. Returns false if that was already recorded. */
    synchronized boolean markJoined() {
        boolean first = !joined;
        joined = true;
        return first;
    }

    /** Records the start of a term and saves it in the background, unless it is only being replayed. */
    public synchronized void onTermStarted(TermStart start) {
        if (terms.isEmpty() || terms.getLast().term() < start.term()) {
            terms.add(start);
            if (terms.size() > MAX_TERMS) {
                terms.removeFirst();
            }
            var _ = saveAsync();
        }
    }

    /** Completes when the current state has been written, or the write has failed. */
    CompletableFuture<Void> saveAsync() {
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
        ByteBuffer hello = toHello(false, false, HistoryDigest.NONE, 0).encode();
        ByteBuffer bytes = ByteBuffer.allocate(hello.remaining() + 1 + Long.BYTES * (1 + runIds.size()))
                .put(hello)
                .put((byte) (restored ? 1 : 0))
                .putLong(runNumber);
        runIds.forEach(bytes::putLong);
        return bytes.array();
    }

    private synchronized void decode(ByteBuffer bytes) {
        Hello hello = Hello.decode(bytes);
        joined = hello.joined();
        terms.addAll(hello.terms());
        peers.putAll(hello.runs());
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

    /**
     * The handshake message that members exchange when they connect.
     *
     * @param joined whether the sender has ever had a leader
     * @param hasLeader whether it has one now
     * @param voter whether it is a voter
     * @param initialDigest identifies the state with which its cluster began, if it knows that
     * @param takeoverIndex the Raft index at which its cluster was last forced or has restored itself, or 0
     * @param runs by member ID, the sender's current run and the last recorded run of each other member
     * @param terms the starts of the most recent terms that the sender has applied
     */
    record Hello(
            boolean joined,
            boolean hasLeader,
            boolean voter,
            int initialDigest,
            long takeoverIndex,
            Map<Long, Run> runs,
            List<TermStart> terms) {
        private static final int FIXED_BYTES = 2 + 2 * Integer.BYTES;
        private static final int RUN_BYTES = 4 * Long.BYTES;
        private static final int TERM_BYTES = 2 * Long.BYTES + Integer.BYTES;

        Run runOf(long member) {
            return runs.getOrDefault(member, Run.UNKNOWN);
        }

        /** Returns whether both senders know a member from the same data directory. */
        boolean agreesOn(long member, Hello other) {
            long incarnation = runOf(member).incarnation;
            return incarnation != 0 && incarnation == other.runOf(member).incarnation;
        }

        boolean sharesIncarnation(Hello other) {
            return runs.keySet().stream().anyMatch(member -> agreesOn(member, other));
        }

        /** Returns whether the senders have recorded members in common, but all from different data directories. */
        boolean isUnrelatedTo(Hello other) {
            return !sharesIncarnation(other)
                    && runs.keySet().stream()
                            .anyMatch(member -> runOf(member).incarnation != 0 && other.runOf(member).incarnation != 0);
        }

        boolean hasOtherInitialStateThan(Hello other) {
            return initialDigest != other.initialDigest
                    && initialDigest != HistoryDigest.NONE
                    && other.initialDigest != HistoryDigest.NONE;
        }

        boolean hasLatestTermOf(Hello other) {
            return !other.terms.isEmpty() && terms.contains(other.terms.getLast());
        }

        /** Returns whether the senders have applied different branches of a history. */
        boolean conflictsWith(Hello other) {
            return other.terms.stream()
                    .filter(remote -> !terms.contains(remote))
                    .anyMatch(remote -> terms.stream()
                            .anyMatch(local -> local.conflictsWith(remote) && !other.terms.contains(local)));
        }

        ByteBuffer encodeForPeer() {
            ByteBuffer stored = encode();
            return ByteBuffer.allocate(stored.remaining() + 1 + Integer.BYTES + Long.BYTES)
                    .put(stored)
                    .put((byte) (voter ? 1 : 0))
                    .putInt(initialDigest)
                    .putLong(takeoverIndex)
                    .flip();
        }

        static Hello decodeFromPeer(ByteBuffer bytes) {
            Hello stored = decode(bytes);
            boolean voter = bytes.get() != 0;
            int initialDigest = bytes.getInt();
            long takeoverIndex = bytes.getLong();
            return new Hello(
                    stored.joined || stored.hasLeader,
                    stored.hasLeader,
                    voter,
                    initialDigest,
                    takeoverIndex,
                    stored.runs,
                    stored.terms);
        }

        /** Encodes the fields that the file has too. */
        ByteBuffer encode() {
            ByteBuffer bytes = ByteBuffer.allocate(FIXED_BYTES + runs.size() * RUN_BYTES + terms.size() * TERM_BYTES)
                    .put((byte) (joined ? 1 : 0))
                    .put((byte) (hasLeader ? 1 : 0))
                    .putInt(runs.size());
            runs.forEach((member, run) -> bytes.putLong(member)
                    .putLong(run.incarnation)
                    .putLong(run.number)
                    .putLong(run.id));
            bytes.putInt(terms.size());
            terms.forEach(
                    start -> bytes.putLong(start.term).putLong(start.index).putInt(start.checksum));
            return bytes.flip();
        }

        /** Decodes a hello; throws {@link BufferUnderflowException} if it is truncated. */
        static Hello decode(ByteBuffer bytes) {
            Hello hello = new Hello(
                    bytes.get() != 0,
                    bytes.get() != 0,
                    false,
                    HistoryDigest.NONE,
                    0,
                    new HashMap<>(),
                    new ArrayList<>());
            for (int remaining = bytes.getInt(); remaining > 0; remaining--) {
                hello.runs.put(bytes.getLong(), new Run(bytes.getLong(), bytes.getLong(), bytes.getLong()));
            }
            for (int remaining = bytes.getInt(); remaining > 0; remaining--) {
                hello.terms.add(new TermStart(bytes.getLong(), bytes.getLong(), bytes.getInt()));
            }
            return hello;
        }
    }
}
