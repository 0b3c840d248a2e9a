/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import com.google.protobuf.MessageLite;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.api.etcdserverpb.MemberAddRequest;
import dev.nightjar.api.etcdserverpb.MemberAddResponse;
import dev.nightjar.api.etcdserverpb.MemberListRequest;
import dev.nightjar.api.etcdserverpb.MemberListResponse;
import dev.nightjar.api.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.api.etcdserverpb.MemberPromoteResponse;
import dev.nightjar.api.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.api.etcdserverpb.MemberRemoveResponse;
import dev.nightjar.api.etcdserverpb.MemberUpdateRequest;
import dev.nightjar.api.etcdserverpb.MemberUpdateResponse;
import dev.nightjar.api.etcdserverpb.ResponseHeader;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.MemberChange;
import dev.nightjar.core.apply.Result;
import dev.nightjar.server.config.ConfigException;
import dev.nightjar.server.config.MemberIds;
import dev.nightjar.server.config.ServerConfig;
import dev.nightjar.server.config.ServerUrl;
import dev.nightjar.server.node.Node;
import io.netty.buffer.ByteBuf;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The Cluster service. The member that receives a change applies {@code --strict-reconfig-check} to it, as in etcd; the
 * leader and the registry check the rest. Runs on the calls' loops.
 */
