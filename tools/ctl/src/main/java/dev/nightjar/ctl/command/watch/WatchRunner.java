/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import dev.nightjar.clientcore.Errors;
import dev.nightjar.ctl.command.CommandLines;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.command.LineReader;
import dev.nightjar.ctl.command.Tokenizer;
import dev.nightjar.ctl.connection.Connection;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.ctl.connection.RpcErrors;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Multiplexes watchers on one stream and prints their events. All state is confined to the command thread; other
 * threads post {@link WatchSignal}s to it.
 *
 * <p>When the stream fails, a new one is opened and each watcher resumes after the last revision it received:
 *
 * <pre>
 *   create at 0  -> created, header 7      next = 8
 *   events 9, 12                           next = 13
 *   stream fails; create at 13 on the new stream, so no event is lost or duplicated
 * </pre>
 */
final class WatchRunner {

    /** Holds one response, one stream end and a few input lines. Producers block when the queue is full. */
    static final int MAX_QUEUED_SIGNALS = 4;

    /** Time without a response after which a notice is printed. */
    private static final long RESPONSE_TIMEOUT_MILLIS = 3_000;

    private static final long MIN_BACKOFF_MILLIS = 100;
    private static final long MAX_BACKOFF_MILLIS = 3_000;
    private static final WatchResponse CANCELED =
            WatchResponse.newBuilder().setCanceled(true).build();
    private static final String NO_LEADER = "etcdserver: no leader";
    private static final String COMPACTED = "etcdserver: mvcc: required revision has been compacted";

    private final Connection connection;
    private final Printer printer;
    private final Console console;
    private final BlockingQueue<WatchSignal> signals = new ArrayBlockingQueue<>(MAX_QUEUED_SIGNALS);
    private final Deque<Watcher> pending = new ArrayDeque<>();
    private final Map<Long, Watcher> active = new HashMap<>();
    private boolean interactive;
    private @Nullable WatchRpc stream;
    private int streamCount;
    /** Whether the current stream has delivered a response. */
    private boolean hasResponded;

    private long backoffMillis = MIN_BACKOFF_MILLIS;

    WatchRunner(Connection connection, Printer printer, Console console) {
        this.connection = connection;
        this.printer = printer;
        this.console = console;
    }

    /** Starts a thread that reads interactive commands. */
    void readRequests(LineReader lines) {
        interactive = true;
        Thread.ofVirtual().name("watch-input").start(() -> {
            try {
                for (String onInputLine = lines.readLine(); onInputLine != null; onInputLine = lines.readLine()) {
                    signal(new WatchSignal.Line(onInputLine));
                }
                signal(new WatchSignal.InputFailed(
                        new CtlException(ExitCode.INVALID_INPUT, "error reading watch request line: EOF")));
            } catch (CtlException e) {
                signal(new WatchSignal.InputFailed(e));
            }
        });
    }

    /**
     * Runs the watch. Never returns normally.
     *
     * @throws CtlException when the last watcher is canceled, or when input or output fails
     */
    void run(List<WatchTarget> targets) {
        pending.addAll(targets.stream().map(Watcher::new).toList());
        try {
            if (!pending.isEmpty()) {
                openStream();
            }
            while (true) {
                handle(signals.take());
            }
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        } finally {
            if (stream != null) {
                stream.cancel();
            }
        }
    }

    private void handle(WatchSignal signal) {
        switch (signal) {
            case WatchSignal.Received(int number, WatchResponse response) -> {
                WatchRpc current = stream;
                if (current != null && current.number() == number) {
                    backoffMillis = MIN_BACKOFF_MILLIS;
                    hasResponded = true;
                    onResponse(response);
                    current.requestNext();
                }
            }
            case WatchSignal.Ended(int number, Status status) -> {
                if (stream != null && stream.number() == number) {
                    onStreamEnded(status);
                }
            }
            case WatchSignal.ResponseTimeout(int number) -> {
                if (number == streamCount && !hasResponded) {
                    console.notice("no response from the server yet; still waiting to start the watch");
                }
            }
            case WatchSignal.RetryDue(int number) -> {
                if (number == streamCount) {
                    openStream();
                }
            }
            case WatchSignal.Line(String text) -> onInputLine(text.strip());
            case WatchSignal.InputFailed(CtlException failure) -> throw failure;
        }
    }

    private void onInputLine(String text) {
        List<String> words = Tokenizer.split(text);
        String name = words.isEmpty() ? "" : words.getFirst();
        switch (name) {
            case "watch" -> {
                WatchCommand command =
                        CommandLines.parse(new WatchCommand(), words.subList(1, words.size()), ExitCode.BAD_ARGUMENTS);
                WatchTarget target = command.target(console.environment());
                Watcher watcher;
                try {
                    watcher = new Watcher(command.resolve(target, connection, console));
                } catch (CtlException | StatusRuntimeException e) {
                    // Like a compacted revision, this leaves the other watchers running.
                    String reason = e instanceof StatusRuntimeException rpc ? RpcErrors.message(rpc) : e.getMessage();
                    console.notice("watch was not started (" + reason + ")");
                    return;
                }
                pending.add(watcher);
                if (stream == null) {
                    openStream();
                } else {
                    stream.create(watcher.request());
                }
            }
            case "progress" -> {
                // Without a watcher there is no response, and later requests wait for a stream's first one.
                if (stream != null && !(active.isEmpty() && pending.isEmpty())) {
                    stream.requestProgress();
                }
            }
            default -> console.notice("Invalid command: " + text + " (watch and progress supported)");
        }
    }

