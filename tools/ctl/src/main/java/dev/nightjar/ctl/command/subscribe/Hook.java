/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import dev.nightjar.Subscription;
import dev.nightjar.clientcore.Backoff;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.ctl.connection.ConnectionOptions;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Passes batches of changes to a directory and a program, and saves the position after them. Confined to one thread,
 * except for {@link #stop}.
 *
 * <p>The steps for a batch are: publish it in the directory, run the program, save the position. A kill between any two
 * repeats the batch. While the program fails, its input is kept and grows by the changes that arrive, because one of
 * them may be the remedy.
 */
final class Hook implements Closeable {

    private static final long MIN_RETRY_MILLIS = 1000;
    private static final long MAX_RETRY_MILLIS = 30_000;

    /** How often a position is saved that has only moved past bookmarks or changes without effect. */
    private static final Duration IDLE_SAVE_INTERVAL = Duration.ofSeconds(5);

    private static final Duration ORPHAN_POLL_INTERVAL = Duration.ofMillis(50);

    private final @Nullable Program program;
    private final @Nullable StateFile state;
    private final @Nullable KeyDirectory directory;
    private final Console console;
    private final List<HookLock> locks = new ArrayList<>();
    private final Backlog backlog;
    private final Spool input;
    private final JsonLines lines;
    private final Backoff backoff = new Backoff(MIN_RETRY_MILLIS, MAX_RETRY_MILLIS);
    private final Random random = new Random();
    private final CompletableFuture<Void> stop = new CompletableFuture<>();

    /** After the last batch; null before the first. */
    private @Nullable Position reached;

    private int failures;

    /** The size of the input at the first of the current failures. */
    private long firstFailedBytes;

    private long retryAtNanos;
    private long savedAtNanos;

    Hook(
            @Nullable Program program,
            @Nullable StateFile state,
            @Nullable KeyDirectory directory,
            boolean keysOnly,
            Console console)
            throws IOException {
        this.program = program;
        this.state = state;
        this.directory = directory;
        this.console = console;
        if (directory != null) {
            locks.add(directory.lock());
        }
        if (state != null) {
            locks.add(state.lock());
        }
        // The temporary directory is the last choice, because it is often in memory.
        Path spools = locks.isEmpty()
                ? Path.of(System.getProperty("java.io.tmpdir"))
                : locks.getFirst().inputFile().resolveSibling(".");
        backlog = new Backlog(spools, Backlog.MAX_BYTES);
        input = new Spool(spools);
        lines = new JsonLines(input.output(), keysOnly);
        savedAtNanos = now() - IDLE_SAVE_INTERVAL.toNanos();
    }

    /** Makes {@link #run} end the program and return. Thread-safe. */
    void stop() {
        stop.complete(null);
        backlog.stop();
    }

    /** Runs until {@link #stop}, or an error that retrying cannot fix. */
    void run(ConnectionOptions options, Subscription subscription, Position start)
            throws IOException, InterruptedException {
        if (!awaitOrphans()) {
            return;
        }
        Position newest = directory == null ? start : directory.resume(start);
        try (Feed feed = new Feed(options, subscription, backlog, console)) {
            feed.start(newest.isNone() ? "" : start.token(), newest.token());
            while (!stop.isDone()) {
                receive();
                deliver();
                if (directory != null) {
                    directory.prepareSpare();
                }
            }
        }
        if (!isPending()) {
            save();
        }
    }

    /** Returns false if the hook was stopped first. */
    private boolean awaitOrphans() throws IOException {
        for (HookLock lock : locks) {
            OptionalLong orphan = lock.findOrphan();
            orphan.ifPresent(
                    pid -> console.notice("waiting for process " + pid + ", the program of a hook that was killed"));
            while (orphan.isPresent()) {
                if (stop.isDone()) {
                    return false;
                }
                pause(ORPHAN_POLL_INTERVAL);
                orphan = lock.findOrphan();
            }
            Files.deleteIfExists(lock.inputFile());
            lock.forgetProgram();
        }
        return true;
    }

    private void receive() throws IOException, InterruptedException {
        Duration timeout = failures > 0 ? Duration.ofNanos(retryAtNanos - now()) : IDLE_SAVE_INTERVAL;
        if (failures > 0 && isInputFull()) {
            pause(timeout);
            return;
        }
        try (Batch batch = backlog.take(timeout)) {
            if (batch == null) {
                return;
            }
            if (directory != null) {
                directory.apply(batch);
            }
            batch.forEach(response -> {
                reportReset(response);
                if (program != null) {
                    if (state != null && response.hasReset()) {
                        state.save(Position.NONE); // the program is about to drop what the saved position refers to
                    }
                    lines.visit(response);
                }
            });
            reached = batch.position();
        }
    }

    private boolean isInputFull() throws IOException {
        return input.size() - firstFailedBytes >= Backlog.MAX_BYTES;
    }

    private void reportReset(SubscribeResponse response) {
        switch (response.getReset().getReason()) {
            case COMPACTED -> console.notice("reset: the changes since the last position have been compacted");
            case DIVERGED ->
                console.notice(
                        "reset: the last position is for other keys or options, another cluster, or from before a restore");
            case INITIAL, REASON_UNSPECIFIED, UNRECOGNIZED -> {}
        }
    }

    /** Returns whether the program has yet to succeed for something that has been received. */
    private boolean isPending() throws IOException {
        return directory == null ? input.size() > 0 : directory.isUnacknowledged();
    }

    private void deliver() throws IOException, InterruptedException {
        if (reached == null || stop.isDone() || (directory != null && directory.isAheadOf(reached))) {
            return;
        }
        if (!isPending()) {
            input.truncate(0);
            if (now() - savedAtNanos >= IDLE_SAVE_INTERVAL.toNanos()) {
                save();
            }
        } else if (program == null || ((failures == 0 || now() - retryAtNanos >= 0) && attempt(program))) {
            input.truncate(0);
            save();
            if (directory != null) {
                directory.acknowledge();
            }
        }
    }

    private boolean attempt(Program handler) throws IOException, InterruptedException {
        String failure = handler.run(input, locks, stop);
        if (failure == null) {
            if (failures > 0) {
                console.notice(handler.name() + " succeeded at attempt " + (failures + 1));
            }
            failures = 0;
            backoff.reset();
        } else if (!stop.isDone()) {
            if (failures++ == 0) {
                firstFailedBytes = input.size();
            }
            long delayMillis = backoff.nextMillis(random);
            retryAtNanos = now() + TimeUnit.MILLISECONDS.toNanos(delayMillis);
            console.notice(String.format(
                    Locale.ROOT,
                    "%s failed (%s) at attempt %d; retrying in %.1fs%s",
                    handler.name(),
                    failure,
                    failures,
                    delayMillis / 1e3,
                    isInputFull() ? " without newer changes, because the input is full" : ""));
        }
        return failure == null;
    }

    private void save() throws IOException {
        if (state != null && reached != null) {
            if (directory != null) {
                directory.savePosition(); // first, because a directory that is behind the state file needs a snapshot
            }
            state.save(reached);
        }
        savedAtNanos = now();
    }

    private void pause(Duration duration) {
        CompletableFuture<Void> timer =
                new CompletableFuture<Void>().completeOnTimeout(null, duration.toNanos(), TimeUnit.NANOSECONDS);
        CompletableFuture.anyOf(timer, stop).join();
    }

    private long now() {
        return console.nanoTime().getAsLong();
    }

    @Override
    public void close() throws IOException {
        try (input) {
            backlog.close();
        }
    }
}
