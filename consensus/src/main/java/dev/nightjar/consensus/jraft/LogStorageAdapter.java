/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.conf.Configuration;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.error.LogEntryCorruptedException;
import com.alipay.sofa.jraft.option.LogStorageOptions;
import com.alipay.sofa.jraft.storage.LogStorage;
import dev.nightjar.consensus.Activity;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.log.LogRecord;
import dev.nightjar.consensus.log.SegmentedLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adapts {@link SegmentedLog} to JRaft's {@link LogStorage}. Written by JRaft's log thread and read by any thread.
 * Every error is fatal: it is reported to the failure listener, and the return value makes JRaft stop the node.
 */
final class LogStorageAdapter implements LogStorage {
    private static final Logger LOG = LoggerFactory.getLogger(LogStorageAdapter.class);

    private static final byte NO_OP = 1;
    private static final byte CONFIGURATION = 2;

    private final SegmentedLog log;
    private final List<LogEntry> configurations;
    private final Consumer<Throwable> onFailure;
    private final MembersView members;
    private final Runnable onGrowth;
    private final Activity writing = new Activity("log write");
    private final long appliedAtStart;

    /** The last appended entry, cached because JRaft reads it back before each send or append. */
    private volatile @Nullable CachedEntry lastAppended;

    /** JRaft mutates the IDs of its entries, so the index is stored separately. */
    private record CachedEntry(long index, LogEntry entry) {}

    /**
     * Wraps an open log.
     *
     * @param configurations the configuration entries found during recovery
     * @param appliedAtStart entries up to this index must never be truncated; JRaft protects only those applied since
     *     it started
     */
    LogStorageAdapter(
            SegmentedLog log,
            List<LogEntry> configurations,
            Consumer<Throwable> onFailure,
            MembersView members,
            Runnable onGrowth,
            long appliedAtStart) {
        this.appliedAtStart = appliedAtStart;
        this.onGrowth = onGrowth;
        this.log = log;
        this.members = members;
        this.configurations = configurations;
        this.onFailure = onFailure;
    }

    @Override
    public boolean init(LogStorageOptions options) {
        for (LogEntry entry : configurations) {
            members.appended(entry);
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
                members.appended(entry);
            }
        }
        if (!tryWrite(() -> log.append(records))) {
            return 0;
        }
        LogEntry last = entries.getLast();
        lastAppended = dataOf(last).remaining() <= QuickNode.SHORT_BYTES
                ? new CachedEntry(last.getId().getIndex(), last)
                : null;
        onGrowth.run();
        return entries.size();
    }

    @Override
    public boolean truncatePrefix(long firstIndexKept) {
        return tryWrite(() -> log.truncatePrefix(firstIndexKept));
    }

    @Override
    public boolean truncateSuffix(long lastIndexKept) {
        members.truncated(lastIndexKept);
        lastAppended = null;
        return tryWrite(() -> {
            if (lastIndexKept < appliedAtStart) {
                throw new LostStateException("the leader replaces the entries after " + lastIndexKept + ", but entry "
                        + appliedAtStart + " was applied: they have different histories");
            }
            log.truncateSuffix(lastIndexKept);
        });
    }

    @Override
    public boolean reset(long nextLogIndex) {
        lastAppended = null;
        return tryWrite(() -> log.reset(nextLogIndex));
    }

    Activity activity() {
        return writing;
    }

    private boolean tryWrite(Write write) {
        writing.begin();
        try {
            write.run();
            return true;
        } catch (IOException | RuntimeException e) {
            LOG.error("the consensus log failed", e);
            onFailure.accept(e);
            return false;
        } finally {
            writing.end();
        }
    }

    /** Converts a JRaft entry to a log record. */
    static LogRecord toRecord(LogEntry entry) {
        LogId id = entry.getId();
        return switch (entry.getType()) {
            case ENTRY_TYPE_DATA -> new LogRecord(id.getIndex(), id.getTerm(), LogRecord.COMMAND, dataOf(entry));
            case ENTRY_TYPE_CONFIGURATION ->
                new LogRecord(id.getIndex(), id.getTerm(), CONFIGURATION, ConfigurationCodec.encode(entry));
            case ENTRY_TYPE_NO_OP -> new LogRecord(id.getIndex(), id.getTerm(), NO_OP, dataOf(entry));
            case ENTRY_TYPE_UNKNOWN -> throw new IllegalArgumentException("entry of unknown type: " + id);
        };
    }

    private static ByteBuffer dataOf(LogEntry entry) {
        ByteBuffer data = entry.getData();
        return data == null ? LogEntry.EMPTY_DATA : data;
    }

    /** Converts a log record to a JRaft entry. */
    static LogEntry toEntry(LogRecord entry) {
        LogEntry result = new LogEntry(
                switch (entry.type()) {
                    case LogRecord.COMMAND -> EntryType.ENTRY_TYPE_DATA;
                    case NO_OP -> EntryType.ENTRY_TYPE_NO_OP;
                    case CONFIGURATION -> EntryType.ENTRY_TYPE_CONFIGURATION;
                    default ->
                        throw new IllegalArgumentException(
                                "entry " + entry.index() + " is of unknown type " + entry.type());
                });
        result.setId(new LogId(entry.index(), entry.term()));
        if (entry.type() == CONFIGURATION) {
            ConfigurationCodec.decode(entry.payload(), result);
        } else {
            result.setData(entry.payload());
        }
        return result;
    }

    private interface Write {
        void run() throws IOException;
    }
}
