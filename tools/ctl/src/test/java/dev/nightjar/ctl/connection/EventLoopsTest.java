/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.EventLoopGroup;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class EventLoopsTest {

    @Test
    void shutdown_ends_the_threads() throws Exception {
        Thread loop = EventLoops.group().submit(Thread::currentThread).get();

        EventLoops.shutdown();

        assertThat(loop.join(Duration.ofMinutes(1))).isTrue();
    }

    @Test
    void connections_share_a_group_until_its_shutdown() {
        EventLoopGroup first = EventLoops.group();
        assertThat(EventLoops.group()).isSameAs(first);

        EventLoops.shutdown();

        assertThat(EventLoops.group().isShuttingDown()).isFalse();
    }
}
