/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import com.google.protobuf.ByteString;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.ctl.print.Printer.EndpointHashKv;
import dev.nightjar.ctl.print.Printer.EndpointHealth;
import dev.nightjar.ctl.print.Printer.EndpointStatus;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.proto.v1.DescribeHealthResponse;
import dev.nightjar.proto.v1.DescribeVersionRequest;
import dev.nightjar.proto.v1.DescribeVersionResponse;
import dev.nightjar.proto.v1.Problem;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ScopeType;

/** The {@code endpoint} commands, which query each endpoint individually. */
@Command(name = "endpoint", description = "Endpoint commands.")
public final class EndpointCommand extends CommandGroup {

    /** The key need not exist; the linearizable read itself proves that there is a quorum. */
    private static final ByteString HEALTH_KEY = ByteString.copyFromUtf8("health");

    @Option(names = "--cluster", scope = ScopeType.INHERIT, description = "Use the endpoints of all cluster members.")
    private boolean allMembers;

    @Command(
            name = "status",
            description = {
                "Prints the status of each endpoint.",
                "Columns of the simple format: endpoint, ID, version, storage version, DB size, size in use,"
                        + " percentage not in use, quota, is leader, is learner, Raft term, Raft index, applied index, errors,"
                        + " downgrade target version, downgrade enabled, the role if any endpoint is a read replica,"
                        + " and the Nightjar version if any endpoint reports one."
            })
    void status() {
        Printer printer = context().printer(Printer.Kind.ENDPOINT);
        printStatus(context(), allMembers, printer::endpointStatus);
    }

    /** Prints the status of each reachable endpoint, and fails if any is unreachable. */
    static void printStatus(CommandContext context, boolean allMembers, Consumer<List<EndpointStatus>> printer) {
        List<EndpointStatus> statuses = new ArrayList<>();
        Set<Long> replicas = new HashSet<>();
        List<String> errors = queryEach(context, allMembers, "status", (endpoint, connection) -> {
            StatusResponse status = connection.maintenance().status(StatusRequest.getDefaultInstance());
            long id = status.getHeader().getMemberId();
            if (status.getIsLearner() && !replicas.contains(id)) {
                replicas.addAll(MemberCommand.readReplicas(connection));
            }
            String version = nightjarVersion(connection, id);
            statuses.add(
                    new EndpointStatus(endpoint, status, replicas.contains(id), version, problems(connection, id)));
        });
        printer.accept(statuses);
        if (!errors.isEmpty()) {
            throw new CtlException(ExitCode.ERROR, "");
        }
    }

    /**
     * Returns the member's Nightjar version, or an empty string if the endpoint does not tell: it is etcd or etcd's
     * proxy, or a load balancer has sent this call to another member.
     */
    private static String nightjarVersion(Connection connection, long memberId) {
        try {
            DescribeVersionResponse response =
                    connection.admin().describeVersion(DescribeVersionRequest.getDefaultInstance());
            return response.getMemberId() == memberId ? response.getNightjarVersion() : "";
        } catch (StatusRuntimeException _) {
            return "";
        }
    }

    /** Returns nothing if a load balancer has sent this call to another member. */
    private static List<Problem> problems(Connection connection, long memberId) {
        DescribeHealthResponse health = AlarmCommand.health(connection);
        return health.getMemberId() == memberId ? health.getProblemsList() : List.of();
    }

    @Command(
            name = "hashkv",
            description = {
                "Prints the hash of each endpoint's key-value history.",
                "Columns of the simple format: endpoint, hash, hash revision."
            })
    void hashKv(
            @Parameters(hidden = true, arity = "0..*") @Nullable List<String> ignored,
            @Option(
                            names = "--rev",
                            paramLabel = "REVISION",
                            defaultValue = "0",
                            description = "Maximum revision to hash. Default: the latest.")
                    long revision) {
        Printer printer = context().printer(Printer.Kind.ENDPOINT);
        HashKVRequest request = HashKVRequest.newBuilder().setRevision(revision).build();
        List<EndpointHashKv> hashes = new ArrayList<>();
        List<String> errors = queryEach(
                context(),
                allMembers,
                "hash",
                (endpoint, connection) -> hashes.add(
                        new EndpointHashKv(endpoint, connection.maintenance().hashKV(request))));
        printer.endpointHashKv(hashes);
        if (!errors.isEmpty()) {
            throw new CtlException(ExitCode.ERROR, errors.getLast());
        }
    }