    private void onResponse(WatchResponse response) {
        Watcher watcher = response.getCreated() ? pending.poll() : active.get(response.getWatchId());
        WatchRpc current = stream;
        if (response.getCanceled()
                && watcher != null
                && current != null
                && connection.tryReauthenticate(response.getCancelReason())) {
            active.put(response.getWatchId(), watcher);
            current.cancel();
            onStreamEnded(Status.UNAVAILABLE); // the token is bound to the stream, so all watchers need a new one
        } else if (response.getCanceled()) {
            active.remove(response.getWatchId());
            onCanceled(response);
        } else if (response.getCreated()) {
            if (watcher != null) {
                watcher.onCreated(response.getHeader().getRevision());
                active.put(response.getWatchId(), watcher);
            }
        } else if (response.getEventsCount() == 0) {
            onProgress(response);
        } else if (watcher != null) {
            printer.watch(response);
            watcher.advancePast(
                    response.getEvents(response.getEventsCount() - 1).getKv().getModRevision());
            watcher.target.program().run(response.getEventsList(), console);
        }
    }

    private void onProgress(WatchResponse response) {
        long revision = response.getHeader().getRevision();
        console.out().print("progress notify: " + revision + "\n");
        printer.watch(response);
        console.out().flush();
        Watcher watcher = active.get(response.getWatchId());
        if (watcher != null) {
            watcher.advancePast(revision);
        } else {
            active.values().forEach(each -> each.advancePast(revision));
        }
    }

    private void onCanceled(WatchResponse response) {
        printer.watch(response.getCreated() ? CANCELED : response);
        String reason = response.getCompactRevision() != 0 ? COMPACTED : response.getCancelReason();
        reportCancellation(reason);
    }

    private void reportCancellation(String reason) {
        console.notice("watch was canceled (" + reason + ")");
        if (!interactive && active.isEmpty() && pending.isEmpty()) {
            throw new CtlException(ExitCode.INTERRUPTED, "watch is canceled by the server");
        }
    }

    private void onStreamEnded(Status status) {
        List<Watcher> watchers = new ArrayList<>(active.values());
        watchers.addAll(pending);
        // Authentication may have been enabled since. If the user is not permitted, the new stream rejects the
        // watchers.
        boolean mayLogIn = !active.isEmpty() && Errors.isAuthError(status);
        active.clear();
        pending.clear();
        stream = null;
        if (mayLogIn || canRetry(status)) {
            pending.addAll(watchers);
            scheduleRetry();
        } else {
            printer.watch(CANCELED);
            reportCancellation(RpcErrors.format(status));
        }
    }

    private void scheduleRetry() {
        signalLater(new WatchSignal.RetryDue(streamCount), backoffMillis);
        backoffMillis = Math.min(backoffMillis * 2, MAX_BACKOFF_MILLIS);
    }

    private void openStream() {
        if (stream != null) {
            return;
        }
        streamCount++;
        hasResponded = false;
        signalLater(new WatchSignal.ResponseTimeout(streamCount), RESPONSE_TIMEOUT_MILLIS);
        WatchRpc opened = WatchRpc.open(streamCount, connection.watch(), signals);
        stream = opened;
        pending.forEach(watcher -> opened.create(watcher.request()));
    }

    private static boolean canRetry(Status status) {
        return RpcErrors.isStreamFailure(status) && !NO_LEADER.equals(status.getDescription());
    }

    private void signalLater(WatchSignal signal, long millis) {
        CompletableFuture.delayedExecutor(millis, TimeUnit.MILLISECONDS).execute(() -> signal(signal));
    }

    /** Posts a signal to the command thread, blocking while the queue is full. */
    private void signal(WatchSignal signal) {
        try {
            signals.put(signal);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** A watch target and its resume revision, which outlive any one stream. */
    private static final class Watcher {

        private final WatchTarget target;
        private long nextRevision;

        Watcher(WatchTarget target) {
            this.target = target;
            this.nextRevision = target.request().getStartRevision();
        }

        /** Returns the create request that starts or resumes this watcher. */
        WatchCreateRequest request() {
            return target.request().toBuilder().setStartRevision(nextRevision).build();
        }

        void onCreated(long storeRevision) {
            if (nextRevision == 0) {
                nextRevision = storeRevision + 1;
            }
        }

        void advancePast(long revision) {
            nextRevision = Math.max(nextRevision, revision + 1);
        }
    }

    /** A watcher to create. */
    record WatchTarget(WatchCreateRequest request, WatchProgram program) {}
}
