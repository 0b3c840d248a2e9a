/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.Arguments;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.PasswordReader;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.Endpoint;
import dev.nightjar.ctl.connection.ExitCode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code make-mirror} command. */
@Command(
        name = "make-mirror",
        description = {
            "Copies keys to another cluster and applies their changes until interrupted.",
            "The source is --endpoints. DESTINATION is an endpoint or a comma-separated list. After a restart, the"
                    + " same command resumes from its checkpoint."
        })
public final class MakeMirrorCommand extends CtlCommand {

    @Parameters(paramLabel = "DESTINATION", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(names = "--prefix", paramLabel = "PREFIX", description = "Mirror only the keys with this prefix.")
    private String prefix = "";

    @Option(
            names = "--dest-prefix",
            paramLabel = "PREFIX",
            description = "Replace --prefix with this prefix at the destination.")
    private String destinationPrefix = "";

    @Option(names = "--no-dest-prefix", description = "Remove --prefix from the keys at the destination.")
    private boolean noDestinationPrefix;

    @Option(
            names = "--rev",
            paramLabel = "REVISION",
            description = "Skip the initial copy and apply the changes from this revision on.")
    private long startRevision;

    @Option(
            names = "--max-txn-ops",
            paramLabel = "COUNT",
            defaultValue = "128",
            description = "Maximum number of operations in a destination transaction. Default: ${DEFAULT-VALUE}.")
    private int maxTxnOps;

    @Option(
            names = "--dest-cacert",
            paramLabel = "FILE",
            description = "CA bundle for verifying the destination's certificates.")
    private String trustedCertificates = "";

    @Option(names = "--dest-cert", paramLabel = "FILE", description = "Client TLS certificate for the destination.")
    private String certificate = "";

    @Option(names = "--dest-key", paramLabel = "FILE", description = "Client TLS private key for the destination.")
    private String key = "";

    @Option(
            names = "--dest-insecure-transport",
            defaultValue = "true",
            fallbackValue = "true",
            description = "If set to false, a DESTINATION without a scheme uses TLS even without other TLS flags.")
    private boolean insecureTransport;

    @Option(
            names = "--dest-user",
            paramLabel = "NAME[:PASSWORD]",
            description = "User at the destination. Prompts for the password if it is omitted.")
    private @Nullable String user;

    @Option(
            names = "--dest-password",
            paramLabel = "PASSWORD",
            description = "Password at the destination. If set, --dest-user is the user name only.")
    private @Nullable String password;

    @Option(
            names = "--prune",
            description = "Compare both sides at startup, and delete every key under the destination prefix that the"
                    + " source does not have, even if the mirror did not write it.")
    private boolean prune;

    @Option(
            names = "--checkpoint-dir",
            paramLabel = "DIR",
            description = "Directory of the checkpoint. Default: nightjar/mirror in $XDG_STATE_HOME or ~/.local/state.")
    private @Nullable Path checkpointDirectory;

    @Option(
            names = "--status-interval",
            paramLabel = "TIME",
            defaultValue = "5s",
            description =
                    "Interval of the status lines if standard error is not a terminal. Default: ${DEFAULT-VALUE}.")
    private Duration statusInterval = Duration.ZERO;

    @Override
    protected void run(CommandContext context) {
        String endpoints = Arguments.single(arguments, "make-mirror takes one destination argument");
        MirrorOptions options = options();
        ConnectionOptions sourceOptions = context.connectionOptions();
        ConnectionOptions destinationOptions = destinationOptions(context, endpoints);
        if (options.prefixesOverlap() && shareEndpoint(sourceOptions, destinationOptions)) {
            throw CtlException.badArguments(
                    "a mirror within one cluster needs a --dest-prefix that does not overlap with --prefix");
        }
        Console console = context.console();
        try (ClusterClient source = new ClusterClient("source", sourceOptions, options.sourcePrefix());
                ClusterClient destination =
                        new ClusterClient("destination", destinationOptions, options.destinationPrefix());
                MirrorStatus status = new MirrorStatus(console, statusInterval)) {
            source.connect();
            destination.connect();
            if (options.prefixesOverlap() && source.clusterId() == destination.clusterId()) {
                // Not an error, because separate clusters that were started with the same flags share their ID.
                status.log(
                        "Warning: both sides have the same cluster ID. If they are the same cluster, stop the mirror, because it copies its own writes in an endless loop.");
            }
            String name = options.checkpointName(source.clusterId(), destination.clusterId());
            try (CheckpointStore store = openStore(name, console, status)) {
                Mirror mirror = new Mirror(source, destination, options, store, status);
                console.onInterrupt().accept(mirror::stop);
                status.start(source::revision);
                mirror.run();
            }
        }
    }

    private MirrorOptions options() {
        if (noDestinationPrefix && !destinationPrefix.isEmpty()) {
            throw CtlException.badArguments(
                    "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
        }
        if (maxTxnOps < 0) {
            throw CtlException.badArguments("--max-txn-ops must not be negative");
        }
        if (prune && startRevision > 1) {
            throw CtlException.badArguments("`--prune` and `--rev` cannot be set at the same time, choose one");
        }
        return new MirrorOptions(
                RawText.bytes(prefix),
                RawText.bytes(noDestinationPrefix || !destinationPrefix.isEmpty() ? destinationPrefix : prefix),
                startRevision > 1 ? startRevision : 0, // as in etcdctl, --rev=1 includes the initial copy
                maxTxnOps == 0 ? Integer.MAX_VALUE : maxTxnOps,
                prune);
    }

    private ConnectionOptions destinationOptions(CommandContext context, String endpoints) {
        return context.connectionOptions(
                Endpoint.parseAll(List.of(endpoints.split(",", -1))),
                new ConnectionOptions.Tls(
                        path(trustedCertificates), path(certificate), path(key), false, !insecureTransport),
                new PasswordReader(context.console()).credentials(user, password, "Destination Password: "));
    }

    private static @Nullable Path path(String flag) {
        return flag.isEmpty() ? null : Path.of(flag);
    }

    private static boolean shareEndpoint(ConnectionOptions first, ConnectionOptions second) {
        return !Collections.disjoint(
                first.endpoints().stream().map(Endpoint::authority).toList(),
                second.endpoints().stream().map(Endpoint::authority).toList());
    }

    /**
     * Opens the checkpoint. An unusable default directory is not fatal, because etcdctl needs no writable directory.
     */
    private CheckpointStore openStore(String name, Console console, MirrorStatus status) {
        Path directory = checkpointDirectory == null ? defaultDirectory(console.environment()) : checkpointDirectory;
        try {
            return CheckpointFile.open(directory.resolve(name), status::log);
        } catch (IOException e) {
            String problem = "cannot keep a checkpoint in " + directory + " (" + e + ")";
            if (checkpointDirectory != null) {
                throw new CtlException(ExitCode.IO, problem, e);
            }
            status.log("Warning: " + problem
                    + ", so a restart will not resume. Set --checkpoint-dir to a writable directory.");
            return CheckpointStore.NONE;
        }
    }

    private static Path defaultDirectory(Map<String, String> environment) {
        String home = environment.getOrDefault("HOME", "");
        String state = environment.getOrDefault("XDG_STATE_HOME", "");
        Path base = state.isEmpty()
                ? Path.of(home.isEmpty() ? System.getProperty("user.home") : home, ".local", "state")
                : Path.of(state);
        return base.resolve("nightjar", "mirror");
    }
}
