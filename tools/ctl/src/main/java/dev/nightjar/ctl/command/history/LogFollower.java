/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.Event;
import dev.nightjar.Subscription;
import dev.nightjar.SubscriptionMessage;
import dev.nightjar.SubscriptionMessage.Reset;
import dev.nightjar.cli.history.KeyChange;
import dev.nightjar.cli.history.LogFilter;
import dev.nightjar.cli.history.LogPrinter;
import dev.nightjar.cli.history.ValueDiff;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.store.EventFeed;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.JavaClient;
import dev.nightjar.proto.v1.Author;
import java.time.Instant;

/** Prints the changes of an {@link EventFeed}. Not thread-safe. */
final class LogFollower {
    private final Subscription subscription;
    private final LogFilter filter;
    private final LogPrinter printer;
    private final Console console;
    private boolean interrupted;

    /** @param subscription asks for previous entries if values are to be printed */
    LogFollower(Subscription subscription, LogFilter filter, LogPrinter printer, Console console) {
        this.subscription = subscription;
        this.filter = filter;
        this.printer = printer;
        this.console = console;
    }

    /** Never returns normally. */
    void run(Rpc rpc, long afterRevision) {
        EventFeed feed = new EventFeed(rpc, subscription, afterRevision, reason -> {
            interrupted = true;
            console.notice("The stream of changes was interrupted (" + reason + "); reconnecting.");
        });
        try {
            for (long revision = afterRevision; ; ) {
                SubscriptionMessage message = feed.take();
                if (message instanceof SubscriptionMessage.Changes changes) {
                    changes.events().forEach(this::print);
                }
                if (!feed.isWithinTransaction()) {
                    printer.endRow();
                }
                printer.flush();
                revision = message.resumeRevision().orElse(revision);
                report(message, revision);
            }
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        }
    }

    private void report(SubscriptionMessage message, long revision) {
        if (message instanceof Reset(Reset.Reason reason) && reason != Reset.Reason.INITIAL) {
            console.notice("Warning: changes after revision " + revision
                    + " may be missing, because the history has been "
                    + (reason == Reset.Reason.COMPACTED ? "compacted." : "replaced, for example by a restore."));
        } else if (message instanceof SubscriptionMessage.Synced
                || (interrupted && message.resumeRevision().isPresent())) {
            interrupted = false;
            console.notice("Following the changes after revision " + revision + ".");
        }
    }

    private void print(Event event) {
        KeyChange.Author author = event.author()
                .filter(known -> known.kind() != dev.nightjar.Author.Kind.OTHER)
                .map(known -> new KeyChange.Author(
                        Author.Kind.valueOf(known.kind().name()).getNumber(), known.name()))
                .orElse(new KeyChange.Author(Author.Kind.KIND_UNSPECIFIED_VALUE, ""));
        var entry = new KeyChange(
                event.revision(),
                event.time().map(Instant::toEpochMilli).orElse(0L),
                author,
                JavaClient.bytes(event.key()),
                event.type() == Event.Type.DELETE ? 0 : event.entry().version());
        if (filter.accept(entry)) {
            ByteString before = event.previous()
                    .map(previous -> JavaClient.bytes(previous.value()))
                    .orElse(entry.version() == 1 ? ByteString.EMPTY : null);
            printer.add(entry, subscription.previous() ? new ValueDiff(before, JavaClient.bytes(event.value())) : null);
        }
    }
}
