/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.Durations;
import dev.nightjar.ctl.client.ExitCode;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Layout;
import picocli.CommandLine.IHelpSectionRenderer;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Shared picocli configuration: parsing rules, help layout and etcdctl-style usage errors. */
public final class CommandLines {

    private static final String HELP_FOOTER = "\nRun 'nightjar ctl --help' for the global options.\n";

    private CommandLines() {}

    /** Applies ctl's parsing rules and help layout to {@code line} and returns it. */
    public static CommandLine configure(CommandLine line) {
        line.registerConverter(Duration.class, Durations::parse)
                .setOverwrittenOptionsAllowed(true)
                .setExpandAtFiles(false);
        installHelp(line);
        return line;
    }

    /**
     * Populates a command from arguments read from standard input.
     *
     * @throws CtlException with {@code exitCode} if the arguments are invalid
     */
    public static <C> C parse(C command, List<String> arguments, ExitCode exitCode) {
        try {
            configure(new CommandLine(command)).parseArgs(arguments.toArray(String[]::new));
            return command;
        } catch (ParameterException e) {
            throw new CtlException(exitCode, usageError(e), e);
        }
    }

    /** Configures the help of a command and its subcommands. Only the root lists the global options. */
    private static void installHelp(CommandLine line) {
        Map<String, IHelpSectionRenderer> sections = line.getHelpSectionMap();
        sections.put(UsageMessageSpec.SECTION_KEY_SYNOPSIS, CommandLines::synopsis);
        sections.remove(UsageMessageSpec.SECTION_KEY_PARAMETER_LIST);
        sections.put(UsageMessageSpec.SECTION_KEY_OPTION_LIST, CommandLines::options);
        sections.put(UsageMessageSpec.SECTION_KEY_FOOTER, CommandLines::footer);
        line.getSubcommands().values().forEach(CommandLines::installHelp);
    }

    /**
     * Renders the synopsis. Commands collect all positional arguments in one list, whose label describes their syntax,
     * so that they can report a wrong count with etcdctl's message.
     */
    private static String synopsis(Help help) {
        CommandSpec command = help.commandSpec();
        if (command.usageMessage().customSynopsis().length > 0) {
            return help.customSynopsis();
        }
        String operands = command.positionalParameters().stream()
                .filter(parameter -> !parameter.hidden())
                .map(parameter -> " " + parameter.paramLabel())
                .collect(Collectors.joining());
        return command.qualifiedName() + " [OPTION...]" + (command.subcommands().isEmpty() ? operands : " COMMAND")
                + "\n";
    }

    private static String options(Help help) {
        List<OptionSpec> options = help.commandSpec().options().stream()
                .filter(option -> !isInherited(option, help))
                .sorted(Comparator.comparing(OptionSpec::longestName))
                .toList();
        Layout layout = help.createDefaultLayout(options, List.of(), help.colorScheme());
        layout.addAllOptions(options, help.createDefaultParamLabelRenderer());
        return layout.toString();
    }

    private static String footer(Help help) {
        return isRoot(help) ? "" : HELP_FOOTER;
    }

    private static boolean isInherited(OptionSpec option, Help help) {
        return !isRoot(help) && help.commandSpec().root().findOption(option.longestName()) != null;
    }

    private static boolean isRoot(Help help) {
        return help.commandSpec().parent() == null;
    }

    /** Returns etcdctl's message for a usage error. */
    public static String usageError(ParameterException e) {
        return switch (e) {
            case UnmatchedArgumentException unmatched -> unmatched(unmatched);
            case MissingParameterException missing ->
                "flag needs an argument: " + name(missing.getMissing().getFirst());
            default -> invalidValue(e);
        };
    }

    private static String unmatched(UnmatchedArgumentException e) {
        String argument = e.getUnmatched().getFirst();
        if (argument.startsWith("--")) {
            return "unknown flag: " + argument;
        }
        if (argument.startsWith("-") && argument.length() > 1) {
            return "unknown shorthand flag: '" + argument.charAt(1) + "' in " + argument;
        }
        return "unknown command \"" + argument + "\" for \""
                + e.getCommandLine().getCommandSpec().qualifiedName() + "\"";
    }

    private static String invalidValue(ParameterException e) {
        ArgSpec argument = e.getArgSpec();
        if (argument == null || e.getValue() == null) {
            return String.valueOf(e.getMessage());
        }
        return "invalid argument \"" + e.getValue() + "\" for \"" + name(argument) + "\" flag";
    }

    private static String name(ArgSpec argument) {
        return argument instanceof OptionSpec option ? option.longestName() : argument.paramLabel();
    }
}
