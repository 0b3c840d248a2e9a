/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import dev.nightjar.cli.CompletionCommand;
import dev.nightjar.cli.HelpCommand;
import dev.nightjar.cli.UsageErrors;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CommandGroup;
import dev.nightjar.ctl.command.CommandLines;
import dev.nightjar.ctl.command.auth.AuthCommand;
import dev.nightjar.ctl.command.auth.RoleCommand;
import dev.nightjar.ctl.command.auth.UserCommand;
import dev.nightjar.ctl.command.cluster.AlarmCommand;
import dev.nightjar.ctl.command.cluster.DefragCommand;
import dev.nightjar.ctl.command.cluster.DowngradeCommand;
import dev.nightjar.ctl.command.cluster.EndpointCommand;
import dev.nightjar.ctl.command.cluster.MemberCommand;
import dev.nightjar.ctl.command.cluster.MoveLeaderCommand;
import dev.nightjar.ctl.command.cluster.SnapshotCommand;
import dev.nightjar.ctl.command.cluster.StandbyCommand;
import dev.nightjar.ctl.command.cluster.StatusCommand;
import dev.nightjar.ctl.command.cluster.UsageCommand;
import dev.nightjar.ctl.command.history.DiffCommand;
import dev.nightjar.ctl.command.history.ExportCommand;
import dev.nightjar.ctl.command.history.ImportCommand;
import dev.nightjar.ctl.command.history.LogCommand;
import dev.nightjar.ctl.command.history.RevertCommand;
import dev.nightjar.ctl.command.kv.CompactionCommand;
import dev.nightjar.ctl.command.kv.DelCommand;
import dev.nightjar.ctl.command.kv.GetCommand;
import dev.nightjar.ctl.command.kv.LsCommand;
import dev.nightjar.ctl.command.kv.PutCommand;
import dev.nightjar.ctl.command.kv.TxnCommand;
import dev.nightjar.ctl.command.lease.ElectCommand;
import dev.nightjar.ctl.command.lease.LeaseCommands;
import dev.nightjar.ctl.command.lease.LockCommand;
import dev.nightjar.ctl.command.subscribe.SubscribeCommand;
import dev.nightjar.ctl.command.watch.WatchCommand;
import dev.nightjar.ctl.command.watch.WatchersCommand;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;

/** The top-level command, which declares the global options and registers the subcommands. */
@Command(
        name = "nightjar ctl",
        versionProvider = VersionCommand.class,
        description = "A command-line client for the etcd v3 API.")
final class RootCommand extends CommandGroup {

    /** Subcommands by name, in help order. */
    static final List<Map.Entry<String, Class<?>>> COMMANDS = List.of(
            Map.entry("put", PutCommand.class),
            Map.entry("get", GetCommand.class),
            Map.entry("ls", LsCommand.class),
            Map.entry("del", DelCommand.class),
            Map.entry("txn", TxnCommand.class),
            Map.entry("watch", WatchCommand.class),
            Map.entry("subscribe", SubscribeCommand.class),
            Map.entry("log", LogCommand.class),
            Map.entry("diff", DiffCommand.class),
            Map.entry("revert", RevertCommand.class),
            Map.entry("export", ExportCommand.class),
            Map.entry("import", ImportCommand.class),
            Map.entry("lease", LeaseCommands.class),
            Map.entry("lock", LockCommand.class),
            Map.entry("elect", ElectCommand.class),
            Map.entry("compaction", CompactionCommand.class),
            Map.entry("defrag", DefragCommand.class),
            Map.entry("snapshot", SnapshotCommand.class),
            Map.entry("standby", StandbyCommand.class),
            Map.entry("alarm", AlarmCommand.class),
            Map.entry("endpoint", EndpointCommand.class),
            Map.entry("member", MemberCommand.class),
            Map.entry("move-leader", MoveLeaderCommand.class),
            Map.entry("downgrade", DowngradeCommand.class),
            Map.entry("auth", AuthCommand.class),
            Map.entry("user", UserCommand.class),
            Map.entry("role", RoleCommand.class),
            Map.entry("status", StatusCommand.class),
            Map.entry("watchers", WatchersCommand.class),
            Map.entry("usage", UsageCommand.class),
            Map.entry("completion", CompletionCommand.class),
            Map.entry("help", HelpCommand.class),
            Map.entry("version", VersionCommand.class));

