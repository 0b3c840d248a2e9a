/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records the writes and watch streams of all clients of one server, so that the watch guarantees can be checked at the
 * end of every test. Thread-safe.
 *
 * <p>A write that was not recorded, or that received no response, leaves a gap in the history. Watches are checked only
 * up to the first gap. Recording stops at a fixed capacity.
 */
public final class TrafficRecorder implements ClientInterceptor {
    private static final Logger LOG = LoggerFactory.getLogger(TrafficRecorder.class);
    private static final Map<String, TrafficRecorder> BY_ENDPOINT = new ConcurrentHashMap<>();

    /** Capacity in messages plus events. Sufficient for all functional tests; only load tests exceed it. */
    private static final int CAPACITY = 200_000;

    private final Map<Long, List<Operation>> writes = new TreeMap<>();
    private final List<RecordedStream> streams = new ArrayList<>();
    private final List<String> conflicts = new ArrayList<>();
    private long compactedRevision;
    private int size;

    private TrafficRecorder() {}

    /** Starts recording the clients that are subsequently created for this endpoint. The server must be empty. */
    public static TrafficRecorder start(String endpoint) {
        TrafficRecorder recorder = new TrafficRecorder();
        BY_ENDPOINT.put(endpoint, recorder);
        return recorder;
    }

    /**
     * Returns the interceptors that a client of this endpoint must install; empty if the endpoint is not being
     * recorded.
     */
    public static List<ClientInterceptor> interceptorsFor(String endpoint) {
        TrafficRecorder recorder = BY_ENDPOINT.get(endpoint);
        return recorder == null ? List.of() : List.of(recorder);
    }

    /** Also records the clients of {@code other}, which is another address of the same server. */
    public static void addEndpoint(String endpoint, String other) {
        TrafficRecorder recorder = BY_ENDPOINT.get(endpoint);
        if (recorder != null) {
            BY_ENDPOINT.put(other, recorder);
        }
    }

    /** Stops recording new clients. */
    public void stop() {
        BY_ENDPOINT.values().removeIf(this::equals);
    }

    /**
     * The extent of a check.
     *
     * @param watches number of watches that were created
     * @param revision last revision before the first gap in the history
     */
    public record Summary(int watches, long revision) {}

    /** Checks the recorded watches and throws {@link AssertionError} on any violation. */
    public Summary check(WatchChecks checks) {
        History history;
        List<RecordedStream> snapshot;
        synchronized (this) {
            if (!conflicts.isEmpty()) {
                throw new AssertionError(String.join("\n", conflicts));
            }
            history = history();
            snapshot = List.copyOf(streams);
        }
        List<StreamLog> logs = snapshot.stream()
                .map(stream -> stream.replayUpTo(history.revision()))
                .toList();
        int watches = logs.stream().mapToInt(log -> log.watches().size()).sum();
        if (watches > 0) {
            LOG.info("checking {} watches against {} revisions", watches, history.revision());
        }
        checks.assertNoViolations(logs, history);
        return new Summary(watches, history.revision());
    }

    private History history() {
        History history = new History();
        for (Map.Entry<Long, List<Operation>> write : writes.entrySet()) {
            if (write.getKey() != history.revision() + 1) {
                break;
            }
            history.apply(write.getKey(), write.getValue());
        }
        history.recordCompaction(compactedRevision);
        return history;
    }

    /** Reserves capacity for one message and its events. Returns false if the recording is full. */
    synchronized boolean tryReserve(int events) {
        size = Math.min(CAPACITY, size + 1 + events);
        return size < CAPACITY;
    }

    @Override
    public <ReqT, RespT> ClientCall<ReqT, RespT> interceptCall(
            MethodDescriptor<ReqT, RespT> method, CallOptions options, Channel next) {
        ClientCall<ReqT, RespT> call = next.newCall(method, options);
        if (method.getFullMethodName().equals(WatchGrpc.getWatchMethod().getFullMethodName())) {
            return new RecordingCall<>(call, newStream());
        }
        return method.getType() == MethodDescriptor.MethodType.UNARY
                ? new RecordingCall<>(call, new UnaryListener())
                : call;
    }

    synchronized RecordedStream newStream() {
        RecordedStream stream = new RecordedStream(this);
        streams.add(stream);
        return stream;
    }

    synchronized void onUnaryCall(Object request, Object response) {
        switch (response) {
            case PutResponse put
            when request instanceof PutRequest putRequest ->
                recordWrite(put.getHeader().getRevision(), Operation.of(putRequest));
            case DeleteRangeResponse delete
            when request instanceof DeleteRangeRequest deleteRequest ->
                recordWrite(delete.getHeader().getRevision(), Operation.of(deleteRequest, delete));
            case TxnResponse txn
            when request instanceof TxnRequest txnRequest ->
                recordWrite(txn.getHeader().getRevision(), Operation.of(txnRequest, txn));
            default -> {
                if (request instanceof CompactionRequest compaction) {
                    compactedRevision = Math.max(compactedRevision, compaction.getRevision());
                }
            }
        }
    }

    private void recordWrite(long revision, @Nullable List<Operation> operations) {
        if (operations != null && !operations.isEmpty() && tryReserve(0) && writes.put(revision, operations) != null) {
            conflicts.add("two writes were acknowledged with revision " + revision);
        }
    }

    /** Receives the messages of one call. */
    interface MessageListener {
        void onRequest(Object message);

        void onResponse(Object message);
    }

    private final class UnaryListener implements MessageListener {
        private @Nullable Object request;

        @Override
        public void onRequest(Object message) {
            request = message;
        }

        @Override
        public void onResponse(Object message) {
            if (request != null) {
                onUnaryCall(request, message);
            }
        }
    }

    private static final class RecordingCall<ReqT, RespT> extends SimpleForwardingClientCall<ReqT, RespT> {
        private final MessageListener messageListener;

        RecordingCall(ClientCall<ReqT, RespT> call, MessageListener messageListener) {
            super(call);
            this.messageListener = messageListener;
        }

        @Override
        public void sendMessage(ReqT message) {
            messageListener.onRequest(message);
            super.sendMessage(message);
        }

        @Override
        public void start(Listener<RespT> listener, Metadata headers) {
            super.start(
                    new SimpleForwardingClientCallListener<>(listener) {
                        @Override
                        public void onMessage(RespT message) {
                            messageListener.onResponse(message);
                            super.onMessage(message);
                        }
                    },
                    headers);
        }
    }
}
