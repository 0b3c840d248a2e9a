/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.ctl.print.Printer;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Prints a subscription, and saves the position of what has been printed. Thread-safe. */
final class PrintingSink implements Feed.Sink {

    /** A save for each response would limit the output to the disk's rate of syncs. */
    private static final long SAVE_INTERVAL_MILLIS = 1000;

    private final Printer printer;
    private final boolean bookmarks;
    private final @Nullable StateFile state;

    /** Empty after a signal. */
    private final CompletableFuture<Optional<RuntimeException>> end = new CompletableFuture<>();

    /** The lock is held during a save, but not while printing. */
    @GuardedBy("this")
    private @Nullable Position printed;

    PrintingSink(Printer printer, boolean bookmarks, @Nullable StateFile state) {
        this.printer = printer;
        this.bookmarks = bookmarks;
        this.state = state;
    }

    @Override
    public void accept(SubscribeResponse response) throws IOException {
        synchronized (this) {
            if (end.isDone()) {
                return;
            }
            if (response.hasReset()) { // the reader is about to drop the state that the saved position refers to
                printed = Position.NONE;
                save();
            }
        }
        if (bookmarks || !response.hasBookmark()) {
            printer.subscription(response);
        }
        Position position = Position.after(response);
        if (position != null) {
            synchronized (this) {
                printed = position;
            }
        }
    }

    @Override
    public boolean rollBack() {
        return false;
    }

    @Override
    public void fail(RuntimeException error) {
        end.complete(Optional.of(error));
    }

    void stop() {
        end.complete(Optional.empty());
    }

    /** Returns after {@link #stop}, or throws the error of the subscription. */
    void await() throws IOException {
        while (state != null && !end.isDone()) {
            var timer =
                    new CompletableFuture<Void>().completeOnTimeout(null, SAVE_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
            CompletableFuture.anyOf(timer, end).join();
            save();
        }
        Optional<RuntimeException> error = end.join();
        save();
        if (error.isPresent()) {
            throw error.get();
        }
    }

    private synchronized void save() throws IOException {
        if (state != null && printed != null) {
            state.save(printed);
        }
    }
}
