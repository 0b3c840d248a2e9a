/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Lets a caller decide what happens when a read of the store, on the same thread, misses the {@link PageCache}. */
public final class DiskReads {
    private static final ScopedValue<Runnable> BEFORE_READ = ScopedValue.newInstance();

    private DiskReads() {}

    /**
     * Returns the result of {@code read} if it needs only cached pages. Otherwise aborts it with an exception, which it
     * must not catch, and returns the result of {@code otherwise}. For event loops and the apply thread.
     */
    public static <T extends @Nullable Object> T ifCached(Supplier<T> read, Supplier<T> otherwise) {
        try {
            return requireCached(read);
        } catch (WouldBlockException e) {
            return otherwise.get();
        }
    }

    /** Like {@link #ifCached}, but leaves the {@link WouldBlockException} to the caller. */
    public static <T extends @Nullable Object> T requireCached(Supplier<T> read) {
        return ScopedValue.where(BEFORE_READ, DiskReads::refuse).call(read::get);
    }

    /** Runs a task, and calls the listener before each of its reads from disk. Calls can be nested. */
    public static void observe(Runnable task, Runnable listener) {
        Runnable outer = current();
        ScopedValue.where(BEFORE_READ, () -> {
                    outer.run();
                    listener.run();
                })
                .run(task);
    }

    /** Must be called before {@link PageCache#load}, with no lock held. */
    public static void beforeRead() {
        current().run();
    }

    private static void refuse() {
        throw new WouldBlockException();
    }

    private static Runnable current() {
        return BEFORE_READ.orElse(() -> {});
    }

    /** Aborts a read that may not wait for the disk. */
    public static final class WouldBlockException extends RuntimeException {
        private static final long serialVersionUID = 1;

        WouldBlockException() {
            super("the read needs the disk", null, false, false);
        }
    }
}
