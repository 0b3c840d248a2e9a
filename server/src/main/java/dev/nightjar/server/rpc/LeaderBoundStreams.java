/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import dev.nightjar.core.ApiError;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RawHandler;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Headers;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * The streams of clients that want a member with a leader. When this one has had none for a while, because it is cut off
 * from the others, the streams end and the clients go elsewhere. Any thread, but for {@link #look}.
 */
public final class LeaderBoundStreams {
    /** Looks in a row that find no leader: an election may take one or two, and to come again costs a client more. */
    private static final int MOST_LOOKS = 3;

    private final Predicate<String> hasLeader;
    private final Set<Stream> streams = ConcurrentHashMap.newKeySet();

    /** For each method that has had a stream, the consecutive looks that found no leader. */
    private final Map<String, Integer> vainLooks = new ConcurrentHashMap<>();

    /** @param hasLeader see {@link CallGuard#CallGuard} */
    public LeaderBoundStreams(Predicate<String> hasLeader) {
        this.hasLeader = hasLeader;
    }

    /** Sees whether there is a leader; to be called once in each election timeout, by one thread at a time. */
    public void look() {
        vainLooks.replaceAll((method, looks) -> hasLeader.test(method) ? 0 : looks + 1);
        vainLooks.forEach((method, looks) -> {
            if (looks >= MOST_LOOKS) {
                streams.stream()
                        .filter(stream -> stream.method.equals(method))
                        .forEach(stream -> stream.loop().execute(stream::loseLeader));
            }
        });
    }

    RawCall.Listener start(String method, RawCall call, Http2Headers headers, RawHandler handler) {
        vainLooks.putIfAbsent(method, 0);
        Stream stream = new Stream(method, call);
        RawCall.Listener listener = handler.start(stream, headers);
        if (!stream.over) {
            stream.listener = listener;
            streams.add(stream);
        }
        return stream.listenThrough(listener);
    }

    /** Owned by its loop. */
    private final class Stream extends ForwardingCall {
        private final String method;
        private RawCall.Listener listener = RawCall.Listener.DEAF;
        private boolean over;

        Stream(String method, RawCall call) {
            super(call);
            this.method = method;
        }

        /** To the handler it is as if the client had gone. */
        void loseLeader() {
            if (!over) {
                Status reason = Errors.status(ApiError.NO_LEADER);
                listener.onCancel(reason);
                finish(reason, new Metadata());
            }
        }

        @Override
        protected void ended(Status status) {
            over = true;
            streams.remove(this);
        }
    }
}
