/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.base.GoDuration;
import dev.nightjar.cli.HelpLayout;
import dev.nightjar.cli.Moment;
import dev.nightjar.cli.UsageErrors;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/** The parsing rules for the command line and for commands that are read from standard input. */
public final class CommandLines {

    private CommandLines() {}

    /** Applies ctl's parsing rules and help layout to {@code line} and returns it. */
    public static CommandLine configure(CommandLine line) {
        line.registerConverter(Duration.class, CommandLines::parseDuration)
                .registerConverter(Moment.class, Moment::parse)
                .setOverwrittenOptionsAllowed(true)
                .setExpandAtFiles(false);
        HelpLayout.install(line);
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
            throw new CtlException(exitCode, UsageErrors.message(e) + expectedForms(e), e);
        }
    }

    /** Returns the end of the error message for a malformed {@link Moment}, and an empty string for other errors. */
    public static String expectedForms(ParameterException e) {
        return e.getArgSpec() != null && e.getArgSpec().type() == Moment.class ? ", expecting " + Moment.FORMS : "";
    }

    private static Duration parseDuration(String text) {
        String expected = "expected a duration such as 5s or 1m30s";
        if (text.startsWith("-") || text.startsWith("+")) {
            throw new IllegalArgumentException(expected);
        }
        try {
            return GoDuration.parseWithDays(text);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(expected, e);
        }
    }
}
