/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import com.google.protobuf.Message;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc.ClusterBlockingStub;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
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
import dev.nightjar.proto.v1.DescribeClusterRequest;
import dev.nightjar.proto.v1.MemberInfo;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code member} commands. */
@Command(name = "member", description = "Membership commands.")
public final class MemberCommand extends CommandGroup {

    private static final String NO_ID = "member ID is not provided";
    private static final String NO_URLS = "member peer urls not provided";

    @Command(
            name = "list",
            description = {
                "Lists all members.",
                "Columns of the simple format: ID, status, name, peer URLs, client URLs, is learner, and the role if the cluster has read replicas."
            })
    void list(
            @Option(
                            names = "--consistency",
                            paramLabel = "l|s",
                            defaultValue = "l",
                            description = "Linearizable (l) or serializable (s).")
                    String consistency) {
        MemberListRequest request = MemberListRequest.newBuilder()
                .setLinearizable(Arguments.isLinearizable(consistency))
                .build();
        Printer printer = context().printer(Printer.Kind.MEMBER_LIST);
        try (Connection connection = context().connect()) {
            MemberListResponse response = connection.cluster().memberList(request);
            boolean hasLearners = response.getMembersList().stream().anyMatch(Member::getIsLearner);
            printer.memberList(response, hasLearners ? readReplicas(connection) : Set.of());
        }
    }

    /**
     * Returns the IDs of the learners that are read replicas, or none if the server does not tell: it is etcd or an
     * ordinary learner, or the user is not root.
     */
    static Set<Long> readReplicas(Connection connection) {
        try {
            return connection
                    .admin()
                    .describeCluster(DescribeClusterRequest.getDefaultInstance())
                    .getMembersList()
                    .stream()
                    .filter(member -> member.getRole() == MemberInfo.Role.READ_REPLICA)
                    .map(MemberInfo::getId)
                    .collect(Collectors.toSet());
        } catch (StatusRuntimeException _) {
            return Set.of();
        }
    }

    @Command(
            name = "add",
            description = {
                "Adds a member to the cluster and prints its startup settings.",
                "The member counts as unavailable until it is started."
            })
    void add(
            @Parameters(paramLabel = "NAME", arity = "0..*") @Nullable List<String> arguments,
            @Option(
                            names = "--peer-urls",
                            paramLabel = "URL,...",
                            defaultValue = "",
                            description = "Comma-separated peer URLs of the member.")
                    String peerUrls,
            @Option(names = "--learner", description = "Add the member as a non-voting learner.") boolean learner,
            @Option(
                            names = "--read-replica",
                            description =
                                    "Add the member as a read replica, which serves clients but never votes. Nightjar only.")
                    boolean replica) {
        if (learner && replica) {
            throw CtlException.badArguments("--learner and --read-replica cannot be combined");
        }
        String name = name(arguments == null ? List.of() : arguments);
        List<String> urls = urls(peerUrls);
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            if (replica) {
                AddReplicaRequest request =
                        AddReplicaRequest.newBuilder().addAllPeerUrls(urls).build();
                printer.replicaAdd(name, peerUrls, connection.admin().addReplica(request));
            } else {
                MemberAddRequest request = MemberAddRequest.newBuilder()
                        .addAllPeerURLs(urls)
                        .setIsLearner(learner)
                        .build();
                printer.memberAdd(name, peerUrls, connection.cluster().memberAdd(request));
            }
        }
    }

    private static String name(List<String> arguments) {
        if (arguments.size() > 1) {
            String errorMessage = "too many arguments";
            for (String word : arguments) {
                errorMessage +=
                        word.toLowerCase(Locale.ROOT).startsWith("http") ? ", did you mean --peer-urls=" + word : "";
            }
            throw CtlException.badArguments(errorMessage);
        }
        return Arguments.single(arguments, "member name not provided");
    }

    @Command(name = "remove", description = "Removes a member from the cluster. The member shuts down.")
    void remove(@Parameters(paramLabel = "ID", arity = "0..*") @Nullable List<String> arguments) {
        long id = Arguments.memberId(Arguments.single(arguments, NO_ID));
        MemberRemoveRequest request = MemberRemoveRequest.newBuilder().setID(id).build();
        change(id, "removed from", cluster -> cluster.memberRemove(request), MemberRemoveResponse::getHeader);
    }

    @Command(name = "update", description = "Updates the peer URLs of a member.")
    void update(
            @Parameters(paramLabel = "ID", arity = "0..*") @Nullable List<String> arguments,
            @Option(
                            names = "--peer-urls",
                            paramLabel = "URL,...",
                            defaultValue = "",
                            description = "Comma-separated peer URLs of the member.")
                    String peerUrls) {
        long id = Arguments.memberId(Arguments.single(arguments, NO_ID));
        MemberUpdateRequest request = MemberUpdateRequest.newBuilder()
                .setID(id)
                .addAllPeerURLs(urls(peerUrls))
                .build();
        change(id, "updated in", cluster -> cluster.memberUpdate(request), MemberUpdateResponse::getHeader);
    }

    @Command(name = "promote", description = "Promotes a learner that has caught up to a voting member.")
    void promote(@Parameters(paramLabel = "ID", arity = "0..*") @Nullable List<String> arguments) {
        long id = Arguments.memberId(Arguments.single(arguments, NO_ID));
        MemberPromoteRequest request =
                MemberPromoteRequest.newBuilder().setID(id).build();
        change(id, "promoted in", cluster -> cluster.memberPromote(request), MemberPromoteResponse::getHeader);
    }

    private <R extends Message> void change(
            long id, String verb, Function<ClusterBlockingStub, R> call, Function<R, ResponseHeader> header) {
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            R response = call.apply(connection.cluster());
            long cluster = header.apply(response).getClusterId();
            printer.memberChange("Member %16x %s cluster %16x".formatted(id, verb, cluster), response);
        }
    }

    /** Returns the printer. Call this first so that an unsupported format fails before any side effect. */
    private Printer printer() {
        return context().printer(Printer.Kind.CLUSTER_CHANGE);
    }

    private static List<String> urls(String peerUrls) {
        if (peerUrls.isEmpty()) {
            throw CtlException.badArguments(NO_URLS);
        }
        return List.of(peerUrls.split(",", -1));
    }
}
