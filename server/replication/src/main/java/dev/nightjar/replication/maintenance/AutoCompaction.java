/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import dev.nightjar.base.Supervisor;
import dev.nightjar.mvcc.RevisionTimes;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * Proposes compactions on the leader according to {@code --auto-compaction-mode}, like etcd's {@code v3compactor}.
 * Confined to the ticker thread.
 */
public final class AutoCompaction {
    private static final Logger LOG = LoggerFactory.getLogger(AutoCompaction.class);

    private final CompactionSettings settings;
    private final ScheduledExecutorService ticker;
    private final LongSupplier nanoTime;
    private final LongSupplier currentRevision;
    private final BooleanSupplier isLeader;
    private final Consumer<PendingWrite> proposer;
    private final StoredTimes storedTimes;
    private final Schedule schedule;
    private long lastCompactedRevision;
    private long lastCompactedNanos;

    /**
     * The times of revisions.
     *
     * @param clock the time that a new revision would get
     * @param newestMillis the time of the newest revision
     * @param find looks up the revision that was current one retention period before a given time, on a thread that may
     *     wait for the disk
     */
    public record StoredTimes(
            LongSupplier clock,
            LongSupplier newestMillis,
            LongFunction<CompletableFuture<RevisionTimes.Lookup>> find) {}

    public AutoCompaction(
            CompactionSettings settings,
            ScheduledExecutorService ticker,
            LongSupplier nanoTime,
            LongSupplier currentRevision,
            BooleanSupplier isLeader,
            Consumer<PendingWrite> proposer,
            StoredTimes storedTimes) {
        this.storedTimes = storedTimes;
        this.settings = settings;
        this.ticker = ticker;
        this.nanoTime = nanoTime;
        this.currentRevision = currentRevision;
        this.isLeader = isLeader;
        this.proposer = proposer;
        this.schedule = switch (settings.mode()) {
            case PERIODIC -> new PeriodicSchedule(settings.retention());
            case REVISION -> new RevisionSchedule();
        };
        this.lastCompactedNanos = nanoTime.getAsLong();
    }

    /** Starts the periodic check, unless the retention is 0. May be called from any thread. */
    public void start() {
        if (settings.retention() != 0) {
            ticker.execute(this::scheduleCheck);
        }
    }

    private void scheduleCheck() {
        schedule.sample();
        try {
            var _ = ticker.schedule(this::check, schedule.checkIntervalNanos(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("auto compaction ends because the member is stopping");
        }
    }

    private void check() {
        if (!isLeader.getAsBoolean()) {
            scheduleCheck();
            return;
        }
        schedule.findDueRevision(this::compact);
    }

    private void compact(long revision) {
        if (revision == 0) {
            scheduleCheck();
            return;
        }
        long startNanos = nanoTime.getAsLong();
        withFields(LOG.atInfo(), revision)
                .log("starting auto {} compaction", settings.mode().text());
        byte[] request =
                CompactionRequest.newBuilder().setRevision(revision).build().toByteArray();
        proposer.accept(PendingWrite.of(CommandType.COMPACTION, request, ticker, result -> {
            onResult(revision, result, startNanos);
            scheduleCheck();
        }));
    }

    private void onResult(long revision, Result result, long startNanos) {
        if (result instanceof Result.Failed(ApiError error) && error != ApiError.COMPACTED) {
            withFields(LOG.atWarn(), revision)
                    .addKeyValue("retry-interval", Duration.ofNanos(schedule.checkIntervalNanos()))
                    .addKeyValue("error", error.text())
                    .log("failed auto {} compaction", settings.mode().text());
            return;
        }
        lastCompactedRevision = revision;
        lastCompactedNanos = nanoTime.getAsLong();
        withFields(LOG.atInfo(), revision)
                .addKeyValue("took", Duration.ofNanos(lastCompactedNanos - startNanos))
                .log("completed auto {} compaction", settings.mode().text());
    }

    private LoggingEventBuilder withFields(LoggingEventBuilder event, long revision) {
        LoggingEventBuilder withRevision = event.addKeyValue("revision", revision);
        return switch (settings.mode()) {
            case PERIODIC -> withRevision.addKeyValue("compact-period", Duration.ofNanos(settings.retention()));
            case REVISION -> withRevision.addKeyValue("revision-compaction-retention", settings.retention());
        };
    }

    private interface Schedule {
        long checkIntervalNanos();

        /** Called at the start of each check interval, on followers too, so that a new leader can continue at once. */
        default void sample() {}

        /** Calls back on the ticker with the revision to compact to now, or 0 for none. */
        void findDueRevision(LongConsumer callback);
    }

    /**
     * Compacts to the revision that was current one retention period ago: first after a full period, then once per
     * period or hour, whichever is shorter. The revision is sampled ten times per compaction interval.
     *
     * <p>The stored times stand in for the samples from before this member started. They are not used later, because a
     * step of the wall clock would then compact history early. For the same reason, the time between the newest
     * revision and this member's start does not count toward the retention period.
     */
    private final class PeriodicSchedule implements Schedule {
        private static final long MAX_INTERVAL_NANOS = TimeUnit.HOURS.toNanos(1);
        private static final long SAMPLES_PER_INTERVAL = 10;

        /** Keeps a tiny retention from saturating the ticker. */
        private static final long MIN_SAMPLE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

        private final long retentionNanos;
        private final long intervalNanos;
        private final ArrayDeque<Long> samples = new ArrayDeque<>();
        private final long startNanos = nanoTime.getAsLong();
        private final long startMillis = storedTimes.newestMillis().getAsLong();
        private boolean first = true;

        PeriodicSchedule(long retentionNanos) {
            this.retentionNanos = retentionNanos;
            this.intervalNanos = Math.min(retentionNanos, MAX_INTERVAL_NANOS);
        }

        @Override
        public long checkIntervalNanos() {
            return Math.max(MIN_SAMPLE_NANOS, intervalNanos / SAMPLES_PER_INTERVAL);
        }

        @Override
        public void sample() {
            samples.addLast(currentRevision.getAsLong());
            if (samples.size() > retentionNanos / checkIntervalNanos() + 1) {
                samples.removeFirst();
            }
        }

        @Override
        public void findDueRevision(LongConsumer callback) {
            long nowNanos = nanoTime.getAsLong();
            long uptimeNanos = nowNanos - startNanos;
            if (!first && nowNanos - lastCompactedNanos < intervalNanos) {
                callback.accept(0);
            } else if (uptimeNanos >= retentionNanos) {
                callback.accept(select(samples.getFirst()));
            } else {
                long nowMillis = Math.min(
                        startMillis + TimeUnit.NANOSECONDS.toMillis(uptimeNanos),
                        storedTimes.clock().getAsLong());
                Supervisor.observe(storedTimes
                        .find()
                        .apply(nowMillis)
                        .whenCompleteAsync(
                                (found, _) -> callback.accept(
                                        found != null && found.revision() > found.oldestRevision()
                                                ? select(found.revision())
                                                : 0),
                                ticker));
            }
        }

        private long select(long revision) {
            if (revision == lastCompactedRevision) {
                return 0;
            }
            first = false;
            return revision;
        }
    }

    /** Compacts every five minutes, keeping a fixed number of revisions. */
    private final class RevisionSchedule implements Schedule {
        @Override
        public long checkIntervalNanos() {
            return TimeUnit.MINUTES.toNanos(5);
        }

        @Override
        public void findDueRevision(LongConsumer callback) {
            long revision = currentRevision.getAsLong() - settings.retention();
            callback.accept(revision <= 0 || revision == lastCompactedRevision ? 0 : revision);
        }
    }
}
