/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.cluster;

import dev.nightjar.cli.ProgressBar;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RpcErrors;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The {@code snapshot} commands. */
@Command(
        name = "snapshot",
        description = {
            "Snapshot commands.",
            "Use 'nightjar snapshot status' and 'nightjar snapshot restore' to inspect or restore a snapshot file."
        })
public final class SnapshotCommand extends CommandGroup {

    @Command(
            name = "save",
            description = {
                "Saves a point-in-time snapshot of one member in etcd's file format.",
                "The snapshot is written to FILE.part and renamed when it is complete."
            })
    void save(@Parameters(paramLabel = "FILE", arity = "0..*") @Nullable List<String> arguments) {
        String file = Arguments.single(arguments, "snapshot save expects one argument <filename>");
        ConnectionOptions options = context().connectionOptions();
        if (options.endpoints().size() != 1) {
            throw CtlException.badArguments("snapshot must be requested to one selected node, not multiple "
                    + options.endpoints().stream().map(Endpoint::text).collect(Collectors.joining(" ", "[", "]")));
        }
        String version = download(options, Path.of(file));
        context().console().out().print("Snapshot saved at " + file + "\n");
        if (!version.isEmpty()) {
            context().console().out().print("Server version " + version + "\n");
        }
    }

    /** Downloads the snapshot and returns the version reported by the server. */
    private String download(ConnectionOptions options, Path target) {
        try (Connection connection = Connection.open(options);
                PartialSnapshotFile part = new PartialSnapshotFile(target);
                ProgressBar progress = ProgressBar.ofBytes(context().console().err(), "Saving", 0)) {
            String version = SnapshotDownload.run(connection, part, progress);
            part.complete();
            return version;
        } catch (StatusRuntimeException e) {
            boolean unreachable =
                    RpcErrors.isUnavailable(e.getStatus()) && e.getStatus().getCause() instanceof ConnectException;
            throw new CtlException(
                    ExitCode.INTERRUPTED,
                    unreachable
                            ? "no connection to "
                                    + options.endpoints().getFirst().text() + ": is a server running there?"
                            : RpcErrors.format(e.getStatus()),
                    e);
        } catch (IOException e) {
            throw new CtlException(ExitCode.INTERRUPTED, "could not save the snapshot: " + e.getMessage(), e);
        }
    }
}
