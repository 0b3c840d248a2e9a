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
import org.junit.jupiter.api.Test;

class TimeSlicedQueueTest {
    private final TimeSlicedQueue queue = new TimeSlicedQueue();

    private final LinkedBlockingQueue<String> done = new LinkedBlockingQueue<>();

    /** Works for one time slice. */
    private void work(String name) {
        long begun = System.nanoTime();
        while (System.nanoTime() - begun < TimeSlicedQueue.SLICE_NANOS) {
            Thread.onSpinWait();
        }
        done.add(name);
    }

    @Test
    void a_loop_does_other_things_between_long_tasks() throws Exception {
        try (EventLoops loops = EventLoops.create(1)) {
            EventLoop loop = loops.all().getFirst();
            loop.submit(
                            () -> { // so that all are there before the first begins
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
