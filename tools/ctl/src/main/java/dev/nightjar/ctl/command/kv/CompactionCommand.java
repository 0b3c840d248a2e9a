/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.kv;

import dev.nightjar.cli.Moment;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.Moments;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code compaction} command. */
@Command(name = "compaction", description = "Compacts the key-value history up to a revision or a time.")
public final class CompactionCommand extends CtlCommand {

    @Parameters(paramLabel = "REVISION|TIME", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(names = "--physical", description = "Wait until the compaction has been applied to storage.")
    private boolean physical;

    @Override
    protected void run(CommandContext context) {
        if (arguments.size() != 1) {
            throw CtlException.badArguments("compaction command needs 1 argument");
        }
        Moment moment = moment(arguments.getFirst());
        long revision;
        try (Connection connection = context.connect()) {
            revision = Moments.resolve(moment, connection, context.console());
            connection
                    .kv()
                    .compact(CompactionRequest.newBuilder()
                            .setRevision(revision)
                            .setPhysical(physical)
                            .build());
        }
        context.console().out().print("compacted revision " + revision + "\n");
    }

    private static Moment moment(String text) {
        try {
            return Moment.parse(text);
        } catch (IllegalArgumentException e) {
            throw new CtlException(ExitCode.ERROR, "bad revision \"" + text + "\", expecting " + Moment.FORMS, e);
        }
    }
}
