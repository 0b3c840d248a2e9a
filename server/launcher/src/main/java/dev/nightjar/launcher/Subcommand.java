/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** Base class of the launcher's commands. {@link #call} returns the exit code, or {@link Main#KEEP_RUNNING}. */
abstract class Subcommand implements Callable<Integer> {

    @Spec
    private @Nullable CommandSpec spec;

    final CommandSpec spec() {
        return Objects.requireNonNull(spec, "not part of a command line");
    }

    final ParameterException usageError(String message) {
        return new ParameterException(spec().commandLine(), message);
    }

    /** Runs a command that only groups others: prints the help, unless options show that a command was forgotten. */
    final int runAsGroup() {
        if (!spec().commandLine().getParseResult().matchedOptions().isEmpty()) {
            throw usageError("missing command");
        }
        spec().commandLine().usage(spec().commandLine().getOut());
        return Main.EXIT_OK;
    }
}
