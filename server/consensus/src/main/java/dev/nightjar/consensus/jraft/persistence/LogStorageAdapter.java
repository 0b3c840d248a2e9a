/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.LogEntryCorruptedException;
import com.alipay.sofa.jraft.option.LogStorageOptions;
import com.alipay.sofa.jraft.storage.LogStorage;
import dev.nightjar.consensus.Activity;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.RaftLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts {@link RaftLog} to JRaft's {@link LogStorage}. Written by JRaft's log thread and read by any thread.
 * Every error is fatal: it is reported to the failure listener, and the return value makes JRaft stop the node.
 */
public final class LogStorageAdapter implements LogStorage {
    private static final Logger LOG = LoggerFactory.getLogger(LogStorageAdapter.class);

    private static final byte NO_OP = 1;
    private static final byte CONFIGURATION = 2;
    private static final int CONFIGURATION_LINES = 4;
    private static final int MAX_CACHED_ENTRY_BYTES = 64 << 10;

    private final RaftLog log;
    private final List<LogEntry> configurations;
    private final Consumer<Throwable> onFailure;
    private final ConfigurationListener configurationListener;
    private final DurableIndex durableIndex;
    private final Activity writing = new Activity("log write");
    private final long appliedAtStart;

    /** The last appended entry, cached because JRaft reads it back before each send or append. */
    private volatile @Nullable CachedEntry lastAppended;

    /** JRaft mutates the IDs of its entries, so the index is stored separately. */
    private record CachedEntry(long index, LogEntry entry) {}

    /** Tracks the configuration entries in the log. Methods must not block. */
    public interface ConfigurationListener {
        /** Called for each configuration entry during startup, and before a new one is written. */
        void onConfigurationAppend(LogEntry entry);

        /** Called before the entries after {@code lastIndexKept} are removed. */
        void onTruncate(long lastIndexKept);
    }

    /**
     * Wraps an open log.
     *
     * @param configurations the configuration entries found during recovery
     * @param appliedAtStart entries up to this index must never be truncated; JRaft protects only those applied since
     *     it started
     */
    public LogStorageAdapter(
            RaftLog log,
            List<LogEntry> configurations,
            Consumer<Throwable> onFailure,
            ConfigurationListener configurationListener,
            DurableIndex durableIndex,
            long appliedAtStart) {
        this.log = log;
        this.configurations = configurations;
        this.onFailure = onFailure;
        this.configurationListener = configurationListener;
        this.durableIndex = durableIndex;
        this.appliedAtStart = appliedAtStart;
    }

    @Override
    public boolean init(LogStorageOptions options) {
        for (LogEntry entry : configurations) {
            configurationListener.onConfigurationAppend(entry);
            Configuration old = entry.getOldPeers() == null
                    ? new Configuration()
                    : new Configuration(entry.getOldPeers(), entry.getOldLearners());
            options.getConfigurationManager()
                    .add(new ConfigurationEntry(
                            entry.getId(), new Configuration(entry.getPeers(), entry.getLearners()), old));
        }
        configurations.clear();
        return true;
    }

    @Override
    public void shutdown() {
        // The log is closed by its owner.
    }

    @Override
    public long getFirstLogIndex() {
        return log.firstIndex();
    }

    @Override
    public long getLastLogIndex() {
        return log.lastIndex();
    }

    @Override
    public @Nullable LogEntry getEntry(long index) {
        CachedEntry last = lastAppended;
        if (last != null && last.index == index) {
            return last.entry;
        }
        try {
            LogRecord entry = log.read(index);
            return entry == null ? null : toEntry(entry);
        } catch (IOException | RuntimeException e) {
            onFailure.accept(e);
            throw new LogEntryCorruptedException(e.getMessage(), e);
        }
    }

    @Override
    @Deprecated
    @SuppressWarnings("InlineMeSuggester") // deprecated by JRaft's interface
    public long getTerm(long index) {
        LogEntry entry = getEntry(index);
        return entry == null ? 0 : entry.getId().getTerm();
    }

    @Override
    public boolean appendEntry(LogEntry entry) {
        return appendEntries(List.of(entry)) == 1;
    }

    @Override
    public int appendEntries(List<LogEntry> entries) {
        List<LogRecord> records = new ArrayList<>(entries.size());
        for (LogEntry entry : entries) {
            records.add(toRecord(entry));
            if (entry.getType() == EntryType.ENTRY_TYPE_CONFIGURATION) {
                configurationListener.onConfigurationAppend(entry);
            }
        }
        if (!tryWrite(() -> log.append(records))) {
            return 0;
        }
        LogEntry last = entries.getLast();
        lastAppended = dataOf(last).remaining() <= MAX_CACHED_ENTRY_BYTES
                ? new CachedEntry(last.getId().getIndex(), last)
                : null;
        durableIndex.onAppend();
        return entries.size();
    }

    @Override
    public boolean truncatePrefix(long firstIndexKept) {
        return tryWrite(() -> log.truncatePrefix(firstIndexKept));
    }

    @Override
    public boolean truncateSuffix(long lastIndexKept) {
        configurationListener.onTruncate(lastIndexKept);
        lastAppended = null;
        return tryWrite(() -> {
            if (lastIndexKept < appliedAtStart) {
                throw new LostStateException("the leader wants to overwrite the entries after " + lastIndexKept
                        + ", but this member has already applied entry " + appliedAtStart
                        + ": they have different histories");
            }
            log.truncateSuffix(lastIndexKept);
        });
    }

