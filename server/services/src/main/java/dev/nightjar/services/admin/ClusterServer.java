/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import com.google.protobuf.Message;
import dev.nightjar.bootstrap.MemberIds;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.config.Version;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberAddResponse;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.MemberPromoteResponse;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveResponse;
import dev.nightjar.proto.etcdserverpb.MemberUpdateRequest;
import dev.nightjar.proto.etcdserverpb.MemberUpdateResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.v1.AddReplicaRequest;
import dev.nightjar.proto.v1.AddReplicaResponse;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.DescribeClusterResponse;
import dev.nightjar.proto.v1.DescribeVersionResponse;
import dev.nightjar.proto.v1.MemberInfo;
import dev.nightjar.proto.v1.MemberStatus;
import dev.nightjar.replication.ClusterAdmin;
import dev.nightjar.replication.RaftStatus;
import dev.nightjar.services.AccessPolicy;
import dev.nightjar.services.Authorization;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.MethodRegistry;
import dev.nightjar.services.Request;
import dev.nightjar.services.RequestObserver;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.MemberChange;
import dev.nightjar.state.apply.Result;
import dev.nightjar.state.cluster.MemberRegistry;
import java.time.InstantSource;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Cluster service and the Admin methods for members. As in etcd, the member that receives a change applies
 * {@code --strict-reconfig-check} to it. The leader and the member registry check everything else.
 */
public final class ClusterServer implements MethodRegistry.Service {

    private static final Logger LOG = LoggerFactory.getLogger(ClusterServer.class);
    private static final long RECHECK_MILLIS = 50;

    private final ClusterAdmin admin;
    private final MemberRegistry memberRegistry;
    private final RaftStatus raft;
    private final HeaderWriter headers;
    private final ServerConfig.Reconfig config;
    private final boolean membersJoinByThemselves;
    private final InstantSource clock;
    private final RequestObserver observer;

    /** @param clock an input to the IDs of new members */
    public ClusterServer(
            ClusterAdmin admin,
            MemberRegistry memberRegistry,
            RaftStatus raft,
            HeaderWriter headers,
            ServerConfig.Cluster config,
            InstantSource clock,
            RequestObserver observer) {
        this.admin = admin;
        this.memberRegistry = memberRegistry;
        this.raft = raft;
        this.headers = headers;
        this.config = config.reconfig();
        this.membersJoinByThemselves = config.isAuto();
        this.clock = clock;
        this.observer = observer;
    }

    @Override
    public void register(MethodRegistry registry) {
        registry.described(ClusterGrpc.getMemberListMethod(), AccessPolicy.USER, this::memberList);
        registry.unary(ClusterGrpc.getMemberAddMethod(), AccessPolicy.ROOT_PROPOSAL, this::memberAdd);
        registry.unary(ClusterGrpc.getMemberRemoveMethod(), AccessPolicy.ROOT_PROPOSAL, this::memberRemove);
        registry.unary(ClusterGrpc.getMemberUpdateMethod(), AccessPolicy.ROOT_PROPOSAL, this::memberUpdate);
        registry.unary(ClusterGrpc.getMemberPromoteMethod(), AccessPolicy.ROOT_PROPOSAL, this::memberPromote);
        registry.unary(AdminGrpc.getAddReplicaMethod(), AccessPolicy.ROOT_PROPOSAL, this::addReplica);
        registry.unary(
                AdminGrpc.getDescribeClusterMethod(),
                AccessPolicy.ROOT_MAINTENANCE,
                (call, _) -> describeCluster(call));
        registry.unary(AdminGrpc.getDescribeVersionMethod(), AccessPolicy.USER, (call, _) -> describeVersion(call));
    }

    private Request memberList(UnaryCall call, MemberListRequest request) {
        Runnable respond = () -> call.respond(MemberListResponse.newBuilder()
                .setHeader(header())
                .addAllMembers(memberRegistry.all())
                .build());
        return Request.of(respond).barrier(request.getLinearizable() ? Request.Barrier.CLUSTER : Request.Barrier.NONE);
    }

