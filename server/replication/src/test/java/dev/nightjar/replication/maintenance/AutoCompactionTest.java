/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.mvcc.RevisionTimes;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.replication.proposal.ManualProposer;
import dev.nightjar.replication.proposal.ManualScheduler;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.Result;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class AutoCompactionTest {
    private final ManualScheduler scheduler = new ManualScheduler();
    private final List<String> compactions = new ArrayList<>();
    private long nowMillis;
    private long revision = 1;
    private boolean isLeader = true;
    private @Nullable ApiError outcome;
    private Duration clockOffset = Duration.ZERO;

    /** The oldest time that the store knows. */
    private long oldestMillis = Long.MAX_VALUE;

    private void start(CompactionSettings.Mode mode, long retention) {
        new AutoCompaction(
                        new CompactionSettings(mode, retention, 0, Duration.ZERO, Duration.ZERO),
                        scheduler,
                        () -> TimeUnit.MILLISECONDS.toNanos(nowMillis),
                        () -> revision,
                        () -> isLeader,
                        this::apply,
                        new AutoCompaction.StoredTimes(
                                () -> nowMillis + clockOffset.toMillis(),
                                () -> nowMillis,
                                millis -> find(millis - TimeUnit.NANOSECONDS.toMillis(retention))))
                .start();
        scheduler.advance(0);
    }

    private CompletableFuture<RevisionTimes.Lookup> find(long millis) {
        long found = millis < oldestMillis ? 0 : Math.min(revision, 1 + millis / 6000);
        return CompletableFuture.completedFuture(new RevisionTimes.Lookup(found, millis, 1, oldestMillis, false));
    }

    private void apply(PendingWrite write) {
        try {
            compactions.add(nowMillis / 60_000 + "m: "
                    + CompactionRequest.parseFrom(ManualProposer.body(write)).getRevision());
        } catch (InvalidProtocolBufferException e) {
            throw new AssertionError(e);
        }
        ManualProposer.finish(write, outcome == null ? new Result.Compacted(revision) : new Result.Failed(outcome));
    }

    private void startPeriodic(Duration retention) {
        start(CompactionSettings.Mode.PERIODIC, retention.toNanos());
    }

    /**
     * Advances the clock; the revision grows by ten per minute. A compaction runs just before the next sample, so it
     * uses a revision that is one sample older than the retention.
     */
    private void advance(Duration time) {
        for (long end = nowMillis + time.toMillis(); nowMillis < end; ) {
            nowMillis += 60_000;
            revision = 1 + nowMillis / 6000;
            scheduler.advance(60_000);
        }
    }

    @Test
    void zero_retention_disables_compaction() {
        start(CompactionSettings.Mode.PERIODIC, 0);
        assertThat(scheduler.nextMillis()).isEqualTo(-1);
    }

    @Test
    void short_retention_is_also_the_compaction_interval() {
        startPeriodic(Duration.ofMinutes(10));
        advance(Duration.ofMinutes(9));
        assertThat(compactions).isEmpty();
        advance(Duration.ofMinutes(21));
        assertThat(compactions).containsExactly("10m: 1", "20m: 91", "30m: 191");
    }

    @Test
    void long_retention_delays_the_first_compaction_and_then_compacts_hourly() {
        startPeriodic(Duration.ofHours(5));
        advance(Duration.ofMinutes(299));
        assertThat(compactions).isEmpty();
        advance(Duration.ofMinutes(121));
        assertThat(compactions).containsExactly("300m: 1", "360m: 541", "420m: 1141");
    }

    @Test
    void restarted_member_continues_from_the_stored_times() {
        oldestMillis = 0;
        advance(Duration.ofHours(4));
        startPeriodic(Duration.ofHours(5));

        advance(Duration.ofMinutes(200));

        assertThat(compactions).containsExactly("306m: 61", "366m: 661", "426m: 1261");
    }

    @Test
    void clock_that_is_ahead_from_the_start_does_not_shorten_the_retention() {
        oldestMillis = 0;
        advance(Duration.ofHours(4));
        clockOffset = Duration.ofDays(365);
        startPeriodic(Duration.ofHours(5));

        advance(Duration.ofMinutes(70));

        assertThat(compactions).containsExactly("306m: 61");
    }

    @Test
    void unchanged_revision_is_not_compacted_again() {
        startPeriodic(Duration.ofMinutes(10));
        for (int i = 0; i < 40; i++) {
            nowMillis += 60_000;
            scheduler.advance(60_000);
        }
        assertThat(compactions).containsExactly("10m: 1");
        revision = 7;
        advance(Duration.ofMinutes(1));
        assertThat(compactions).containsExactly("10m: 1");
    }

    @Test
    void failed_compaction_is_retried_after_a_tenth_of_the_interval() {
        startPeriodic(Duration.ofMinutes(10));
        outcome = ApiError.TIMEOUT;
        advance(Duration.ofMinutes(12));
        assertThat(compactions).containsExactly("10m: 1", "11m: 1", "12m: 11");
        outcome = ApiError.COMPACTED;
        advance(Duration.ofMinutes(11));
        assertThat(compactions).containsExactly("10m: 1", "11m: 1", "12m: 11", "13m: 21", "23m: 121");
    }

    @Test
    void followers_sample_revisions_but_only_the_leader_compacts() {
        isLeader = false;
        startPeriodic(Duration.ofMinutes(10));
        advance(Duration.ofMinutes(34));
        assertThat(compactions).isEmpty();
        isLeader = true;
        advance(Duration.ofMinutes(11));
        assertThat(compactions).containsExactly("35m: 241", "45m: 341");
    }

    @Test
    void revision_mode_compacts_every_five_minutes() {
        start(CompactionSettings.Mode.REVISION, 100);
        advance(Duration.ofMinutes(10));
        // After ten minutes the revision is 101, which exceeds the retention by one.
        assertThat(compactions).containsExactly("10m: 1");
        outcome = ApiError.NO_LEADER;
        advance(Duration.ofMinutes(5));
        outcome = null;
        isLeader = false;
        advance(Duration.ofMinutes(5));
        isLeader = true;
        advance(Duration.ofMinutes(5));
        assertThat(compactions).containsExactly("10m: 1", "15m: 51", "25m: 151");
        for (int i = 0; i < 10; i++) {
            nowMillis += 60_000;
            scheduler.advance(60_000);
        }
        assertThat(compactions).hasSize(3);
    }

    @Test
    void tiny_retention_does_not_saturate_the_ticker() {
        startPeriodic(Duration.ofNanos(1));
        assertThat(scheduler.nextMillis()).isEqualTo(1);
    }
}