    @Override
    public boolean reset(long nextLogIndex) {
        lastAppended = null;
        return tryWrite(() -> log.reset(nextLogIndex));
    }

    public Activity activity() {
        return writing;
    }

    private boolean tryWrite(Write write) {
        writing.begin();
        try {
            write.run();
            return true;
        } catch (IOException | RuntimeException e) {
            LOG.error("failed to write to the Raft log", e);
            onFailure.accept(e);
            return false;
        } finally {
            writing.end();
        }
    }

    /** Converts a JRaft entry to a log record. */
    public static LogRecord toRecord(LogEntry entry) {
        LogId id = entry.getId();
        return switch (entry.getType()) {
            case ENTRY_TYPE_DATA -> new LogRecord(id.getIndex(), id.getTerm(), LogRecord.COMMAND, dataOf(entry));
            case ENTRY_TYPE_CONFIGURATION ->
                new LogRecord(id.getIndex(), id.getTerm(), CONFIGURATION, encodeConfiguration(entry));
            case ENTRY_TYPE_NO_OP -> new LogRecord(id.getIndex(), id.getTerm(), NO_OP, dataOf(entry));
            case ENTRY_TYPE_UNKNOWN -> throw new IllegalArgumentException("entry of unknown type: " + id);
        };
    }

    private static ByteBuffer dataOf(LogEntry entry) {
        ByteBuffer data = entry.getData();
        return data == null ? LogEntry.EMPTY_DATA : data;
    }

    /** Converts a log record to a JRaft entry. */
    public static LogEntry toEntry(LogRecord entry) {
        LogEntry result = new LogEntry(
                switch (entry.type()) {
                    case LogRecord.COMMAND -> EntryType.ENTRY_TYPE_DATA;
                    case NO_OP -> EntryType.ENTRY_TYPE_NO_OP;
                    case CONFIGURATION -> EntryType.ENTRY_TYPE_CONFIGURATION;
                    default ->
                        throw new IllegalArgumentException(
                                "entry " + entry.index() + " has unknown type " + entry.type());
                });
        result.setId(new LogId(entry.index(), entry.term()));
        if (entry.type() == CONFIGURATION) {
            decodeConfiguration(entry.payload(), result);
        } else {
            result.setData(entry.payload());
        }
        return result;
    }

    /**
     * Encodes a configuration as four lines of comma-separated peer IDs: voters, old voters, learners and old learners.
     */
    static ByteBuffer encodeConfiguration(LogEntry entry) {
        String text = String.join(
                "\n",
                formatPeers(entry.getPeers()),
                formatPeers(entry.getOldPeers()),
                formatPeers(entry.getLearners()),
                formatPeers(entry.getOldLearners()));
        return ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
    }

    static void decodeConfiguration(ByteBuffer payload, LogEntry entry) {
        String text = StandardCharsets.UTF_8.decode(payload.duplicate()).toString();
        String[] lines = text.split("\n", -1);
        if (lines.length != CONFIGURATION_LINES) {
            throw new IllegalArgumentException("malformed configuration: " + text);
        }
        entry.setPeers(parsePeers(lines[0]));
        entry.setOldPeers(parsePeers(lines[1]));
        entry.setLearners(parsePeers(lines[2]));
        entry.setOldLearners(parsePeers(lines[3]));
    }

    private static String formatPeers(@Nullable List<PeerId> peers) {
        return peers == null ? "" : peers.stream().map(PeerId::toString).collect(Collectors.joining(","));
    }

    private static @Nullable List<PeerId> parsePeers(String line) {
        if (line.isEmpty()) {
            return null;
        }
        List<PeerId> peers = new ArrayList<>();
        for (String text : line.split(",", -1)) {
            PeerId peer = new PeerId();
            if (!peer.parse(text)) {
                throw new IllegalArgumentException("malformed peer ID: " + text);
            }
            peers.add(peer);
        }
        return peers;
    }

    private interface Write {
        void run() throws IOException;
    }

    /**
     * Lets the apply thread wait until an entry is durable in the local log. Thread-safe.
     *
     * <p>JRaft applies an entry as soon as a quorum has it, which may be before a slow local disk does. After a power
     * failure, the state machine could then be ahead of the log. The term is compared too, because the log may still
     * hold a deposed leader's entry at the same index.
     */
    public static final class DurableIndex {
        private static final long FAILURE_POLL_MILLIS = 100;

        private final LongSupplier lastIndex;
        private final LongSupplier lastTerm;

        /** Takes the index and term of the last durable entry. */
        public DurableIndex(LongSupplier lastIndex, LongSupplier lastTerm) {
            this.lastIndex = lastIndex;
            this.lastTerm = lastTerm;
        }

        synchronized void onAppend() {
            notifyAll();
        }

        /**
         * Waits uninterruptibly until an entry is durable.
         *
         * @throws IllegalStateException if {@code failed} becomes true first
         */
        public void await(long index, long term, BooleanSupplier failed) {
            if (!isMissing(index, term)) {
                return;
            }
            boolean interrupted = false;
            synchronized (this) {
                while (isMissing(index, term)) {
                    if (failed.getAsBoolean()) {
                        throw new IllegalStateException("entry " + index + " was not persisted");
                    }
                    try {
                        wait(FAILURE_POLL_MILLIS);
                    } catch (InterruptedException e) {
                        interrupted = true;
                    }
                }
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }

        private boolean isMissing(long index, long term) {
            return lastTerm.getAsLong() < term || lastIndex.getAsLong() < index;
        }
    }
}
