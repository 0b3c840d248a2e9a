/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.outbound;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.nightjar.wire.EventLoops;
import io.netty.channel.DefaultChannelPipeline;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class SimpleHttpClientTest {
    private static final int REQUESTS = 2_000;

    /** A starting member resets connections when it checks that its ports are free. */
    @Test
    @Tag("full")
    void reset_right_after_connecting_fails_the_request_without_a_warning() throws Exception {
        var logger = (Logger) LoggerFactory.getLogger(DefaultChannelPipeline.class);
        var lines = new ListAppender<ILoggingEvent>();
        lines.start();
        logger.addAppender(lines);
        try (var loops = EventLoops.createNio(1);
                var server = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
            var resets = new FutureTask<>(() -> resetConnections(server));
            Thread.ofPlatform().daemon().start(resets);
            var client = new SimpleHttpClient(loops, Runnable::run, 1024);
            for (int i = 0; i < REQUESTS; i++) {
                assertThat(client.get(server.getLocalSocketAddress(), null, "/"))
                        .failsWithin(Duration.ofMinutes(1))
                        .withThrowableOfType(ExecutionException.class)
                        .withCauseInstanceOf(IOException.class);
            }
            assertThat(resets.get()).isEqualTo(REQUESTS);
        } finally {
            logger.detachAppender(lines);
        }
        assertThat(lines.list).noneMatch(line -> line.getLevel() == Level.WARN);
    }

    private static int resetConnections(ServerSocket server) throws IOException {
        for (int i = 0; i < REQUESTS; i++) {
            try (Socket socket = server.accept()) {
                socket.setSoLinger(true, 0);
            }
        }
        return REQUESTS;
    }
}
