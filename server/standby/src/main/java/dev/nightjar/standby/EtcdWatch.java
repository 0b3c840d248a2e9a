/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.ExtensionRegistryLite;
import com.google.protobuf.WireFormat;
import dev.nightjar.base.ThreadTracker;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.standby.SourceMember.Responses;
import dev.nightjar.standby.policy.OperationResult;
import dev.nightjar.standby.policy.OperationResult.StreamEnd;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A watch of all keys of an etcd. It never applies backpressure, because a watcher that falls behind slows etcd down
 * (see {@code SourceCosts}). A thread reads the responses into a queue, and cancels the watch when it cannot keep
 * reading. Thread-safe, except that one thread copies and closes.
 */
final class EtcdWatch implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(EtcdWatch.class);

    private static final long MAX_HEAP_BYTES = 4 << 20;
    private static final long MAX_FILE_BYTES = 4L << 30;

    /**
     * If the process was suspended for longer, the watch is canceled: etcd may hold a backlog, and would send it if
     * reading continued.
     */
    private static final Duration MAX_PAUSE = Duration.ofSeconds(2);

    private final Responses responses;
    private final SpillingQueue queue;
    private final Semaphore signals = new Semaphore(0);
    private final ThreadTracker threads = new ThreadTracker();

    private volatile boolean stopped;
    private volatile long receivedRevision;

    /** A {@link StreamEnd} or a failure, once no response will be added to the queue. */
    private volatile @Nullable OperationResult end;

    /**
     * Opens the watch, and starts to read it.
     *
     * @param fromRevision 0 for the member's next revision
     */
    EtcdWatch(SourceMember member, long fromRevision, Path directory) {
        responses = member.watchFrom(fromRevision);
        WatchResponse created = Rpc.parse(WatchResponse.parser(), responses.take(SourceMember.TIMEOUT));
        receivedRevision = fromRevision == 0 ? created.getHeader().getRevision() : fromRevision - 1;
        queue = new SpillingQueue(directory.resolve("changes"), MAX_HEAP_BYTES, MAX_FILE_BYTES);
        threads.start("nightjar-standby-watch", this::run);
    }

    long receivedRevision() {
        return receivedRevision;
    }

    /** Cancels the watch. What has been received can still be copied. */
    void stop() {
        stopped = true;
        responses.wake();
    }

    private void run() {
        OperationResult result = StreamEnd.BEHIND;
        try (responses) {
            receive();
        } catch (RpcException e) {
            result = Errors.isResponseTooLarge(e.status())
                    ? StreamEnd.RESPONSE_TOO_LARGE
                    : StandbyException.of(e).toResult();
        } catch (IOException e) {
            LOG.atWarn().addKeyValue("error", FileErrors.describe(e)).log("cannot buffer the source's changes");
        } catch (RuntimeException e) {
            result = StandbyException.of(e).toResult();
        } finally {
            end = result;
            signals.release();
        }
    }

    private void receive() throws IOException {
        long readNanos = System.nanoTime();
        while (!stopped && System.nanoTime() - readNanos < MAX_PAUSE.toNanos()) {
            readNanos = System.nanoTime();
            byte[] message = responses.poll();
            if (message == null) {
                var _ = responses.await(StandbyLog.POLL_MILLIS);
                continue;
            }
            long revision = lastRevisionOf(message);
            if (revision > 0) {
                if (!queue.offer(message)) {
                    return;
                }
                receivedRevision = revision;
                signals.release();
            }
        }
    }

    /**
     * Returns the revision of a response's last event, or 0 if it has none. Throws if the response cancels the watch.
     */
    private static long lastRevisionOf(byte[] message) throws IOException {
        CodedInputStream input = CodedInputStream.newInstance(message);
        int lastEvent = -1;
        for (int tag = input.readTag(); tag != 0; tag = input.readTag()) {
            lastEvent = isEvent(tag) ? input.getTotalBytesRead() : lastEvent;
            input.skipField(tag);
        }
        if (lastEvent >= 0) {
            return readEvent(CodedInputStream.newInstance(message, lastEvent, message.length - lastEvent))
                    .getKv()
                    .getModRevision();
        }
        WatchResponse response = WatchResponse.parseFrom(message);
        if (response.getCanceled()) {
            throw StandbyException.transientFailure(
                    response.getCompactRevision() != 0
                            ? "the source has compacted revisions that the standby needs"
                            : "the source has canceled the watch: " + response.getCancelReason());
        }
        return 0;
    }

    /** Parses one event at a time, because all of them would take many times the size of the response. */
    static void forEachEvent(byte[] response, Consumer<Event> action) throws IOException {
        CodedInputStream input = CodedInputStream.newInstance(response);
        for (int tag = input.readTag(); tag != 0; tag = input.readTag()) {
            if (isEvent(tag)) {
                action.accept(readEvent(input));
            } else {
                input.skipField(tag);
            }
        }
    }

    private static boolean isEvent(int tag) {
        return WireFormat.getTagFieldNumber(tag) == WatchResponse.EVENTS_FIELD_NUMBER;
    }

    private static Event readEvent(CodedInputStream input) throws IOException {
        return input.readMessage(Event.parser(), ExtensionRegistryLite.getEmptyRegistry());
    }

    /** Proposes the changes until the watch has ended and the queue is empty, or the standby has no space. */
    OperationResult copy(StandbyLog log, BooleanSupplier hasSpace) throws IOException, InterruptedException {
        ChangeWriter writer = new ChangeWriter(log, signals::release);
        OperationResult result = null;
        while (result == null) {
            log.requireLeading();
            OperationResult ended = end;
            byte[] response = queue.poll();
            if (!hasSpace.getAsBoolean()) {
                stop();
                result = StreamEnd.NO_SPACE;
            } else if (response != null) {
                forEachEvent(response, writer::add);
                writer.endRevision();
            } else if (ended != null) {
                result = ended;
            } else {
                writer.onIdle();
                var _ = signals.tryAcquire(StandbyLog.POLL_MILLIS, TimeUnit.MILLISECONDS);
                var _ = signals.drainPermits();
            }
        }
        writer.finish();
        return result;
    }

    @Override
    public void close() throws IOException {
        stop();
        threads.join();
        queue.close();
    }
}
