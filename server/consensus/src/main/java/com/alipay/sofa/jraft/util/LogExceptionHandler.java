/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package com.alipay.sofa.jraft.util;

import com.lmax.disruptor.ExceptionHandler;
import dev.nightjar.base.Supervisor;
import org.jspecify.annotations.NullMarked;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ends a Disruptor thread after an error, which stops its member, and after an interrupt, with which a failed member
 * stops its other threads. The original continues, and would process a half-finished batch again.
 */
@NullMarked
public final class LogExceptionHandler<T> implements ExceptionHandler<T> {
    private static final Logger LOG = LoggerFactory.getLogger(LogExceptionHandler.class);

    private final String queue;
    private final OnEventException<T> listener;

    /** Callback for exceptions that do not stop the thread. */
    public interface OnEventException<T> {
        void onException(T event, Throwable cause);
    }

    public LogExceptionHandler(String queue) {
        this(queue, (_, _) -> {});
    }

    public LogExceptionHandler(String queue, OnEventException<T> listener) {
        this.queue = queue;
        this.listener = listener;
    }

    @Override
    public void handleEventException(Throwable cause, long sequence, T event) {
        logOrRethrow(cause);
        listener.onException(event, cause);
    }

    @Override
    public void handleOnStartException(Throwable cause) {
        logOrRethrow(cause);
    }

    @Override
    public void handleOnShutdownException(Throwable cause) {
        logOrRethrow(cause);
    }

    private void logOrRethrow(Throwable cause) {
        if (cause instanceof Error error) {
            throw error;
        }
        if (cause instanceof InterruptedException) {
            throw new Error("the thread of " + queue + " was interrupted", cause);
        }
        Supervisor.reportIfError(cause);
        LOG.error("a task of {} failed", queue, cause);
    }
}