    @Command(
            name = "health",
            description = "Checks that each endpoint serves a linearizable read and reports no alarms.")
    void health() {
        Printer printer = context().printer(Printer.Kind.ENDPOINT);
        ConnectionOptions options = targets(context(), allMembers);
        LongSupplier nanoTime = context().console().nanoTime();
        List<EndpointHealth> results = new ArrayList<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<EndpointHealth>> pending = options.endpoints().stream()
                    .map(endpoint -> threads.submit(() -> checkHealth(endpoint, options, nanoTime)))
                    .toList();
            for (Future<EndpointHealth> result : pending) {
                results.add(result.get());
            }
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause());
        }
        printer.endpointHealth(results);
        if (!results.stream().allMatch(EndpointHealth::healthy)) {
            throw new CtlException(ExitCode.ERROR, "unhealthy cluster");
        }
    }

    /**
     * The reported duration is that of the read or, if the check fails before the read, that of the connection attempt.
     */
    private static EndpointHealth checkHealth(Endpoint endpoint, ConnectionOptions options, LongSupplier nanoTime) {
        long start = nanoTime.getAsLong();
        try (Connection connection = Connection.open(options.withEndpoint(endpoint))) {
            warmUp(connection);
            start = nanoTime.getAsLong();
            readWithQuorum(connection);
            long took = nanoTime.getAsLong() - start;
            String error = alarms(connection);
            return new EndpointHealth(endpoint.text(), error.isEmpty(), took, error);
        } catch (StatusRuntimeException | CtlException e) {
            return new EndpointHealth(endpoint.text(), false, nanoTime.getAsLong() - start, RpcErrors.message(e));
        }
    }

    /**
     * Connects and loads the classes that a read needs, which takes far longer than the server takes to respond. Errors
     * other than a timeout are left for the next read to report.
     */
    private static void warmUp(Connection connection) {
        try {
            connection
                    .kv()
                    .range(RangeRequest.newBuilder()
                            .setKey(HEALTH_KEY)
                            .setSerializable(true)
                            .build());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() == Status.Code.DEADLINE_EXCEEDED) {
                throw e;
            }
        }
    }

    /** As in etcdctl, PERMISSION_DENIED counts as healthy. */
    private static void readWithQuorum(Connection connection) {
        try {
            connection.kv().range(RangeRequest.newBuilder().setKey(HEALTH_KEY).build());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.PERMISSION_DENIED) {
                throw e;
            }
        }
    }

    private static String alarms(Connection connection) {
        List<AlarmMember> alarms;
        try {
            alarms = connection
                    .maintenance()
                    .alarm(AlarmRequest.getDefaultInstance())
                    .getAlarmsList();
        } catch (StatusRuntimeException e) {
            return "Unable to fetch the alarm list";
        }
        if (alarms.isEmpty()) {
            return "";
        }
        return alarms.stream()
                .map(alarm -> alarm.getAlarm().name())
                .collect(Collectors.joining(" ", "Active Alarm(s): ", " "));
    }

    /** Runs a query against each endpoint in order. Prints the failures and returns their messages. */
    private static List<String> queryEach(
            CommandContext context, boolean allMembers, String subject, BiConsumer<String, Connection> query) {
        ConnectionOptions options = targets(context, allMembers);
        List<String> errors = new ArrayList<>();
        for (Endpoint endpoint : options.endpoints()) {
            try (Connection connection = Connection.open(options.withEndpoint(endpoint))) {
                query.accept(endpoint.text(), connection);
            } catch (StatusRuntimeException | CtlException e) {
                String error = RpcErrors.message(e);
                errors.add(error);
                context.console()
                        .err()
                        .print("Failed to get the " + subject + " of endpoint " + endpoint.text() + " (" + error
                                + ")\n");
            }
        }
        return errors;
    }

    /** Returns the connection options for {@code --endpoints}, or for the client URLs of all members. */
    static ConnectionOptions targets(CommandContext context, boolean allMembers) {
        ConnectionOptions given = context.connectionOptions();
        if (!allMembers) {
            return given;
        }
        try (Connection connection = Connection.open(given)) {
            MemberListRequest request =
                    MemberListRequest.newBuilder().setLinearizable(true).build();
            List<String> urls = connection.cluster().memberList(request).getMembersList().stream()
                    .flatMap(member -> member.getClientURLsList().stream())
                    .distinct()
                    .toList();
            return given.withEndpoints(Endpoint.parseAll(urls));
        }
    }
}
