/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.lease;

import dev.nightjar.api.etcdserverpb.RangeResponse;
import dev.nightjar.api.etcdserverpb.ResponseHeader;
import dev.nightjar.api.etcdserverpb.WatchCreateRequest;
import dev.nightjar.api.etcdserverpb.WatchResponse;
import dev.nightjar.api.mvccpb.Event;
import dev.nightjar.api.mvccpb.Event.EventType;
import dev.nightjar.api.mvccpb.KeyValue;
import dev.nightjar.ctl.client.Connection;
import dev.nightjar.ctl.client.CtlException;
import dev.nightjar.ctl.client.KeyRange;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.print.Printer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code elect} command. The leader is the head of a {@link LockQueue}. */
@Command(
        name = "elect",
        customSynopsis = {"nightjar ctl elect [OPTION...] NAME VALUE", "nightjar ctl elect [OPTION...] --listen NAME"},
        description = {
            "Campaigns in an election. Once elected, prints its key and VALUE and leads until interrupted.",
            "With --listen, prints the current leader and every change."
        })
public final class ElectCommand extends CtlCommand {

    private static final long SESSION_TTL_SECONDS = 60;

    @Parameters(hidden = true, arity = "0..*")
    private List<String> arguments = List.of();

    @Option(
            names = {"-l", "--listen"},
            description = "Observe the election without campaigning.")
    private boolean listen;

    @Override
    protected void run(CommandContext context) {
        if (arguments.isEmpty() || arguments.size() > 2) {
            throw CtlException.badArguments("elect takes one election name argument and an optional proposal argument");
        }
        if (listen && arguments.size() == 2) {
            throw CtlException.badArguments("proposal given but -l is set");
        }
        if (!listen && arguments.size() == 1) {
            throw CtlException.badArguments("no proposal argument but -l not set");
        }
        Printer printer = context.printer(Printer.Kind.KV);
        try (Connection connection = context.connect()) {
            if (listen) {
                new Observer(connection, context.console(), arguments.getFirst(), printer).follow();
            } else {
                campaign(connection, context.console(), printer);
            }
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        }
    }

    private void campaign(Connection connection, Console console, Printer printer) throws InterruptedException {
        try (LockSession session = LockSession.open(connection, console, arguments.getFirst(), SESSION_TTL_SECONDS)) {
            printer.range(session.acquire(arguments.getLast()));
            console.out().flush();
            session.hold();
        }
    }

    /**
     * Prints who leads an election, which is who is first in its {@link LockQueue}; owned by the thread that runs the
     * command.
     */
    private static final class Observer {

        private final Console console;
        private final Printer printer;
        private final LockQueue queue;
        private final CompletableFuture<Void> interrupted = new CompletableFuture<>();
        private KeyValue printed = KeyValue.getDefaultInstance();

        Observer(Connection connection, Console console, String election, Printer printer) {
            this.console = console;
            this.printer = printer;
            this.queue = new LockQueue(connection, console, election, interrupted);
        }

        /** Prints the current leader and every change of leader or proposal until the user interrupts. */
        void follow() throws InterruptedException {
            console.onInterrupt().accept(() -> interrupted.complete(null));
            while (!interrupted.isDone()) {
                RangeResponse first = queue.first();
                WatchCreateRequest.Builder watcher = WatchCreateRequest.newBuilder()
                        .setStartRevision(first.getHeader().getRevision() + 1);
                if (first.getKvsCount() > 0) {
                    print(first.getHeader(), first.getKvs(0));
                    queue.watch(watcher.setKey(first.getKvs(0).getKey()), this::printUntilDeleted);
                } else {
                    KeyRange candidates = queue.keys();
                    queue.watch(watcher.setKey(candidates.key()).setRangeEnd(candidates.end()), response -> true);
                }
            }
        }

        private boolean printUntilDeleted(WatchResponse response) {
            for (Event event : response.getEventsList()) {
                if (event.getType() == EventType.DELETE) {
                    return true;
                }
                print(response.getHeader(), event.getKv());
            }
            return false;
        }

        /** Prints the leader, skipping the duplicate that is read after a stream failure. */
        private void print(ResponseHeader header, KeyValue leader) {
            if (!leader.equals(printed)) {
                printed = leader;
                printer.range(RangeResponse.newBuilder()
                        .setHeader(header)
                        .addKvs(leader)
                        .build());
                console.out().flush();
            }
        }
    }
}
