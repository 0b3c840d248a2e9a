/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.api.v3electionpb.LeaderRequest;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.ProtoParser;
import dev.nightjar.core.mvcc.Change;
import dev.nightjar.server.node.Node;
import dev.nightjar.wire.RawCall;
import dev.nightjar.wire.RequestBudget;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells a client who leads, and what each leader says, until the client ends. Owned by its loop.
 *
 * <p>In turns: finds the leader and watches that key; when it is deleted, finds the next one. While nobody leads it
 * watches the whole queue, whose first key leads.
 */
final class ObserveCall implements RawCall.Listener {
    private static final Logger LOG = LoggerFactory.getLogger(ObserveCall.class);

    private final RawCall call;
    private final Node node;
    private final Contest contest;
    private final ElectionService service;
    private final Authorization authorization;
    private @Nullable ByteString name;
    private @Nullable KeyWatch watch;
    private boolean ended;

    ObserveCall(RawCall call, Node node, Contest contest, ElectionService service, Authorization authorization) {
        this.call = call;
        this.node = node;
        this.contest = contest;
        this.service = service;
        this.authorization = authorization;
    }

    @Override
    public void onMessage(ByteBuf message) {
        if (name != null) {
            end(Status.INTERNAL.withDescription("an observation takes one request message, but more came"));
            return;
        }
        ByteString asked;
        try {
            asked = ProtoParser.parseRequest(LeaderRequest.parser(), message.nioBuffer())
                    .getName();
        } catch (InvalidProtocolBufferException e) {
            end(Messages.malformed(e));
            return;
        }
        if (!call.tryRetain((long) Contest.NAME_COPIES * asked.size())) {
            end(RequestBudget.TOO_MANY_BYTES);
            return;
        }
        name = asked;
        node.afterReadBarrier(call.loop(), error -> {
            if (error != null) {
                end(Status.UNKNOWN.withDescription(error.text()));
            } else if (authorize(asked)) {
                findLeader(asked);
            }
        });
    }

    /** Ends the call if the caller may not see the election. Each new leader is a new read, as in etcd. */
    private boolean authorize(ByteString election) {
        ApiError denied = authorization.check(Contest.mayRead(election));
        if (denied != null) {
            end(authorization.status(denied));
        }
        return denied == null;
    }

    private void findLeader(ByteString election) {
        if (ended) {
            return;
        }
        try {
            node.readers().execute(() -> {
                Runnable then = readLeader(election);
                call.loop().execute(then);
            });
        } catch (RejectedExecutionException e) {
            end(Errors.status(ApiError.TOO_MANY_REQUESTS));
        }
    }

    /** On a reader thread; returns what the loop is to do then. */
    private Runnable readLeader(ByteString election) {
        try {
            long revision = node.store().publishedRevision();
            KeyValue leader = contest.leader(election);
            return () -> follow(election, leader, revision);
        } catch (RuntimeException | Error e) {
            LOG.atError().setCause(e).log("the leader of an election could not be read");
            return () -> end(Errors.status(e, UnaryCall.BROKEN));
        }
    }

    private void follow(ByteString election, @Nullable KeyValue leader, long revision) {
        if (ended || !authorize(election)) {
            return;
        }
        if (leader == null) {
            watch(
                    election,
                    Contest.prefix(election),
                    Contest.prefixEnd(election).toByteArray(),
                    revision + 1);
        } else {
            // The key was read after the revision and may be newer; if it is older, its revision may be compacted.
            long current = Math.max(revision, leader.getModRevision());
            send(leader, current);
            watch(election, leader.getKey(), new byte[0], current + 1);
        }
    }

    private void watch(ByteString election, ByteString key, byte[] end, long fromRevision) {
        boolean whole = end.length > 0;
        KeyWatch.Listener listener = new KeyWatch.Listener() {
            @Override
            public void changed(KeyWatch source, Change change) {
                if (whole || change.delete()) {
                    lost(source);
                } else {
                    send(Contest.parse(ByteBuffer.wrap(change.keyValue())), change.revision());
                }
            }

            @Override
            public void lost(KeyWatch source) {
                source.close();
                findLeader(election);
            }
        };
        watch = new KeyWatch(node, call.loop(), call::isWritable, listener).start(key.toByteArray(), end, fromRevision);
    }

    private void send(KeyValue leader, long revision) {
        call.send(Messages.frame(call, service.response(leader, revision)));
    }

    private void end(Status status) {
        if (!ended) {
            stop();
            call.finish(status, new Metadata());
        }
    }

    private void stop() {
        ended = true;
        KeyWatch open = watch;
        if (open != null) {
            open.close();
        }
    }

    @Override
    public void onWritable() {
        KeyWatch open = watch;
        if (open != null) {
            open.writable();
        }
    }

    @Override
    public void onHalfClose() {
        if (name == null) {
            end(Status.INTERNAL.withDescription("an observation takes one request message, but none came"));
        }
    }

    @Override
    public void onCancel(Status status) {
        stop();
    }
}
