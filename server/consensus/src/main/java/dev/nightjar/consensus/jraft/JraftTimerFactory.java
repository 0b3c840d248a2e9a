/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.core.Scheduler;
import com.alipay.sofa.jraft.util.SPI;
import com.alipay.sofa.jraft.util.timer.RaftTimerFactory;
import com.alipay.sofa.jraft.util.timer.Timeout;
import com.alipay.sofa.jraft.util.timer.Timer;
import com.alipay.sofa.jraft.util.timer.TimerTask;
import dev.nightjar.base.Supervisor;
import dev.nightjar.base.TaskRunner;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs JRaft's timers on the {@link TaskRunner} of the member that is being initialized. JRaft's own timer wheels tick
 * every millisecond, and its timer tasks block for as long as the disk does. Loaded through JRaft's SPI.
 *
 * <p>The election timers count from the end of the member's last vote write, and a candidate also allows for the latency
 * of the votes. Otherwise slow disks or links would make every election time out.
 *
 * <p>A timeout that is late because the process was paused is postponed by up to its delay. The peers' messages
 * have not been read meanwhile, and the peers may have been paused too, as in a migration of their virtual machines.
 */
@SPI(name = "nightjar", priority = 100)
public final class JraftTimerFactory implements RaftTimerFactory {

    @Override
    public Timer getElectionTimer(boolean shared, String name) {
        return new MemberTimer(JraftTasks.OWNER.get().vote()::idleNanos);
    }

    @Override
    public Timer getVoteTimer(boolean shared, String name) {
        JraftTasks.Owner owner = JraftTasks.OWNER.get();
        return new MemberTimer(() -> owner.vote().idleNanos()
                - owner.latency().voteNanos(owner.vote().lastWriteNanos()));
    }

    @Override
    public Timer getStepDownTimer(boolean shared, String name) {
        return new MemberTimer();
    }

    @Override
    public Timer getSnapshotTimer(boolean shared, String name) {
        return new MemberTimer();
    }

    @Override
    public Timer createTimer(String name) {
        return new MemberTimer();
    }

    @Override
    public Scheduler getRaftScheduler(boolean shared, int workers, String name) {
        return new MemberScheduler();
    }

    @Override
    public Scheduler createScheduler(int workers, String name) {
        return new MemberScheduler();
    }

    /** Schedules one-shot timeouts. {@link #stop} does nothing, because JRaft cancels its timeouts individually. */
    private static final class MemberTimer implements Timer {
        private final Scheduler scheduler = new MemberScheduler();
        private final LongSupplier elapsedNanos;

        MemberTimer() {
            this(() -> Long.MAX_VALUE);
        }

        /** @param elapsedNanos a timeout that is due is postponed until this has reached its delay too */
        MemberTimer(LongSupplier elapsedNanos) {
            this.elapsedNanos = elapsedNanos;
        }

        @Override
        public Timeout newTimeout(TimerTask task, long delay, TimeUnit unit) {
            try {
                ScheduledTimeout timeout = new ScheduledTimeout(this, task, unit.toNanos(delay));
                timeout.schedule(timeout.delayNanos);
                return timeout;
            } catch (Error e) {
                Supervisor.reportIfError(e); // JRaft only logs it, and the timer never fires again
                throw e;
            }
        }

        @Override
        public Set<Timeout> stop() {
            return Set.of();
        }
    }

    private static final class ScheduledTimeout implements Timeout, Runnable {
        /** A timeout counts as late once it is overdue by its delay divided by this. */
        private static final int LATE_DIVISOR = 20;

        /** On an overloaded machine, every timeout is late. */
        private static final int MAX_POSTPONEMENTS = 4;

        private final MemberTimer timer;
        private final TimerTask task;
        private final long delayNanos;

        /** Completed when the timeout expires, or cancelled. */
        private final CompletableFuture<Boolean> expiry = new CompletableFuture<>();

        private final AtomicInteger postponements = new AtomicInteger();
        private volatile @Nullable ScheduledFuture<?> future;

        ScheduledTimeout(MemberTimer timer, TimerTask task, long delayNanos) {
            this.timer = timer;
            this.task = task;
            this.delayNanos = delayNanos;
        }

        void schedule(long nanos) {
            future = timer.scheduler.schedule(this, nanos, TimeUnit.NANOSECONDS);
        }

        @Override
        public void run() {
            long remainingNanos = delayNanos - timer.elapsedNanos.getAsLong();
            ScheduledFuture<?> due = future;
            long lateNanos = due == null ? 0 : -due.getDelay(TimeUnit.NANOSECONDS);
            if (remainingNanos <= 0
                    && lateNanos > delayNanos / LATE_DIVISOR
                    && postponements.incrementAndGet() <= MAX_POSTPONEMENTS) {
                remainingNanos = Math.min(lateNanos, delayNanos);
            }
            if (remainingNanos > 0 && !isCancelled()) {
                schedule(remainingNanos);
                return;
            }
            if (!expiry.complete(true)) {
                return;
            }
            try {
                task.run(this);
            } catch (Exception e) {
                // JRaft's tasks catch and log their own exceptions.
                throw new IllegalStateException("timer task failed", e);
            }
        }

        @Override
        public Timer timer() {
            return timer;
        }

        @Override
        public TimerTask task() {
            return task;
        }

        @Override
        public boolean isExpired() {
            return expiry.isDone() && !isCancelled();
        }

        @Override
        public boolean isCancelled() {
            return expiry.isCancelled();
        }

        @Override
        public boolean cancel() {
            Future<?> scheduled = future;
            if (scheduled != null) {
                scheduled.cancel(false);
            }
            return expiry.cancel(false);
        }
    }

    private static final class MemberScheduler implements Scheduler {
        private final JraftTasks.Owner owner = JraftTasks.OWNER.get();

        /** Throws {@code RejectedExecutionException} once the member is closed, as JRaft expects. */
        @Override
        public ScheduledFuture<?> schedule(Runnable command, long delay, TimeUnit unit) {
            return owner.tasks()
                    .schedule(() -> ScopedValue.where(JraftTasks.OWNER, owner).run(command), delay, unit);
        }

        @Override
        public ScheduledFuture<?> scheduleAtFixedRate(Runnable command, long first, long period, TimeUnit unit) {
            throw new UnsupportedOperationException("a node has no periodic tasks");
        }

        @Override
        public ScheduledFuture<?> scheduleWithFixedDelay(Runnable command, long first, long delay, TimeUnit unit) {
            throw new UnsupportedOperationException("a node has no periodic tasks");
        }

        @Override
        public void shutdown() {}
    }
}
