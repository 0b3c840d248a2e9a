/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.lease;

import com.google.protobuf.ByteString;
import dev.nightjar.Bytes;
import dev.nightjar.Event;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Subscription;
import dev.nightjar.cli.text.RawText;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.CtlCommand;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.recipes.LeaderElection;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code elect} command. */
@Command(
        name = "elect",
        customSynopsis = {"nightjar ctl elect [OPTION...] NAME VALUE", "nightjar ctl elect [OPTION...] --listen NAME"},
        description = {
            "Campaigns in an election. Once elected, prints its key and VALUE and leads until interrupted.",
            "With --listen, prints the current leader and every change."
        })
public final class ElectCommand extends CtlCommand {

    private static final Duration SESSION_TTL = Duration.ofSeconds(60);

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
        Console console = context.console();
        Bytes name = Holder.name(arguments.getFirst());
        try (JavaClient client = new JavaClient(context.connectionOptions(), _ -> {})) {
            if (listen) {
                observe(client, console, printer);
                return;
            }
            var election = new LeaderElection(client.store(), name, SESSION_TTL);
            Bytes value = JavaClient.bytes(RawText.bytes(arguments.getLast()));
            try (Holder holder = new Holder(client, console, () -> election.campaign(value))) {
                holder.printAndHold(printer);
            }
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        }
    }

    /** Prints the current leader and every change of leader or proposal until the user interrupts. */
    private void observe(JavaClient client, Console console, Printer printer) throws InterruptedException {
        CompletableFuture<@Nullable Void> end = new CompletableFuture<>();
        console.onInterrupt().accept(() -> end.complete(null));
        ByteString prefix = RawText.bytes(arguments.getFirst() + "/");
        ResponseHeader header =
                client.range(RangeRequest.newBuilder().setKey(prefix)).getHeader();
        client.store()
                .cache(Subscription.of(KeyRange.prefix(JavaClient.bytes(prefix))))
                .addListener(new LocalCache.Listener() {
                    private @Nullable KeyValue printed;

                    @Override
                    public void onChange(LocalCache.Snapshot snapshot, List<Event> events) {
                        for (Event event : events) { // several proposals may arrive together
                            if (printed != null && event.entry().createRevision() == printed.createRevision()) {
                                print(event.entry(), event.revision());
                            }
                        }
                        snapshot.entries().values().stream()
                                .filter(entry -> !JavaClient.bytes(entry.key())
                                        .substring(prefix.size())
                                        .toStringUtf8()
                                        .contains("/"))
                                .min(Comparator.comparingLong(KeyValue::createRevision))
                                .ifPresent(leader -> print(leader, snapshot.revision()));
                    }

                    private void print(KeyValue leader, long revision) {
                        if (!leader.equals(printed)) {
                            printed = leader;
                            printer.range(RangeResponse.newBuilder()
                                    .setHeader(header.toBuilder().setRevision(revision))
                                    .addKvs(JavaClient.message(leader))
                                    .build());
                            console.out().flush();
                        }
                    }

                    @Override
                    public void onError(NightjarException error) {
                        end.completeExceptionally(error);
                    }
                });
        try {
            end.get();
        } catch (ExecutionException e) {
            throw (NightjarException) e.getCause();
        }
    }
}
