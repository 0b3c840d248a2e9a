/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.IExecutionStrategy;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Formats usage errors in the words of etcd's tools, with a hint at what to type instead. Thread-safe. */
public final class UsageErrors {
    private final Map<String, String> hints;

    /**
     * Creates a formatter.
     *
     * @param hints the hints for commands and flags that exist elsewhere, by qualified name, such as
     *     {@code nightjar ctl snapshot restore}
     */
    public UsageErrors(Map<String, String> hints) {
        this.hints = Map.copyOf(hints);
    }

    /**
     * Makes an unknown top-level command the reported error, whatever follows it. By default, picocli keeps parsing, and
     * ignores the command if it finds {@code --help}. Call this after setting the execution strategy.
     */
    public static void rejectUnknownCommands(CommandLine root) {
        root.getCommandSpec().parser().stopAtUnmatched(true);
        IExecutionStrategy strategy = root.getExecutionStrategy();
        root.setExecutionStrategy(result -> {
            if (!result.unmatched().isEmpty()) {
                throw new UnmatchedArgumentException(root, result.unmatched());
            }
            return strategy.execute(result);
        });
    }

    /** Returns the lines for standard error: the message, a hint if there is one, and how to get help. */
    public String report(ParameterException e) {
        CommandSpec command = e.getCommandLine().getCommandSpec();
        String hint = e instanceof UnmatchedArgumentException unmatched
                ? hint(command, argument(unmatched))
                : expectedValues(e);
        return "Error: " + message(e) + "\n" + advice(command, hint);
    }

    /**
     * Returns the lines of {@link #report} that follow the message, for an argument that another parser has rejected.
     */
    public String adviceForUnknown(CommandSpec command, String argument) {
        return advice(command, hint(command, argument));
    }

    /** Returns the hint, unless it is empty, followed by a pointer to the help. */
    public static String advice(CommandSpec command, String hint) {
        return (hint.isEmpty() ? "" : hint + "\n") + "Run '" + command.qualifiedName() + " --help' for usage.\n";
    }

    /** Returns a one-line description of the error. */
    public static String message(ParameterException e) {
        return switch (e) {
            case UnmatchedArgumentException unmatched ->
                unmatched(e.getCommandLine().getCommandSpec(), argument(unmatched));
            case MissingParameterException missing ->
                missing(missing.getMissing().getFirst());
            default -> invalidValue(e);
        };
    }

    /** Returns the first unmatched argument. The value of a flag is removed, because it may be a secret. */
    private static String argument(UnmatchedArgumentException e) {
        String argument = e.getUnmatched().getFirst();
        return argument.startsWith("--") ? argument.split("=", 2)[0] : argument;
    }

    private static String unmatched(CommandSpec command, String argument) {
        if (argument.startsWith("--")) {
            return "unknown flag: " + argument;
        }
        if (isFlag(argument)) {
            return "unknown shorthand flag: '" + argument.charAt(1) + "' in " + argument;
        }
        String problem = command.subcommands().isEmpty() ? "unexpected argument" : "unknown command";
        return problem + " \"" + argument + "\" for \"" + command.qualifiedName() + "\"";
    }

    private static String missing(ArgSpec argument) {
        return (argument.isOption() ? "flag needs an argument: " : "missing argument: ") + name(argument);
    }

    private static String invalidValue(ParameterException e) {
        ArgSpec argument = e.getArgSpec();
        if (argument == null || e.getValue() == null) {
            return String.valueOf(e.getMessage());
        }
        return "invalid argument \"" + e.getValue() + "\" for \"" + name(argument)
                + (argument.isOption() ? "\" flag" : "\"");
    }

    private String hint(CommandSpec command, String argument) {
        String name = argument.split("=", 2)[0];
        String hint = hints.get(command.qualifiedName() + " " + name);
        if (hint != null) {
            return hint;
        }
        Collection<String> names = isFlag(name)
                ? command.options().stream().map(OptionSpec::longestName).toList()
                : command.subcommands().keySet();
        List<String> closest = Suggestions.closest(name, names);
        return closest.isEmpty() ? "" : "Did you mean '" + String.join("' or '", closest) + "'?";
    }

    private static String expectedValues(ParameterException e) {
        ArgSpec argument = e instanceof MissingParameterException missing
                ? missing.getMissing().getFirst()
                : e.getArgSpec();
        return argument == null || argument.completionCandidates() == null
                ? ""
                : "Expected one of: " + String.join(", ", argument.completionCandidates()) + ".";
    }

    private static boolean isFlag(String argument) {
        return argument.startsWith("-") && argument.length() > 1;
    }

    private static String name(ArgSpec argument) {
        return argument instanceof OptionSpec option ? option.longestName() : argument.paramLabel();
    }
}