public final class ClusterService {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterService.class);

    private static final long RECHECK_MILLIS = 50;

    /** One of the checks of {@link StrictReconfiguration}. */
    private interface StrictRule {
        @Nullable
        ApiError check(StrictReconfiguration state);
    }

    private final Node node;
    private final HeaderWriter headers;
    private final ServerConfig.Changes rules;
    private final InstantSource clock;
    private final RequestObserver observer;

    /** @param clock makes the ids of new members differ */
    public ClusterService(
            Node node,
            HeaderWriter headers,
            ServerConfig.Changes rules,
            InstantSource clock,
            RequestObserver observer) {
        this.observer = observer;
        this.node = node;
        this.headers = headers;
        this.rules = rules;
        this.clock = clock;
    }

    /** {@code Cluster.MemberList}; after a read barrier if the client wants the list linearizable. */
    void memberList(UnaryCall call, ByteBuf message) {
        MemberListRequest request = call.parse(MemberListRequest.parser(), message);
        if (request == null) {
            return;
        }
        if (request.getLinearizable()) {
            call.afterReadBarrier(node, () -> replyMembers(call));
        } else {
            replyMembers(call);
        }
    }

    private void replyMembers(UnaryCall call) {
        MemberListResponse response = MemberListResponse.newBuilder()
                .setHeader(header())
                .addAllMembers(node.members().all())
                .build();
        call.reply(Messages.frame(call.raw(), response));
    }

    /** {@code Cluster.MemberAdd}; the member need not run yet. */
    void memberAdd(UnaryCall call, ByteBuf message) {
        MemberAddRequest request = call.parse(MemberAddRequest.parser(), message);
        if (request == null) {
            return;
        }
        List<ServerUrl> urls;
        try {
            urls = ServerUrl.parseAll(request.getPeerURLsList());
        } catch (ConfigException e) {
            LOG.debug("a member with such URLs cannot be added", e);
            call.fail(ApiError.MEMBER_URLS_INVALID);
            return;
        }
        Member added = Member.newBuilder()
                .setID(newId(urls).value())
                .addAllPeerURLs(ServerUrl.texts(urls))
                .setIsLearner(request.getIsLearner())
                .build();
        change(
                call,
                strict -> strict.add(request.getIsLearner()),
                new MemberChange(MemberChange.Kind.ADD, added, rules.maxLearners()),
                members -> MemberAddResponse.newBuilder()
                        .setHeader(header())
                        .setMember(added)
                        .addAllMembers(members)
                        .build());
    }

    /** That of a member which was removed within the same second is not to be had again. */
    private MemberId newId(List<ServerUrl> urls) {
        long second = clock.instant().getEpochSecond();
        MemberId id = MemberIds.memberId(urls, Long.toString(second));
        while (node.members().removed().containsKey(id.value())) {
            second++;
            id = MemberIds.memberId(urls, Long.toString(second));
        }
        return id;
    }

    /** {@code Cluster.MemberRemove}; for ever. */
    void memberRemove(UnaryCall call, ByteBuf message) {
        MemberRemoveRequest request = call.parse(MemberRemoveRequest.parser(), message);
        if (request == null) {
            return;
        }
        change(
                call,
                strict -> strict.remove(new MemberId(request.getID())),
                changeOf(MemberChange.Kind.REMOVE, request.getID(), List.of()),
                members -> MemberRemoveResponse.newBuilder()
                        .setHeader(header())
                        .addAllMembers(members)
                        .build());
    }

    /** {@code Cluster.MemberUpdate}: changes where the other members find one. */
    void memberUpdate(UnaryCall call, ByteBuf message) {
        MemberUpdateRequest request = call.parse(MemberUpdateRequest.parser(), message);
        if (request == null) {
            return;
        }
        change(
                call,
                _ -> null,
                changeOf(MemberChange.Kind.UPDATE, request.getID(), request.getPeerURLsList()),
                members -> MemberUpdateResponse.newBuilder()
                        .setHeader(header())
                        .addAllMembers(members)
                        .build());
    }

    /** {@code Cluster.MemberPromote}: makes a learner a voter, once the leader says that it is ready. */
    void memberPromote(UnaryCall call, ByteBuf message) {
        MemberPromoteRequest request = call.parse(MemberPromoteRequest.parser(), message);
        if (request == null) {
            return;
        }
        long id = request.getID();
        Member listed = node.members().find(id);
        change(
                call,
                strict -> listed != null && listed.getIsLearner() ? strict.promote() : null,
                changeOf(MemberChange.Kind.PROMOTE, id, List.of()),
                members -> MemberPromoteResponse.newBuilder()
                        .setHeader(header())
                        .addAllMembers(members)
                        .build());
    }

    private static MemberChange changeOf(MemberChange.Kind kind, long id, List<String> peerUrls) {
        return new MemberChange(
                kind, Member.newBuilder().setID(id).addAllPeerURLs(peerUrls).build(), 0);
    }

    /** What {@code --strict-reconfig-check} says after the given time, if no connection changes until then. */
    private @Nullable ApiError check(StrictRule rule, long afterNanos) {
        return rules.strict()
                ? rule.check(new StrictReconfiguration(
                        node.members().all(),
                        node.identity().memberId(),
                        node::connectedSinceNanos,
                        System.nanoTime() + afterNanos))
                : null;
    }

    private void change(
            UnaryCall call, StrictRule rule, MemberChange change, Function<List<Member>, MessageLite> answer) {
        ApiError refused = check(rule, 0);
        if (refused != null && check(rule, StrictReconfiguration.CONNECT_GRACE_NANOS) == null) {
            Runnable again = () -> {
                if (call.reauthorize()) {
                    change(call, rule, change, answer);
                }
            };
            var _ = call.raw().loop().schedule(() -> call.step(again), RECHECK_MILLIS, TimeUnit.MILLISECONDS);
            return;
        }
        if (refused != null) {
            LOG.atWarn()
                    .addKeyValue("change", change.kind())
                    .addKeyValue("member-id", Long.toHexString(change.member().getID()))
                    .addKeyValue("error", refused.text())
                    .log("rejecting a change of members");
            tell(change, refused);
            call.fail(refused);
            return;
        }
        var _ = node.changeMembers(change)
                .whenCompleteAsync(
                        (result, failure) -> call.step(() -> {
                            if (result instanceof Result.MembersChanged changed) {
                                tell(change, null);
                                call.reply(Messages.frame(call.raw(), answer.apply(changed.members())));
                            } else if (result instanceof Result.Failed failed) {
                                tell(change, failed.error());
                                call.fail(failed.error());
                            } else {
                                throw new IllegalStateException("a membership change ended with " + result, failure);
                            }
                        }),
                        call.raw().loop());
    }

    private void tell(MemberChange change, @Nullable ApiError error) {
        if (change.kind() == MemberChange.Kind.PROMOTE) {
            observer.promoted(error);
        }
    }

    /** Headers of this service carry no revision. */
    private ResponseHeader header() {
        return headers.message(0);
    }
}
