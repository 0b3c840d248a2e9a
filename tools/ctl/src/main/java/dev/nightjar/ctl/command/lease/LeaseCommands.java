/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.lease;

import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.LeaseRenewer;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.proto.etcdserverpb.LeaseLeasesRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code lease} commands. */
@Command(name = "lease", description = "Lease commands.")
public final class LeaseCommands extends CommandGroup {

    private static final String NOT_FOUND = "etcdserver: requested lease not found";

    @Command(name = "grant", description = "Grants a lease with the given TTL.")
    void grant(@Parameters(paramLabel = "SECONDS", arity = "0..*") @Nullable List<String> arguments) {
        long seconds = seconds(Arguments.single(arguments, "lease grant command needs TTL argument"));
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            printer.leaseGrant(connection
                    .leases()
                    .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(seconds).build()));
        } catch (StatusRuntimeException e) {
            throw failure("failed to grant lease", e);
        }
    }

    @Command(name = "revoke", description = "Revokes a lease and deletes its keys.")
    void revoke(@Parameters(paramLabel = "ID", arity = "0..*") @Nullable List<String> arguments) {
        long lease = Arguments.leaseId(Arguments.single(arguments, "lease revoke command needs 1 argument"));
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            LeaseRevokeRequest request =
                    LeaseRevokeRequest.newBuilder().setID(lease).build();
            printer.leaseRevoke(lease, connection.leases().leaseRevoke(request));
        } catch (StatusRuntimeException e) {
            throw failure("failed to revoke lease", e);
        }
    }

    @Command(name = "timetolive", description = "Prints the remaining TTL of a lease.")
    void timeToLive(
            @Parameters(paramLabel = "ID", arity = "0..*") @Nullable List<String> arguments,
            @Option(names = "--keys", description = "Print the keys attached to the lease.") boolean keys) {
        long lease =
                Arguments.leaseId(Arguments.single(arguments, "lease timetolive command needs lease ID as argument"));
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            LeaseTimeToLiveRequest request = LeaseTimeToLiveRequest.newBuilder()
                    .setID(lease)
                    .setKeys(keys)
                    .build();
            printer.leaseTimeToLive(connection.leases().leaseTimeToLive(request), keys);
        } catch (StatusRuntimeException e) {
            throw failure(e);
        }
    }

    @Command(name = "list", description = "Lists all active leases.")
    void list(@Parameters(hidden = true, arity = "0..*") @Nullable List<String> ignored) {
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            printer.leaseList(connection.leases().leaseLeases(LeaseLeasesRequest.getDefaultInstance()));
        } catch (StatusRuntimeException e) {
            throw failure(e);
        }
    }

    @Command(name = "keep-alive", description = "Renews a lease until it is revoked or the command is interrupted.")
    void keepAlive(
            @Parameters(paramLabel = "ID", arity = "0..*") @Nullable List<String> arguments,
            @Option(names = "--once", description = "Renew the lease once and exit.") boolean once) {
        long lease =
                Arguments.leaseId(Arguments.single(arguments, "lease keep-alive command needs lease ID as argument"));
        Printer printer = printer();
        try (Connection connection = context().connect()) {
            if (once) {
                renewOnce(connection, lease, printer);
            } else {
                renew(new LeaseRenewer(connection, lease, context().console().nanoTime()), printer);
                printer.leaseExpired(lease);
            }
        } catch (StatusRuntimeException e) {
            throw failure(e);
        }
    }

    private static void renewOnce(Connection connection, long lease, Printer printer) {
        LeaseKeepAliveResponse response = LeaseRenewer.renewOnce(connection.leases(), lease);
        if (response.getTTL() <= 0) {
            throw new CtlException(ExitCode.BAD_CONNECTION, NOT_FOUND);
        }
        printer.leaseKeepAlive(response);
    }

    private void renew(LeaseRenewer renewer, Printer printer) {
        while (true) {
            Optional<LeaseKeepAliveResponse> response = renewer.renew();
            if (response.isPresent()) {
                if (response.get().getTTL() <= 0) {
                    return;
                }
                printer.leaseKeepAlive(response.get());
            }
            context().console().pause().accept(renewer.delay());
        }
    }

    private Printer printer() {
        return context().printer(Printer.Kind.LEASE);
    }

    private static long seconds(String text) {
        try {
            return Long.parseLong(text);
        } catch (NumberFormatException e) {
            throw new CtlException(ExitCode.BAD_ARGUMENTS, "bad TTL \"" + text + "\", expecting whole seconds", e);
        }
    }

    private static CtlException failure(String action, StatusRuntimeException e) {
        return new CtlException(ExitCode.ERROR, action + " (" + RpcErrors.format(e.getStatus()) + ")", e);
    }

    /** As in etcdctl, failed queries and renewals exit with a different code than failed grants and revocations. */
    private static CtlException failure(StatusRuntimeException e) {
        return new CtlException(ExitCode.BAD_CONNECTION, RpcErrors.format(e.getStatus()), e);
    }
}
