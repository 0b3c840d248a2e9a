/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.cli.CompletionCommand;
import dev.nightjar.cli.HelpCommand;
import dev.nightjar.cli.HelpLayout;
import dev.nightjar.cli.UsageErrors;
import dev.nightjar.config.RemovedFlags;
import dev.nightjar.config.Usage;
import dev.nightjar.fs.FileErrors;
import dev.nightjar.mvcc.storage.StoreFailedException;
import dev.nightjar.server.StartupException;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.UnmatchedArgumentException;

/** The commands of {@code nightjar} other than starting a server, which does not load this class or picocli. */
@Command(
        name = "nightjar",
        customSynopsis = {"nightjar [SERVER_FLAG...]", "nightjar COMMAND [OPTION...]"},
        description = "An etcd-compatible key-value store. Without a command, starts a server.",
        footer = "Run 'nightjar --help' for the server flags.")
final class RootCommand extends Subcommand {

    private static final String OPTION_FIRST =
            "Options follow the command, as in 'nightjar snapshot status FILE -w table'.";
    private static final String NO_PROXY =
            "Nightjar has no built-in proxy. Connect clients directly, or run etcd's proxy in front of" + " Nightjar.";

    private static final String NO_START_COMMAND =
            "The server starts without a command: run 'nightjar', followed by any server flags.";

    /** The commands with which other programs start their servers. */
    private static final List<String> START_WORDS =
            List.of("start", "run", "serve", "server", "up", "launch", "daemon", "agent", "etcd");

    /** Commands of the client that are likely to be typed without {@code ctl}. */
    private static final List<String> CLIENT_COMMANDS = List.of(
            "put",
            "get",
            "del",
            "txn",
            "watch",
            "subscribe",
            "diff",
            "revert",
            "export",
            "import",
            "lease",
            "lock",
            "elect",
            "compaction",
            "alarm",
            "endpoint",
            "member",
            "move-leader",
            "standby",
            "downgrade",
            "auth",
            "user",
            "role",
            "status",
            "watchers",
            "usage");

    private final PrintStream out;
    private final PrintStream err;
    private final CommandLine line;
    private final UsageErrors usageErrors = new UsageErrors(hints());

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            scope = ScopeType.INHERIT,
            description = "Print this help.")
    @SuppressWarnings("UnusedVariable") // Handled by picocli.
    private boolean help;

    RootCommand(PrintStream out, PrintStream err, Map<String, String> environment) {
        this.out = out;
        this.err = err;
        line = new CommandLine(this)
                .addSubcommand(new ClientCommand())
                .addSubcommand(DevClusterCommand.parser(out))
                .addSubcommand(SnapshotCommand.parser(out, err))
                .addSubcommand(BackupCommand.parser(out, err))
                .addSubcommand(new StoreCommand(out, err, environment))
                .addSubcommand(new CompletionCommand())
                .addSubcommand(new HelpCommand())
                .addSubcommand(new VersionCommand(out))
                .setOverwrittenOptionsAllowed(true)
                .setExpandAtFiles(false)
                .setOut(new PrintWriter(out, true, StandardCharsets.UTF_8))
                .setErr(new PrintWriter(err, true, StandardCharsets.UTF_8))
                .setParameterExceptionHandler((e, _) -> reportUsageError(e))
                .setExecutionExceptionHandler((e, _, _) -> reportFailure(e));
        ServerOptions.addTo(line.getCommandSpec());
        HelpLayout.install(line);
        UsageErrors.rejectUnknownCommands(line);
    }

    private static Map<String, String> hints() {
        Map<String, String> hints = new HashMap<>();
        CLIENT_COMMANDS.forEach(name -> hints.put("nightjar " + name, "Did you mean 'nightjar ctl " + name + "'?"));
        START_WORDS.forEach(name -> hints.put("nightjar " + name, NO_START_COMMAND));
        hints.put("nightjar undo", "Did you mean 'nightjar ctl revert'?");
        hints.put("nightjar history", "Did you mean 'nightjar ctl log'?");
        hints.put("nightjar --endpoints", "That is a flag of the client: 'nightjar ctl --endpoints=...'.");
        hints.put("nightjar gateway", NO_PROXY);
        hints.put("nightjar grpc-proxy", NO_PROXY);
        // Habits from etcdutl.
        hints.put("nightjar --w", OPTION_FIRST);
        hints.put("nightjar --write-out", OPTION_FIRST);
        hints.put("nightjar restore", "Did you mean 'nightjar snapshot restore' or 'nightjar backup restore'?");
        hints.put("nightjar defrag", "Use 'nightjar ctl defrag' on a running server.");
        hints.put(
                "nightjar hashkv",
                "Use 'nightjar ctl endpoint hashkv' on a running server, or 'nightjar store verify' on a stopped one.");
        hints.put("nightjar migrate", "To import etcd's data, use 'nightjar snapshot restore'.");
        return hints;
    }

    /** Runs a command and returns its exit code, or {@link Main#KEEP_RUNNING}. */
    int run(List<String> arguments) {
        return line.execute(arguments.toArray(String[]::new));
    }

    @Override
    public Integer call() {
        return runAsGroup();
    }

    /** Prints the commands and all server flags. */
    void printFullHelp() {
        spec().usageMessage().footer(new String[0]); // it refers to this text
        out.print(line.getUsageMessage() + "\n" + Usage.flags());
    }

    /** Returns the lines that follow the error message for an unknown server flag. */
    String adviceForUnknownFlag(String name) {
        String removed = RemovedFlags.adviceForFlag(name);
        return removed != null
                ? UsageErrors.advice(spec(), removed)
                : usageErrors.adviceForUnknown(spec(), "--" + name);
    }

    private int reportUsageError(ParameterException e) {
        err.print(usageErrors.report(e));
        // etcd exits with 1 if its first argument is neither a flag nor a command.
        boolean unknownCommand =
                e instanceof UnmatchedArgumentException && e.getCommandLine().getParent() == null;
        return unknownCommand ? Main.EXIT_FAILURE : Main.EXIT_USAGE;
    }

    private int reportFailure(Exception e) throws Exception {
        String message = switch (e) {
            case IOException failure -> FileErrors.describe(failure);
            case UnusableFilesException _, StoreFailedException _, StartupException _ -> e.getMessage();
            default -> throw e;
        };
        err.println("Error: " + message);
        return Main.EXIT_FAILURE;
    }

    @Command(name = "version", description = "Prints the version.")
    private static final class VersionCommand implements Runnable {
        private final PrintStream out;

        VersionCommand(PrintStream out) {
            this.out = out;
        }

        @Override
        public void run() {
            out.print(Main.version());
        }
    }

    /** Lists the client in help, suggestions and completion. The start script runs it from its own jar. */
    @Command(name = "ctl", description = "Runs the command-line client, also installed as nightjarctl.")
    private static final class ClientCommand extends Subcommand {
        @Override
        public Integer call() {
            throw usageError("the client is not part of the server's jar; run it with the nightjar script");
        }
    }
}