    private void describeVersion(UnaryCall call) {
        call.respond(DescribeVersionResponse.newBuilder()
                .setMemberId(raft.identity().memberId().value())
                .setNightjarVersion(Version.NIGHTJAR)
                .build());
    }

    private void describeCluster(UnaryCall call) {
        call.reauthorizeBeforeResponse(Authorization.Check.NONE);
        var _ = admin.statuses()
                .collect()
                .thenAcceptAsync(
                        statuses -> call.runStep(() -> call.respond(clusterDescription(statuses))), call.eventLoop());
    }

    private DescribeClusterResponse clusterDescription(Map<MemberId, MemberStatus> statuses) {
        DescribeClusterResponse.Builder response = DescribeClusterResponse.newBuilder()
                .setClusterId(raft.identity().clusterId())
                .setMemberId(raft.identity().memberId().value());
        for (Member member : memberRegistry.all()) {
            MemberInfo info = describe(member);
            MemberStatus status = statuses.get(new MemberId(member.getID()));
            response.addMembers(
                    status == null ? info : info.toBuilder().setStatus(status).build());
        }
        return response.build();
    }

    private void memberAdd(UnaryCall call, MemberAddRequest request) {
        Member added = newMember(call, request.getPeerURLsList(), request.getIsLearner());
        if (added == null) {
            return;
        }
        // Several removals can be undone at once. These learners hold the place for members that join by themselves.
        boolean undoesRemoval =
                membersJoinByThemselves && !Collections.disjoint(memberRegistry.blockedUrls(), added.getPeerURLsList());
        change(
                call,
                cluster -> cluster.checkAdd(request.getIsLearner()),
                new MemberChange(MemberChange.Kind.ADD, added, undoesRemoval ? Long.MAX_VALUE : config.maxLearners()),
                members -> MemberAddResponse.newBuilder()
                        .setHeader(header())
                        .setMember(added)
                        .addAllMembers(members));
    }

    /** The strict check does not apply, because a replica never affects the quorum. */
    private void addReplica(UnaryCall call, AddReplicaRequest request) {
        Member added = newMember(call, request.getPeerUrlsList(), true);
        if (added == null) {
            return;
        }
        change(
                call,
                _ -> null,
                new MemberChange(MemberChange.Kind.ADD_REPLICA, added, config.maxReadReplicas()),
                members -> AddReplicaResponse.newBuilder()
                        .setClusterId(raft.identity().clusterId())
                        .setMember(describe(added))
                        .addAllMembers(members.stream().map(this::describe).toList()));
    }

    private MemberInfo describe(Member member) {
        MemberInfo.Role role;
        if (member.getIsLearner()) {
            role = memberRegistry.isReplica(member.getID()) ? MemberInfo.Role.READ_REPLICA : MemberInfo.Role.LEARNER;
        } else {
            role = new MemberId(member.getID()).equals(raft.status().leader())
                    ? MemberInfo.Role.LEADER
                    : MemberInfo.Role.FOLLOWER;
        }
        return MemberInfo.newBuilder()
                .setId(member.getID())
                .setName(member.getName())
                .addAllPeerUrls(member.getPeerURLsList())
                .addAllClientUrls(member.getClientURLsList())
                .setRole(role)
                .build();
    }

    /** Returns a member with a new ID, or null after failing the call if a URL is invalid. */
    private @Nullable Member newMember(UnaryCall call, List<String> peerUrls, boolean learner) {
        List<ServerUrl> urls;
        try {
            urls = ServerUrl.parseAll(peerUrls);
        } catch (ConfigException e) {
            LOG.debug("invalid peer URLs for a new member", e);
            call.fail(ApiError.MEMBER_URLS_INVALID);
            return null;
        }
        return Member.newBuilder()
                .setID(newMemberId(urls).value())
                .addAllPeerURLs(ServerUrl.toStrings(urls))
                .setIsLearner(learner)
                .build();
    }

