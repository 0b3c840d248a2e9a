/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.UnavailableException;
import dev.nightjar.cli.history.KeyChange;
import dev.nightjar.cli.history.LogFilter;
import dev.nightjar.cli.history.LogPrinter;
import dev.nightjar.cli.history.ValueDiff;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.proto.v1.Event;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import io.grpc.Status;
import java.time.Duration;
import java.util.concurrent.Semaphore;

/** Prints the changes of a subscription, and resumes it after transient failures. Not thread-safe. */
final class LogFollower {
    private static final Duration RETRY_DELAY = Duration.ofMillis(200);
    private static final Duration BOOKMARK_INTERVAL = Duration.ofSeconds(10);

    private final SubscribeRequest.Builder request;
    private final LogFilter filter;
    private final LogPrinter printer;
    private final Console console;
    private long revision;
    private boolean interrupted;

    /** The events handled since the resume token. A resumed stream repeats them. */
    private long uncommitted;

    /** How many of those the current stream has yet to repeat. */
    private long toSkip;

    /** @param request has {@code prev_kv} if values are to be printed */
    LogFollower(SubscribeRequest.Builder request, LogFilter filter, LogPrinter printer, Console console) {
        this.request = request.setBookmarkIntervalMs(BOOKMARK_INTERVAL.toMillis());
        this.revision = request.getChangesAfter();
        this.filter = filter;
        this.printer = printer;
        this.console = console;
    }

    /** Never returns normally. */
    void run(Rpc rpc) {
        while (true) {
            try {
                stream(rpc.call(
                        Request.of(SubscriptionGrpc.getSubscribeMethod(), request.build(), Request.Kind.STREAM, true)
                                .withMaxSilence(BOOKMARK_INTERVAL)));
            } catch (UnavailableException e) {
                if (!interrupted) {
                    interrupted = true;
                    console.notice("The stream of changes was interrupted (" + e.getMessage() + "); reconnecting.");
                }
            } catch (InterruptedException e) {
                throw CtlException.interrupted(e);
            }
            console.pause().accept(RETRY_DELAY);
        }
    }

    /** Returns if the stream ends with an auth error, which a new login either fixes or repeats. */
    private void stream(Rpc.Response first) throws InterruptedException {
        Call call = first.call();
        Semaphore changed = new Semaphore(0);
        call.onChange(changed::release);
        toSkip = uncommitted;
        try {
            onResponse(Rpc.parse(SubscribeResponse.parser(), first.message()));
            while (true) {
                var _ = changed.drainPermits();
                Status status = call.status();
                byte[] message = call.poll();
                if (message != null) {
                    onResponse(Rpc.parse(SubscribeResponse.parser(), message));
                } else if (status == null) {
                    changed.acquire();
                } else if (Errors.isAuthError(status)) {
                    return;
                } else {
                    throw Errors.of(status);
                }
            }
        } finally {
            call.cancel();
        }
    }

    private void onResponse(SubscribeResponse response) {
        if (response.hasReset() && response.getReset().getReason() != Reset.Reason.INITIAL) {
            printer.endRow();
            printer.flush();
            uncommitted = 0;
            toSkip = 0;
            console.notice("Warning: changes after revision " + revision
                    + " may be missing, because the history has been "
                    + (response.getReset().getReason() == Reset.Reason.COMPACTED
                            ? "compacted."
                            : "replaced, for example by a restore."));
        }
        for (Event event : response.getChanges().getEventsList()) {
            if (toSkip > 0) {
                toSkip--;
            } else {
                uncommitted++;
                print(event);
            }
        }
        if (response.getResumeRevision() != 0) {
            revision = response.getResumeRevision();
            request.setResumeToken(response.getResumeToken());
            uncommitted = toSkip;
            if (toSkip == 0) {
                printer.endRow();
            }
            if (response.hasSynced() || interrupted) {
                interrupted = false;
                console.notice("Following the changes after revision " + revision + ".");
            }
        }
        printer.flush();
    }

    private void print(Event event) {
        var entry = new KeyChange(
                event.getKv().getModRevision(),
                event.getTimeMs(),
                new KeyChange.Author(
                        event.getAuthor().getKindValue(), event.getAuthor().getName()),
                event.getKv().getKey(),
                event.getType() == Event.Type.DELETE ? 0 : event.getKv().getVersion());
        if (filter.accept(entry)) {
            ByteString before = event.hasPrevKv() || entry.version() == 1
                    ? event.getPrevKv().getValue()
                    : null;
            printer.add(
                    entry,
                    request.getPrevKv() ? new ValueDiff(before, event.getKv().getValue()) : null);
        }
    }
}
