/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.check;

import dev.nightjar.api.etcdserverpb.CompactionRequest;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.api.etcdserverpb.TxnResponse;
import dev.nightjar.api.etcdserverpb.WatchGrpc;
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
 * Records what all clients of one server write and what their watches are told, so that each test ends with the
 * question whether the watches kept their promises. Any thread.
 *
 * <p>What nobody on tape has written, or not been answered for, leaves a gap in history; watches are held against what
 * came before the first one. A tape that is full records no more.
 */
public final class Tape implements ClientInterceptor {
    private static final Logger LOG = LoggerFactory.getLogger(Tape.class);
    private static final Map<String, Tape> RUNNING = new ConcurrentHashMap<>();

    /** Messages and events on a tape: more than any test has that is about what watches say, and not about how fast. */
    private static final int MOST = 200_000;

    private final Map<Long, List<Operation>> writes = new TreeMap<>();
    private final List<TapedStream> streams = new ArrayList<>();
    private final List<String> contradictions = new ArrayList<>();
    private long compacted;
    private int taped;

    private Tape() {}

    /** Begins a tape for the clients that are made from now on for a server that is new. */
    public static Tape begin(String endpoint) {
        Tape tape = new Tape();
        RUNNING.put(endpoint, tape);
        return tape;
    }

    /** What a client of a server has to pass its calls through; nothing if there is no tape for it. */
    public static List<ClientInterceptor> of(String endpoint) {
        Tape tape = RUNNING.get(endpoint);
        return tape == null ? List.of() : List.of(tape);
    }

    /** Has clients of another address of the server recorded as well. */
    public static void share(String endpoint, String other) {
        Tape tape = RUNNING.get(endpoint);
        if (tape != null) {
            RUNNING.put(other, tape);
        }
    }

    /** Ends the tape. */
    public void end() {
        RUNNING.values().removeIf(this::equals);
    }

    /**
     * What the tape holds.
     *
     * @param watches that were accepted
     * @param revision up to which all is known
     */
    public record Held(int watches, long revision) {}

    /** Fails if a watch broke a promise. */
    public Held check(WatchChecks checks) {
        History history;
        List<TapedStream> taped;
        synchronized (this) {
            if (!contradictions.isEmpty()) {
                throw new AssertionError(String.join("\n", contradictions));
            }
            history = history();
            taped = List.copyOf(streams);
        }
        List<StreamLog> logs =
                taped.stream().map(stream -> stream.upTo(history.revision())).toList();
        int watches = logs.stream().mapToInt(log -> log.watches().size()).sum();
        if (watches > 0) {
            LOG.info("held {} watches against {} revisions", watches, history.revision());
        }
        checks.assertKept(logs, history);
        return new Held(watches, history.revision());
    }

    private History history() {
        History history = new History();
        for (Map.Entry<Long, List<Operation>> write : writes.entrySet()) {
            if (write.getKey() != history.revision() + 1) {
                break;
            }
            history.apply(write.getKey(), write.getValue());
        }
        history.compacted(compacted);
        return history;
    }

    /** Takes room for a message with so many events; false if there is none. */
    synchronized boolean takeRoom(int events) {
        taped = Math.min(MOST, taped + 1 + events);
        return taped < MOST;
    }

    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
        ClientCall<Q, A> call = next.newCall(method, options);
        if (method.getFullMethodName().equals(WatchGrpc.getWatchMethod().getFullMethodName())) {
            return new Taped<>(call, stream());
        }
        return method.getType() == MethodDescriptor.MethodType.UNARY ? new Taped<>(call, new Unary()) : call;
    }

    synchronized TapedStream stream() {
        TapedStream stream = new TapedStream(this);
        streams.add(stream);
        return stream;
    }

    synchronized void written(Object request, Object response) {
        switch (response) {
            case PutResponse put
            when request instanceof PutRequest asked -> wrote(put.getHeader().getRevision(), Operation.of(asked));
            case DeleteRangeResponse delete
            when request instanceof DeleteRangeRequest asked ->
                wrote(delete.getHeader().getRevision(), Operation.of(asked, delete));
            case TxnResponse txn
            when request instanceof TxnRequest asked -> wrote(txn.getHeader().getRevision(), Operation.of(asked, txn));
            default -> {
                if (request instanceof CompactionRequest asked) {
                    compacted = Math.max(compacted, asked.getRevision());
                }
            }
        }
    }

    private void wrote(long revision, @Nullable List<Operation> operations) {
        if (operations != null && !operations.isEmpty() && takeRoom(0) && writes.put(revision, operations) != null) {
            contradictions.add("two writes were told that they made revision " + revision);
        }
    }

    /** Who listens to a call. */
    interface Ear {
        void sent(Object message);

        void got(Object message);
    }

    private final class Unary implements Ear {
        private @Nullable Object request;

        @Override
        public void sent(Object message) {
            request = message;
        }

        @Override
        public void got(Object message) {
            if (request != null) {
                written(request, message);
            }
        }
    }

    private static final class Taped<Q, A> extends SimpleForwardingClientCall<Q, A> {
        private final Ear ear;

        Taped(ClientCall<Q, A> call, Ear ear) {
            super(call);
            this.ear = ear;
        }

        @Override
        public void sendMessage(Q message) {
            ear.sent(message);
            super.sendMessage(message);
        }

        @Override
        public void start(Listener<A> listener, Metadata headers) {
            super.start(
                    new SimpleForwardingClientCallListener<>(listener) {
                        @Override
                        public void onMessage(A message) {
                            ear.got(message);
                            super.onMessage(message);
                        }
                    },
                    headers);
        }
    }
}
