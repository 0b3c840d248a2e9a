/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import com.google.protobuf.Message;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.v1.AddReplicaRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import dev.nightjar.state.ApiError;
import dev.nightjar.wire.inprocess.InProcessResponses;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/**
 * Adjusts the read replicas that a running {@link DevCluster} has registered to the configured number. Replicas from an
 * earlier run are kept with their data; surplus ones are removed and their data is deleted. Not thread-safe.
 */
final class DevReplicas {
    /** Longer than the server's own timeout for a membership change, which has a better message. */
    private static final Duration CALL_TIMEOUT = Duration.ofMinutes(2);

    private final DevClusterConfig config;
    private final NightjarServer voter;

    DevReplicas(DevClusterConfig config, NightjarServer voter) {
        this.config = config;
        this.voter = voter;
    }

    /** Changes the membership as needed, and returns the configurations of the replicas, which can then start. */
    List<ServerConfig> reconcile() throws StartupException {
        try {
            List<Integer> missing = new ArrayList<>();
            for (int i = 0; i < DevClusterConfig.MAX_REPLICAS; i++) {
                if (i >= config.replicaCount()) {
                    discard(i);
                } else if (!canRestart(i)) {
                    discard(i);
                    missing.add(i);
                }
            }
            for (int index : missing) {
                call(
                        AdminGrpc.getAddReplicaMethod(),
                        AddReplicaRequest.newBuilder()
                                .addPeerUrls(config.replicaPeerUrl(index))
                                .build());
            }
            List<ServerConfig> replicas = new ArrayList<>();
            for (int i = 0; i < config.replicaCount(); i++) {
                replicas.add(config.replica(i));
            }
            return replicas;
        } catch (ConfigException | UnusableFilesException e) {
            throw new StartupException(String.valueOf(e.getMessage()), e);
        }
    }

    private boolean canRestart(int index) throws UnusableFilesException {
        Path directory = config.replicaDirectory(index);
        if (!Identity.existsIn(directory)) {
            return false;
        }
        long id = Identity.read(directory).memberId().value();
        return voter.members().stream().anyMatch(member -> member.getID() == id);
    }

    /** Removes what is left of a replica: its registration, its data, or both. */
    private void discard(int index) throws StartupException, UnusableFilesException {
        for (Member member : voter.members()) {
            if (isReplica(member, index)) {
                call(
                        ClusterGrpc.getMemberRemoveMethod(),
                        MemberRemoveRequest.newBuilder().setID(member.getID()).build());
            }
        }
        Path directory = config.replicaDirectory(index);
        if (Identity.existsIn(directory)) {
            try (Stream<Path> files = Files.walk(directory)) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            } catch (IOException e) {
                throw new StartupException("cannot delete the removed read replica in " + directory + ": " + e, e);
            }
        }
    }

    /** Also matches by peer URL, because a replica that was added but never started has no name. */
    private boolean isReplica(Member member, int index) {
        return member.getIsLearner()
                && (member.getName().equals(DevClusterConfig.replicaName(index))
                        || (index < config.replicaCount()
                                && member.getPeerURLsList().contains(config.replicaPeerUrl(index))));
    }

    private void call(MethodDescriptor<?, ?> method, Message request) throws StartupException {
        InProcessResponses responses =
                voter.inProcess().call(method.getFullMethodName(), Map.of(), request.toByteArray());
        try {
            if (responses.take(CALL_TIMEOUT.toNanos()) == null) {
                throw new StartupException("cannot change the number of read replicas: "
                        + explain(Objects.requireNonNull(responses.status())));
            }
        } catch (TimeoutException e) {
            throw new StartupException("timed out changing the number of read replicas", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartupException("interrupted while changing the number of read replicas", e);
        }
    }

    private String explain(Status status) {
        if (ApiError.USER_EMPTY.text().equals(status.getDescription())) {
            long registered =
                    voter.members().stream().filter(Member::getIsLearner).count();
            return "authentication is enabled; start with --replicas=" + registered
                    + " and run 'nightjar ctl auth disable' first";
        }
        return String.valueOf(status.getDescription());
    }
}
