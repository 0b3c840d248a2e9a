/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code completion} command. The same script serves both shells, because zsh emulates bash's completion. */
@Command(
        name = "completion",
        description = {
            "Prints the shell completion script for bash or zsh.",
            "The script completes nightjar, nightjar ctl and nightjarctl.",
            "Save it, and source the file in ~/.bashrc or ~/.zshrc:",
            "  nightjar completion bash > ~/.nightjar-completion"
        })
public final class CompletionCommand implements Runnable {

    private enum Shell {
        BASH,
        ZSH;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    @Spec
    private @Nullable CommandSpec spec;

    @Parameters(paramLabel = "SHELL")
    @SuppressWarnings("UnusedVariable") // Validated by picocli.
    private @Nullable Shell shell;

    @Override
    public void run() {
        CommandLine root = Objects.requireNonNull(spec).root().commandLine();
        root.getOut().print(CompletionScript.generate(root.getCommandSpec()));
        root.getOut().flush();
    }
}