    /** Skips the IDs of removed members, which would recur if a member is re-added within the same second. */
    private MemberId newMemberId(List<ServerUrl> urls) {
        for (long second = clock.instant().getEpochSecond(); ; second++) {
            MemberId id = MemberIds.memberId(urls, Long.toString(second));
            if (!memberRegistry.removed().containsKey(id.value())) {
                return id;
            }
        }
    }

    private void memberRemove(UnaryCall call, MemberRemoveRequest request) {
        change(
                call,
                cluster -> cluster.checkRemove(new MemberId(request.getID())),
                changeOf(MemberChange.Kind.REMOVE, request.getID(), List.of()),
                members -> MemberRemoveResponse.newBuilder().setHeader(header()).addAllMembers(members));
    }

    private void memberUpdate(UnaryCall call, MemberUpdateRequest request) {
        change(
                call,
                _ -> null,
                changeOf(MemberChange.Kind.UPDATE, request.getID(), request.getPeerURLsList()),
                members -> MemberUpdateResponse.newBuilder().setHeader(header()).addAllMembers(members));
    }

    private void memberPromote(UnaryCall call, MemberPromoteRequest request) {
        Member member = memberRegistry.find(request.getID());
        change(
                call,
                cluster -> member != null && member.getIsLearner() && !memberRegistry.isReplica(member.getID())
                        ? cluster.checkPromote()
                        : null,
                changeOf(MemberChange.Kind.PROMOTE, request.getID(), List.of()),
                members ->
                        MemberPromoteResponse.newBuilder().setHeader(header()).addAllMembers(members));
    }

    private static MemberChange changeOf(MemberChange.Kind kind, long id, List<String> peerUrls) {
        return new MemberChange(
                kind, Member.newBuilder().setID(id).addAllPeerURLs(peerUrls).build(), 0);
    }

    /** Evaluates the strict check as it will be after the given time, if no connection changes until then. */
    private @Nullable ApiError check(Function<StrictReconfigCheck, @Nullable ApiError> rule, long afterNanos) {
        if (!config.strictCheck()) {
            return null;
        }
        return rule.apply(new StrictReconfigCheck(
                memberRegistry.all(),
                raft.identity().memberId(),
                admin.connectedSinceNanos(),
                System.nanoTime() + afterNanos));
    }

    private void change(
            UnaryCall call,
            Function<StrictReconfigCheck, @Nullable ApiError> rule,
            MemberChange change,
            Function<List<Member>, Message.Builder> response) {
        ApiError error = check(rule, 0);
        if (error != null && check(rule, StrictReconfigCheck.CONNECT_GRACE_NANOS) == null) {
            Runnable retry = () -> {
                if (call.reauthorize()) {
                    change(call, rule, change, response);
                }
            };
            var _ = call.eventLoop().schedule(() -> call.runStep(retry), RECHECK_MILLIS, TimeUnit.MILLISECONDS);
            return;
        }
        if (error != null) {
            LOG.atWarn()
                    .addKeyValue("change", change.kind())
                    .addKeyValue("member-id", Long.toHexString(change.member().getID()))
                    .addKeyValue("error", error.text())
                    .log("rejecting membership change");
            recordPromotion(change, error);
            call.fail(error);
            return;
        }
        BiConsumer<Result, Throwable> onComplete = (result, failure) -> call.runStep(() -> {
            if (result instanceof Result.MembersChanged changed) {
                recordPromotion(change, null);
                call.respond(response.apply(changed.members()).build());
            } else if (result instanceof Result.Failed failed) {
                recordPromotion(change, failed.error());
                call.fail(failed.error());
            } else {
                throw new IllegalStateException("unexpected result of a membership change: " + result, failure);
            }
        });
        var _ = admin.membership().submit(change).whenCompleteAsync(onComplete, call.eventLoop());
    }

    private void recordPromotion(MemberChange change, @Nullable ApiError error) {
        if (change.kind() == MemberChange.Kind.PROMOTE) {
            observer.onPromotion(error);
        }
    }

    /** As in etcd, the headers of this service carry no revision. */
    private ResponseHeader header() {
        return headers.message(0);
    }
}
