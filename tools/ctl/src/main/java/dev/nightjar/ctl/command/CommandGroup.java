/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

/**
 * Base class of commands that only group subcommands, such as {@code user}. Prints the usage help when run on its own.
 */
public abstract class CommandGroup extends CtlCommand {

    @Override
    protected final void run(CommandContext context) {
        spec().commandLine().usage(spec().commandLine().getOut());
    }
}
