/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.metrics;

import dev.nightjar.base.LogRateLimiter;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import java.time.Duration;
import java.util.concurrent.atomic.LongAdder;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Records Raft log I/O, late heartbeats and snapshot transfers, and logs warnings for slow ones. Thread-safe. */
public final class LogMetrics implements LogObserver {
    private static final Logger LOG = LoggerFactory.getLogger(LogMetrics.class);

    /** etcd's threshold for the same warning. */
    private static final Duration SLOW_SYNC_THRESHOLD = Duration.ofSeconds(1);

    private final Metrics metrics;
    private final LongAdder bytes = new LongAdder();
    private final LogRateLimiter logLimiter = new LogRateLimiter(System::nanoTime);

    private volatile Runnable snapshotRejectionListener = () -> {};

    public LogMetrics(Metrics metrics) {
        this.metrics = metrics;
        metrics.walWriteBytes.bind(bytes::sum);
    }

    /** Sets the listener to run when a follower rejects a snapshot from this member. */
    public void onSnapshotRejected(Runnable listener) {
        snapshotRejectionListener = listener;
    }

    @Override
    public void onWrite(long writtenBytes, long nanos) {
        bytes.add(writtenBytes);
        metrics.walWriteDuration.observe(Metrics.seconds(nanos));
    }

    @Override
    public void onSync(long nanos) {
        if (nanos > SLOW_SYNC_THRESHOLD.toNanos()) {
            LOG.atWarn()
                    .addKeyValue("took", Duration.ofNanos(nanos))
                    .addKeyValue("expected-duration", SLOW_SYNC_THRESHOLD)
                    .log("slow fdatasync");
        }
        metrics.walFsyncDuration.observe(Metrics.seconds(nanos));
    }

    @Override
    public void onLateHeartbeat(MemberId follower, long nanos) {
        metrics.lateHeartbeats.inc();
        if (logLimiter.tryAcquire(follower.toString())) {
            LOG.atWarn()
                    .addKeyValue("to", follower.toString())
                    .addKeyValue("exceeded-duration", Duration.ofNanos(nanos))
                    .log("leader failed to send out heartbeat on time; took too long, leader is overloaded likely from"
                            + " slow disk");
        }
    }

    @Override
    public void onSnapshotSaveFailure() {
        metrics.snapshotSaveFailures.inc();
    }

    @Override
    public Transfer onSnapshotSend(MemberId follower) {
        Transfer transfer = startTransfer(metrics.snapshotSends, "sent database snapshot", follower);
        return new Transfer() {
            @Override
            public void onComplete(boolean succeeded) {
                transfer.onComplete(succeeded);
            }

            @Override
            public void onRejected() {
                snapshotRejectionListener.run();
            }
        };
    }

    @Override
    public Transfer onSnapshotReceive(MemberId leader) {
        return startTransfer(metrics.snapshotReceives, "received and saved database snapshot", leader);
    }

    private static Transfer startTransfer(Metrics.SnapshotTransfers transfers, String message, MemberId peer) {
        long startNanos = System.nanoTime();
        String peerId = peer.toString();
        transfers.inFlight().labelValues(peerId).inc();
        return succeeded -> {
            long nanos = System.nanoTime() - startNanos;
            transfers.inFlight().labelValues(peerId).dec();
            (succeeded ? transfers.successes() : transfers.failures())
                    .labelValues(peerId)
                    .inc();
            if (succeeded) {
                transfers.duration().labelValues(peerId).observe(Metrics.seconds(nanos));
                LOG.atInfo()
                        .addKeyValue("remote-peer-id", peerId)
                        .addKeyValue("took", Duration.ofNanos(nanos))
                        .log(message);
            }
        };
    }
}
