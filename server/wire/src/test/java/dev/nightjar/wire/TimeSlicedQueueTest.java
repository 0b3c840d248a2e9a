/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.EventLoop;
import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class TimeSlicedQueueTest {
    private final TimeSlicedQueue queue = new TimeSlicedQueue();

    private final LinkedBlockingQueue<String> done = new LinkedBlockingQueue<>();

    /** Spins for one time slice. */
    private void work(String name) {
        long startNanos = System.nanoTime();
        while (System.nanoTime() - startNanos < TimeSlicedQueue.SLICE_NANOS) {
            Thread.onSpinWait();
        }
        done.add(name);
    }

    /** A task may own a buffer. */
    @Test
    void tasks_run_although_their_event_loop_shuts_down() {
        var ran = new AtomicBoolean();
        try (EventLoops stopping = EventLoops.create(1)) {
            EventLoop loop = stopping.all().getFirst();
            loop.submit(() -> {
                        new TimeSlicedQueue().submit(loop, () -> ran.set(true));
                        var _ = loop.shutdownGracefully(0, 1, TimeUnit.MINUTES);
                    })
                    .syncUninterruptibly();
        }

        assertThat(ran).isTrue();
    }

    @Test
    void event_loop_runs_other_tasks_between_time_slices() throws Exception {
        try (EventLoops loops = EventLoops.create(1)) {
            EventLoop loop = loops.all().getFirst();
            loop.submit(
                            () -> { // so that all are queued before the first runs
                                queue.submit(loop, () -> {
                                    loop.execute(() -> done.add("other"));
                                    work("first");
                                });
                                queue.submit(loop, () -> work("second"));
                                queue.submit(loop, () -> work("third"));
                            })
                    .get(60, TimeUnit.SECONDS);
            for (String next : List.of("first", "other", "second", "third")) {
                assertThat(done.poll(60, TimeUnit.SECONDS)).isEqualTo(next);
            }
        }
    }
}
