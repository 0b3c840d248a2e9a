/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.scheduling.concurrent.CustomizableThreadFactory;

/** Runs a task in the background until it succeeds, so that an outage does not fail the application. Thread-safe. */
final class RetryingExecutor implements Executor, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RetryingExecutor.class);
    private static final long RETRY_DELAY_SECONDS = 2;

    private final String purpose;
    private final ScheduledThreadPoolExecutor executor;
    private volatile String lastFailure = "";

    RetryingExecutor(String purpose) {
        CustomizableThreadFactory threads = new CustomizableThreadFactory("nightjar-spring-");
        threads.setDaemon(true);
        this.purpose = purpose;
        this.executor = new ScheduledThreadPoolExecutor(1, threads, new ThreadPoolExecutor.DiscardPolicy());
    }

    @Override
    public void execute(Runnable task) {
        executor.execute(() -> {
            try {
                task.run();
            } catch (RuntimeException e) {
                retry(task, e);
            }
        });
    }

    void retry(Runnable task, RuntimeException failure) {
        if (!executor.isShutdown()) {
            if (!failure.toString().equals(lastFailure)) {
                lastFailure = failure.toString();
                LOG.warn("cannot {}, retrying: {}", purpose, lastFailure);
            }
            var unused = executor.schedule(() -> execute(task), RETRY_DELAY_SECONDS, TimeUnit.SECONDS);
        }
    }

    @Override
    public void close() {
        executor.shutdownNow();
    }
}
