/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.EnumOutter.ErrorType;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.option.RaftMetaStorageOptions;
import com.alipay.sofa.jraft.storage.RaftMetaStorage;
import dev.nightjar.consensus.Activity;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.log.RaftLog;
import dev.nightjar.consensus.log.StateFile;
import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists Raft's hard state: the term (8 bytes) and the peer ID voted for (as text). A failed write stops the member,
 * which might otherwise vote twice in one term. Thread-safe.
 *
 * <p>A vote takes one sync. JRaft stores a new term and the vote separately, but a term needs to be durable only once
 * this member votes in it or {@linkplain #persistTerm accepts its leader}. Forgetting any other term is the same as
 * losing the message that announced it.
 */
public final class VoteStorage implements RaftMetaStorage {
    static final String FILE = "vote";

    /** Peer IDs are padded to this length with zeros before the port, so that the file can be overwritten in place. */
    private static final int PEER_ID_CHARS = 19;

    private static final Logger LOG = LoggerFactory.getLogger(VoteStorage.class);

    private final StateFile file;
    private final LongSupplier nanoClock;
    private final Activity writing = new Activity("vote write");
    private Consumer<Throwable> failureListener = _ -> {};
    private boolean fileExists;
    private volatile long term;
    private volatile PeerId votedFor = PeerId.emptyPeer();
    private volatile @Nullable NodeImpl node;

    // Written under this object's monitor, which is held during a write.
    private volatile long durableTerm;
    private volatile long lastWriteNanos;
    private volatile long lastWriteEndNanos;

    private VoteStorage(StateFile file, LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.lastWriteEndNanos = nanoClock.getAsLong();
        this.file = file;
    }

    /** Reads the vote file in a snapshot directory, if it exists. */
    public static VoteStorage open(FileSystem files, Path snapshotDirectory, boolean fsync, LongSupplier nanoClock)
            throws IOException {
        StateFile file = new StateFile(files, snapshotDirectory.resolve(FILE), fsync);
        VoteStorage storage = new VoteStorage(file, nanoClock);
        byte @Nullable [] content = file.read();
        storage.fileExists = content != null;
        if (content != null) {
            ByteBuffer bytes = ByteBuffer.wrap(content);
            if (bytes.remaining() < Long.BYTES) {
                throw new IOException(file.describe() + " is too short");
            }
            storage.term = bytes.getLong();
            storage.durableTerm = storage.term;
            String name = StandardCharsets.UTF_8.decode(bytes).toString();
            if (!storage.votedFor.parse(name)) {
                throw new IOException(file.describe() + " has an invalid peer ID: " + name);
            }
            file.sync();
        }
        return storage;
    }

    /**
     * Checks the vote file against the log. A term is always durable before an entry of that term is appended.
     *
     * @throws IOException if the file is missing or older than the log, so that this member might vote twice
     */
    public void check(RaftLog log) throws IOException {
        if (!fileExists && (log.firstIndex() > 1 || log.recoveredTerm() > 0)) {
            throw new LostStateException(file.describe() + " is missing, but the log is not empty");
        }
        if (log.recoveredTerm() > term) {
            throw new LostStateException(file.describe() + " has term " + term + ", but the log holds entries of term "
                    + log.recoveredTerm());
        }
    }

    /** Sets the listener for write failures. Must be called before JRaft starts. */
    public void setFailureListener(Consumer<Throwable> listener) {
        failureListener = listener;
    }

    public Activity activity() {
        return writing;
    }

    @Override
    public boolean init(RaftMetaStorageOptions options) {
        node = options.getNode();
        return true;
    }

    @Override
    public void shutdown() {
        node = null;
    }

    @Override
    public boolean setTerm(long newTerm) {
        return setTermAndVotedFor(newTerm, votedFor);
    }

    @Override
    public long getTerm() {
        return term;
    }

    @Override
    public boolean setVotedFor(PeerId peer) {
        return setTermAndVotedFor(term, peer);
    }

    @Override
    public PeerId getVotedFor() {
        return votedFor;
    }

    @Override
    public boolean setTermAndVotedFor(long newTerm, PeerId peer) {
        if (!peer.isEmpty() && !persist(newTerm, peer)) {
            return false;
        }
        term = newTerm;
        votedFor = peer.copy();
        return true;
    }

    /**
     * Makes a leader's term durable, unless it is already. Must be called before JRaft sees the leader's request.
     *
     * @return false if the write failed, which has stopped the node
     */
    public boolean persistTerm(long leaderTerm) {
        return leaderTerm <= durableTerm || persist(leaderTerm, PeerId.emptyPeer());
    }

    /** Writes the vote again unchanged, and returns whether that succeeded. Blocks as long as a new vote would. */
    public synchronized boolean rewrite() {
        try {
            byte[] content = file.read();
            if (content != null) {
                file.overwrite(content);
            }
            return true;
        } catch (IOException e) {
            LOG.warn("failed to rewrite the vote", e);
            return false;
        }
    }

    /** Returns how long the last write took. */
    public long lastWriteNanos() {
        return lastWriteNanos;
    }

    /** Returns the time since the last write ended, or 0 during a write. */
    public long idleNanos() {
        return writing.step() == null ? nanoClock.getAsLong() - lastWriteEndNanos : 0;
    }

    private boolean persist(long newTerm, PeerId peer) {
        try {
            write(newTerm, peer);
            return true;
        } catch (IOException e) {
            LOG.error("failed to persist the vote of term {}", newTerm, e);
            failureListener.accept(e);
            NodeImpl running = node;
            if (running != null) {
                running.onError(new RaftException(ErrorType.ERROR_TYPE_META, RaftError.EIO, "cannot write the vote"));
            }
            return false;
        }
    }

    private synchronized void write(long newTerm, PeerId peer) throws IOException {
        // A later term on disk rules out a second vote in this one, and a term alone must not erase its vote.
        if (newTerm < durableTerm || (newTerm == durableTerm && peer.isEmpty())) {
            return;
        }
        String id = peer.toString();
        String padding = "0".repeat(Math.max(0, PEER_ID_CHARS - id.length()));
        byte[] name = id.replace(":", ":" + padding).getBytes(StandardCharsets.UTF_8);
        long startNanos = nanoClock.getAsLong();
        writing.begin();
        try {
            file.overwrite(ByteBuffer.allocate(Long.BYTES + name.length)
                    .putLong(newTerm)
                    .put(name)
                    .array());
            durableTerm = newTerm;
        } finally {
            lastWriteEndNanos = nanoClock.getAsLong();
            lastWriteNanos = lastWriteEndNanos - startNanos;
            writing.end();
        }
    }
}
