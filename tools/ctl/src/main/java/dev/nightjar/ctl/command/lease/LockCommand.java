/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.lease;

import dev.nightjar.Bytes;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.command.Subprocess;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Session;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code lock} command. */
@Command(
        name = "lock",
        description = {
            "Acquires a named lock and holds it while PROGRAM runs.",
            "Without PROGRAM, prints the lock key and holds the lock until interrupted.",
            "PROGRAM receives the lock key in ETCD_LOCK_KEY and a fencing revision in ETCD_LOCK_REV."
        })
public final class LockCommand extends CtlCommand {

    /** Used if {@code --ttl} is not positive. */
    private static final long FALLBACK_TTL_SECONDS = 60;

    @Parameters(paramLabel = "NAME [--] [PROGRAM [ARGUMENT...]]", arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = "--ttl",
            paramLabel = "SECONDS",
            defaultValue = "10",
            description = "TTL of the session lease. Default: ${DEFAULT-VALUE}.")
    private long ttlSeconds;

    @Override
    protected void run(CommandContext context) {
        if (arguments.isEmpty()) {
            throw CtlException.badArguments("lock takes a lock name argument and an optional command to execute");
        }
        Printer printer = context.printer(Printer.Kind.KV);
        List<String> program = arguments.subList(1, arguments.size());
        Console console = context.console();
        Bytes name = Holder.name(arguments.getFirst());
        Duration ttl = Duration.ofSeconds(ttlSeconds > 0 ? ttlSeconds : FALLBACK_TTL_SECONDS);
        try (JavaClient client = new JavaClient(context.connectionOptions(), _ -> {});
                Session session = Session.open(client.store(), ttl);
                Holder holder = new Holder(client, console, new Lock(session, name)::lock)) {
            if (program.isEmpty()) {
                holder.printAndHold(printer);
            } else {
                run(program, holder.key(), console);
            }
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        }
    }

    private static void run(List<String> program, RangeResponse key, Console console) throws InterruptedException {
        Map<String, String> variables = Map.of(
                "ETCD_LOCK_KEY", RawText.of(key.getKvs(0).getKey()),
                "ETCD_LOCK_REV", Long.toString(key.getHeader().getRevision()));
        try {
            int exit = Subprocess.run(program, variables, console);
            if (exit != 0) {
                throw new CtlException(exit, "exit status " + exit);
            }
        } catch (IOException e) {
            throw new CtlException(
                    ExitCode.ERROR, String.valueOf(e.getMessage()).strip(), e);
        }
    }
}
