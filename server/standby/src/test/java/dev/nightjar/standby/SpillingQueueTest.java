/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SpillingQueueTest {
    @Test
    void messages_keep_their_order_between_the_heap_and_the_file(@TempDir Path directory) throws IOException {
        var random = new SplittableRandom(1);
        Queue<byte[]> model = new ArrayDeque<>();
        int refused = 0;
        int longest = 0;
        try (var queue = new SpillingQueue(directory.resolve("new/queue"), 200, 2000)) {
            for (int i = 0; i < 20_000; i++) {
                boolean filling = i / 200 % 2 == 0;
                if (random.nextInt(4) < (filling ? 3 : 1)) {
                    byte[] message = new byte[random.nextInt(100)];
                    random.nextBytes(message);
                    if (queue.offer(message)) {
                        model.add(message);
                    } else {
                        assertThat(model).isNotEmpty();
                        refused++;
                    }
                } else {
                    assertThat(queue.poll()).isEqualTo(model.poll());
                }
                longest = Math.max(
                        longest,
                        model.stream().mapToInt(message -> message.length).sum());
            }
        }

        assertThat(refused).isPositive();
        assertThat(longest).isBetween(1000, 2200);
        assertThat(directory.resolve("new")).isEmptyDirectory();
    }
}
