/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.ctl.connection.CtlException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** Base class of all commands. A command instance is confined to the thread that runs it. */
public abstract class CtlCommand implements Runnable {

    @Spec
    private @Nullable CommandSpec spec;

    @Override
    public final void run() {
        run(context());
    }

    /**
     * Runs the command.
     *
     * @throws CtlException if the command fails
     * @throws io.grpc.StatusRuntimeException if an RPC fails
     */
    protected abstract void run(CommandContext context);

    protected final CommandContext context() {
        CommandSpec mixin = Objects.requireNonNull(spec().root().mixins().get(CommandContext.MIXIN_NAME));
        return (CommandContext) mixin.userObject();
    }

    protected final CommandSpec spec() {
        return Objects.requireNonNull(spec, "not part of a command line");
    }
}
