/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import picocli.CommandLine.UnmatchedArgumentException;

/** The {@code help} command. Unlike picocli's, it accepts nested commands, as in {@code help lease grant}. */
@Command(name = "help", helpCommand = true, description = "Prints the help of a command.")
public final class HelpCommand implements Runnable {

    @Spec
    private @Nullable CommandSpec spec;

    @Parameters(paramLabel = "[COMMAND...]")
    private List<String> path = new ArrayList<>();

    @Override
    public void run() {
        CommandLine command = Objects.requireNonNull(spec).root().commandLine();
        for (String name : path) {
            CommandLine subcommand = command.getSubcommands().get(name);
            if (subcommand == null) {
                throw new UnmatchedArgumentException(command, List.of(name));
            }
            command = subcommand;
        }
        command.usage(command.getOut());
    }
}