    /** Arguments that need all subcommands. */
    private static final Set<String> LISTING_ARGUMENTS = Set.of("-h", "--help", "help", "completion");

    @Mixin(name = CommandContext.MIXIN_NAME)
    @SuppressWarnings("UnusedVariable") // Subcommands obtain it through picocli.
    private final CommandContext context;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            scope = ScopeType.INHERIT,
            description = "Print this help.")
    @SuppressWarnings("UnusedVariable") // Handled by picocli.
    private boolean help;

    @Option(names = "--version", versionHelp = true, description = "Print the client and API versions.")
    @SuppressWarnings("UnusedVariable") // Handled by picocli.
    private boolean version;

    private RootCommand(CommandContext context) {
        this.context = context;
    }

    /**
     * Returns hints for unknown commands: commands of {@code nightjar} itself, commands that only {@code etcdctl} has or
     * had, and command names from other tools.
     */
    private static Map<String, String> hints() {
        Map<String, String> hints = new HashMap<>();
        BiConsumer<String, String> add = (words, hint) ->
                Stream.of(words.split(",", -1)).forEach(word -> hints.put("nightjar ctl " + word, hint));
        add.accept("snapshot status", "Use 'nightjar snapshot status', which works on a file and needs no server.");
        add.accept("snapshot restore", "Use 'nightjar snapshot restore', which works on a file and needs no server.");
        add.accept("store", "Did you mean 'nightjar store'?");
        add.accept("backup", "Did you mean 'nightjar backup' or 'nightjar ctl snapshot save'?");
        add.accept("restore", "Use 'revert' to undo changes, or 'nightjar backup restore' for a new data directory.");
        add.accept("dev-cluster", "Did you mean 'nightjar dev-cluster'?");
        add.accept("defrag --data-dir", "Only a running server can be defragmented; select it with --endpoints.");
        add.accept("make-mirror", "Use a standby ('nightjar --standby-of=URL') or 'etcdctl make-mirror'.");
        add.accept("check", "Use 'etcdctl check perf' or 'etcdctl check datascale'.");
        add.accept("set,mk,update", "Did you mean 'put'?");
        add.accept("rm,remove,delete", "Did you mean 'del'?");
        add.accept("undo,rollback", "Did you mean 'revert'?");
        add.accept("history,changes,blame", "Did you mean 'log'?");
        add.accept("list,keys", "To list keys, use 'nightjar ctl get --prefix --keys-only PREFIX'.");
        add.accept("cluster-health,health", "Did you mean 'endpoint health --cluster'?");
        return hints;
    }

    /**
     * Creates a parser. To reduce startup time, only subcommands whose name occurs in the arguments are registered,
     * unless none occurs or help is requested.
     */
    static CommandLine parser(CommandContext context, List<String> arguments) {
        boolean all = arguments.stream().anyMatch(LISTING_ARGUMENTS::contains)
                || COMMANDS.stream().noneMatch(command -> arguments.contains(command.getKey()));
        CommandLine line = new CommandLine(new RootCommand(context));
        register(line, name -> all || arguments.contains(name));
        return CommandLines.configure(line);
    }

    /** Returns the lines to print for a usage error. Suggestions include the subcommands that were not registered. */
    static String report(ParameterException e) {
        CommandLine line = e.getCommandLine();
        if (line.getParent() == null) {
            register(line, name -> !line.getSubcommands().containsKey(name));
        }
        String forms = CommandLines.expectedForms(e);
        if (!forms.isEmpty()) {
            return "Error: " + UsageErrors.message(e) + forms + "\n" + UsageErrors.advice(line.getCommandSpec(), "");
        }
        if (UsageErrors.message(e).matches("unknown .*(discovery(-srv.*)?|'d' in -d.*)")) {
            return "Error: " + UsageErrors.message(e) + "\n"
                    + UsageErrors.advice(line.getCommandSpec(), "DNS discovery is not supported; use --endpoints.");
        }
        return new UsageErrors(hints()).report(e);
    }

    private static void register(CommandLine root, Predicate<String> selected) {
        for (Map.Entry<String, Class<?>> command : COMMANDS) {
            if (selected.test(command.getKey())) {
                root.addSubcommand(command.getKey(), command.getValue());
            }
        }
    }
}
