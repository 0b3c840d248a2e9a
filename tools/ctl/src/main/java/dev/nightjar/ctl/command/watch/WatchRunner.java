/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.watch;

import com.google.common.util.concurrent.Uninterruptibles;
import dev.nightjar.CompactedException;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.store.ResumingWatch;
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
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Prints the responses of some {@link ResumingWatch}es, and executes interactive commands. All state is confined to the
 * command thread, which other threads wake.
 */
final class WatchRunner {

    /** The reader of standard input blocks while this many commands wait. */
    private static final int MAX_QUEUED_COMMANDS = 4;

    /** Time without a response after which a notice is printed. */
    private static final long RESPONSE_TIMEOUT_MILLIS = 3_000;

    private static final WatchResponse CANCELED =
            WatchResponse.newBuilder().setCanceled(true).build();

    /** A watcher to create. */
    record WatchTarget(WatchCreateRequest request, WatchProgram program) {}

    private record Watcher(WatchTarget target, ResumingWatch watch) {}

    private final Connection connection;
    private final Printer printer;
    private final Console console;
    private final Semaphore changed = new Semaphore(0);
    private final BlockingQueue<Runnable> commands = new ArrayBlockingQueue<>(MAX_QUEUED_COMMANDS);
    private final List<Watcher> watchers = new ArrayList<>();
    private boolean interactive;

    /** The number of {@code progress} commands without a result. */
    private long progressCommands;

    private boolean progressRequested;

    /** The responses since the progress request. */
    private final Map<ResumingWatch, WatchResponse> progress = new HashMap<>();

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
                while (true) {
                    String line = lines.readLine();
                    if (line == null) {
                        throw new CtlException(ExitCode.INVALID_INPUT, "error reading watch request line: EOF");
                    }
                    submit(() -> execute(line.strip()));
                }
            } catch (CtlException e) {
                submit(() -> {
                    throw e;
                });
            }
        });
    }

    private void submit(Runnable command) {
        Uninterruptibles.putUninterruptibly(commands, command);
        changed.release();
    }

    /**
     * Runs the watch. Never returns normally.
     *
     * @throws CtlException when the last watcher is canceled, or when input or output fails
     */
    void run(List<WatchTarget> targets) {
        try {
            targets.forEach(this::start);
            for (boolean reportedWait = false; ; ) {
                changed.drainPermits();
                List.copyOf(watchers).forEach(this::poll);
                Runnable command = commands.poll();
                if (command != null) {
                    command.run();
                    changed.release();
                }
                boolean waiting =
                        watchers.stream().anyMatch(watcher -> !watcher.watch().isRegistered());
                if (!waiting) {
                    reportedWait = false;
                    reportProgress();
                }
                if (!changed.tryAcquire(RESPONSE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS) && waiting && !reportedWait) {
                    reportedWait = true;
                    console.notice("no response from the server yet; still waiting to start the watch");
                }
            }
        } catch (InterruptedException e) {
            throw CtlException.interrupted(e);
        } finally {
            watchers.forEach(watcher -> watcher.watch().close());
        }
    }

    private void start(WatchTarget target) {
        watchers.add(new Watcher(target, connection.watch(target.request(), changed::release)));
    }

    private void execute(String line) {
        List<String> words = Tokenizer.split(line);
        switch (words.isEmpty() ? "" : words.getFirst()) {
            case "watch" -> {
                WatchCommand command =
                        CommandLines.parse(new WatchCommand(), words.subList(1, words.size()), ExitCode.BAD_ARGUMENTS);
                WatchTarget target = command.target(console.environment());
                try {
                    start(command.resolve(target, connection, console));
                } catch (CtlException | StatusRuntimeException e) {
                    // Like a compacted revision, this leaves the other watchers running.
                    console.notice("watch was not started (" + RpcErrors.message(e) + ")");
                }
            }
            case "progress" -> progressCommands++;
            default -> console.notice("Invalid command: " + line + " (watch and progress supported)");
        }
    }

    /** Handles at most one response, so that a busy watcher holds up neither the others nor the commands. */
    private void poll(Watcher watcher) {
        WatchResponse response;
        try {
            response = watcher.watch().poll();
        } catch (RpcException e) {
            String reason = Errors.cancelReason(e.status());
            onCanceled(watcher, CANCELED, Objects.requireNonNullElse(reason, RpcErrors.format(e.status())));
            return;
        } catch (CompactedException e) {
            onCanceled(watcher, CANCELED, String.valueOf(e.getMessage()));
            return;
        }
        if (response == null) {
            return;
        }
        changed.release();
        WatchResponse printed = response.toBuilder().clearWatchId().build(); // etcdctl prints no IDs
        if (response.getCanceled() || response.getCompactRevision() != 0) {
            onCanceled(
                    watcher,
                    printed,
                    response.getCompactRevision() != 0 ? Errors.COMPACTED : response.getCancelReason());
        } else if (response.getEventsCount() > 0) {
            printer.watch(printed);
            watcher.target().program().run(response.getEventsList(), console);
        } else if (response.getWatchId() == ResumingWatch.REQUESTED_PROGRESS_ID) {
            progress.put(watcher.watch(), printed);
        } else if (watcher.target().request().getProgressNotify()) {
            printProgress(printed);
        }
    }

    /** Carries out a {@code progress} command. Its result is the revision that every watcher has reached. */
    private void reportProgress() {
        List<ResumingWatch> watches = watchers.stream().map(Watcher::watch).toList();
        if (progressCommands == 0 || watches.isEmpty()) {
            progressCommands = 0;
            progressRequested = false;
        } else if (!watches.stream().allMatch(watch -> watch.call().reportsProgress())) {
            progressCommands = 0;
            console.notice("progress is not available: etcd before 3.4.25 or 3.5.8 may report a revision before its"
                    + " events, and grpc-proxy reports none");
        } else if (!progressRequested) {
            progressRequested = true;
            progress.clear();
            watches.forEach(watch -> watch.call().requestProgress());
        } else if (progress.keySet().containsAll(watches)) {
            printProgress(Collections.min(
                    progress.values(),
                    Comparator.comparingLong(response -> response.getHeader().getRevision())));
            progressCommands--;
            progressRequested = false;
            changed.release();
        }
    }

    private void printProgress(WatchResponse response) {
        console.out().print("progress notify: " + response.getHeader().getRevision() + "\n");
        printer.watch(response);
        console.out().flush();
    }

    private void onCanceled(Watcher watcher, WatchResponse response, String reason) {
        watcher.watch().close();
        watchers.remove(watcher);
        progress.remove(watcher.watch());
        printer.watch(response);
        console.notice("watch was canceled (" + reason + ")");
        if (!interactive) {
            throw new CtlException(ExitCode.INTERRUPTED, "watch is canceled by the server");
        }
    }
}
