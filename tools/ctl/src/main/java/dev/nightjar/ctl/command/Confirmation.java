/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import picocli.CommandLine.Option;

/** The {@code --yes} option of the commands that print a plan before they act. A picocli mixin. */
public final class Confirmation {

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation.")
    private boolean confirmed;

    /**
     * Flushes the plan and asks the question, unless {@code --yes} is set.
     *
     * @throws CtlException if the plan cannot be printed, or the user does not agree
     */
    public void require(CommandContext context, String question) {
        context.output().flush();
        if (confirmed) {
            return;
        }
        Console console = context.console();
        console.err().print(question + " [y/N] ");
        console.err().flush();
        String line = new LineReader(console.in()).readLine();
        if (line == null || !line.strip().matches("(?i)y|yes")) {
            throw new CtlException(ExitCode.ERROR, "not confirmed; nothing was changed");
        }
    }

    /**
     * Like {@link #require}, for a command that cannot ask the question for the given reason.
     *
     * @throws CtlException if the plan cannot be printed, or {@code --yes} is not set
     */
    public void requireFlag(CommandContext context, String reason) {
        context.output().flush();
        if (!confirmed) {
            throw new CtlException(
                    ExitCode.ERROR,
                    "cannot ask for confirmation, because " + reason + "; pass --yes. Nothing was changed.");
        }
    }
}
