/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.storage;

import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.EnumOutter.ErrorType;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.option.RaftMetaStorageOptions;
import com.alipay.sofa.jraft.storage.RaftMetaStorage;
import dev.nightjar.common.fs.FileSystem;
import dev.nightjar.consensus.Activity;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.log.SegmentedLog;
import dev.nightjar.consensus.log.StateFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists Raft's hard state: the term (8 bytes) and the peer ID voted for (as text). Guarded by JRaft's node lock. A
 * failed write stops the member, which might otherwise vote twice in one term.
 */
public final class VoteStorage implements RaftMetaStorage {
    static final String FILE = "vote";

    private static final Logger LOG = LoggerFactory.getLogger(VoteStorage.class);

    private final StateFile file;
    private final Activity writing = new Activity("vote write");
    private Consumer<Throwable> failureListener = _ -> {};
    private boolean fileExists;
    private volatile long term;
    private PeerId votedFor = PeerId.emptyPeer();
    private @Nullable NodeImpl node;

    private VoteStorage(StateFile file) {
        this.file = file;
    }

    /** Reads the vote file in a snapshot directory, if it exists. */
    public static VoteStorage open(FileSystem files, Path snapshotDirectory, boolean fsync) throws IOException {
        StateFile file = new StateFile(files, snapshotDirectory.resolve(FILE), fsync);
        VoteStorage storage = new VoteStorage(file);
        byte @Nullable [] content = file.read();
        storage.fileExists = content != null;
        if (content != null) {
            ByteBuffer bytes = ByteBuffer.wrap(content);
            if (bytes.remaining() < Long.BYTES) {
                throw new IOException(file.describe() + " is too short");
            }
            storage.term = bytes.getLong();
            String name = StandardCharsets.UTF_8.decode(bytes).toString();
            if (!storage.votedFor.parse(name)) {
                throw new IOException(file.describe() + " has an invalid peer ID: " + name);
            }
        }
        return storage;
    }

    /**
     * Checks the vote file against the log. A term is always durable before an entry of that term is appended.
     *
     * @throws IOException if the file is missing or older than the log, so that this member might vote twice
     */
    public void check(SegmentedLog log) throws IOException {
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
        byte[] name = peer.toString().getBytes(StandardCharsets.UTF_8);
        writing.begin();
        try {
            file.write(ByteBuffer.allocate(Long.BYTES + name.length)
                    .putLong(newTerm)
                    .put(name)
                    .array());
        } catch (IOException e) {
            LOG.error("failed to persist the vote of term {}", newTerm, e);
            failureListener.accept(e);
            NodeImpl running = node;
            if (running != null) {
                running.onError(new RaftException(ErrorType.ERROR_TYPE_META, RaftError.EIO, "cannot write the vote"));
            }
            return false;
        } finally {
            writing.end();
        }
        term = newTerm;
        votedFor = peer.copy();
        return true;
    }
}
