/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.RequestOp;
import dev.nightjar.api.etcdserverpb.TxnRequest;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.api.v3electionpb.CampaignRequest;
import dev.nightjar.api.v3electionpb.CampaignResponse;
import dev.nightjar.api.v3electionpb.LeaderKey;
import dev.nightjar.api.v3electionpb.LeaderRequest;
import dev.nightjar.api.v3electionpb.LeaderResponse;
import dev.nightjar.api.v3electionpb.ProclaimRequest;
import dev.nightjar.api.v3electionpb.ProclaimResponse;
import dev.nightjar.api.v3electionpb.ResignRequest;
import dev.nightjar.api.v3electionpb.ResignResponse;
import dev.nightjar.server.node.Node;
import dev.nightjar.wire.RawCall;
import io.netty.buffer.ByteBuf;
import java.util.function.LongFunction;

/** The Election service, for clients that have no library for that. On the calls' loops; see {@link Contest}. */
public final class ElectionService {
    private static final String NO_KEY = "\"leader\" field must be provided";
    private static final String NOT_LEADER = "election: not leader";
    private static final String NO_LEADER = "election: no leader";

    private final Node node;
    private final HeaderWriter headers;
    private final Contest contest;

    public ElectionService(
            Node node, HeaderWriter headers, LeaseService leases, Authority authority, SizeLimit maxSize) {
        this.node = node;
        this.headers = headers;
        this.contest = new Contest(node, leases, authority, maxSize);
    }

    private void reply(UnaryCall call, MessageLite response) {
        call.reply(Messages.frame(call.raw(), response));
    }

    /** {@code Election.Campaign}: answers when the client leads. */
    void campaign(UnaryCall call, ByteBuf message) {
        CampaignRequest request = call.parse(CampaignRequest.parser(), message);
        if (request == null) {
            return;
        }
        ByteString name = request.getName();
        contest.enter(
                call,
                name,
                request.getLease(),
                request.getValue(),
                (place, revision) -> contest.awaitTurn(call, name, place, () -> elected(call, name, place, revision)));
    }

    private void elected(UnaryCall call, ByteString name, Contest.Place place, long revision) {
        reply(
                call,
                CampaignResponse.newBuilder()
                        .setHeader(headers.message(revision))
                        .setLeader(LeaderKey.newBuilder()
                                .setName(name)
                                .setKey(place.key())
                                .setRev(place.createRevision())
                                .setLease(place.lease()))
                        .build());
    }

    /** {@code Election.Proclaim}: the leader's new value. */
    void proclaim(UnaryCall call, ByteBuf message) {
        ProclaimRequest request = call.parse(ProclaimRequest.parser(), message);
        if (request == null) {
            return;
        }
        if (!request.hasLeader()) {
            Contest.fail(call, NO_KEY);
            return;
        }
        LeaderKey leader = request.getLeader();
        LongFunction<TxnRequest> put = lease ->
                Contest.putIfCreatedAt(new Contest.Place(leader.getKey(), lease, leader.getRev()), request.getValue());
        contest.withLease(call, leader.getLease(), put, lease -> proclaim(call, put.apply(lease)));
    }

    private void proclaim(UnaryCall call, TxnRequest put) {
        contest.write(call, put, result -> {
            if (result.response().getSucceeded()) {
                reply(
                        call,
                        ProclaimResponse.newBuilder()
                                .setHeader(headers.message(result.revision()))
                                .build());
            } else {
                Contest.fail(call, NOT_LEADER);
            }
        });
    }

    private static Contest.Place place(LeaderKey leader) {
        return new Contest.Place(leader.getKey(), leader.getLease(), leader.getRev());
    }

    /** {@code Election.Resign}; no error if the client did not lead. */
    void resign(UnaryCall call, ByteBuf message) {
        ResignRequest request = call.parse(ResignRequest.parser(), message);
        if (request == null) {
            return;
        }
        if (!request.hasLeader()) {
            Contest.fail(call, NO_KEY);
            return;
        }
        DeleteRangeRequest delete = DeleteRangeRequest.newBuilder()
                .setKey(request.getLeader().getKey())
                .build();
        contest.write(
                call,
                Contest.ifCreatedAt(
                        place(request.getLeader()), RequestOp.newBuilder().setRequestDeleteRange(delete)),
                result -> reply(
                        call,
                        ResignResponse.newBuilder()
                                .setHeader(headers.message(result.revision()))
                                .build()));
    }

    /** {@code Election.Leader}. */
    void leader(UnaryCall call, ByteBuf message) {
        LeaderRequest request = call.parse(LeaderRequest.parser(), message);
        if (request != null) {
            call.afterReadBarrier(node, () -> leader(call, request.getName()));
        }
    }

    private void leader(UnaryCall call, ByteString name) {
        if (!call.reauthorize(Contest.mayRead(name))) {
            return;
        }
        call.reauthorizeBeforeResponse(Contest.mayRead(name));
        call.onReader(node, () -> {
            KeyValue leader = contest.leader(name);
            LeaderResponse response =
                    leader == null ? null : response(leader, node.store().publishedRevision());
            return () -> call.lastStep(() -> {
                if (response == null) {
                    Contest.fail(call, NO_LEADER);
                } else {
                    reply(call, response);
                }
            });
        });
    }

    LeaderResponse response(KeyValue leader, long revision) {
        return LeaderResponse.newBuilder()
                .setHeader(headers.message(revision))
                .setKv(leader)
                .build();
    }

    /** {@code Election.Observe}. */
    RawCall.Listener observe(RawCall call, Authorization authorization) {
        return new ObserveCall(call, node, contest, this, authorization);
    }
}
