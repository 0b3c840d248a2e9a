/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that {@code ctl watch} and its program continue without a gap. */
@Tag("operations")
class CtlWatchTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @Test
    void program_that_saves_its_position_misses_nothing_of_a_catch_up(@TempDir Path directory) throws IOException {
        Path handler = Files.writeString(directory.resolve("handler"), """
                cd "$(dirname "$0")"
                [ "$ETCD_WATCH_EVENT_TYPE$ETCD_WATCH_KEY" != "\\"$1\\"\\"$2\\"" ] || exit 1
                echo "$ETCD_WATCH_REVISION$ETCD_WATCH_KEY" >> seen
                printf %s "$ETCD_WATCH_NEXT_REVISION" > next
                """);
        Path next = Files.writeString(directory.resolve("next"), "1");
        try (ServerUnderTest server = start(directory)) {
            for (String command : List.of("put a 1", "put b 1", "put c 1", "del a d", "put end 1")) {
                ctl(server, command);
            }
            for (String failsAt : List.of("PUT c", "DELETE b", "PUT end")) {
                try (Watch watch = new Watch(server)) {
                    watch.type("watch a z --rev " + Files.readString(next) + " -- sh " + handler + " " + failsAt);
                    assertThat(watch.exitCode).succeedsWithin(TIMEOUT).isEqualTo(1);
                }
            }
        }
        assertThat(Files.readString(directory.resolve("seen")).replace("\"", "").lines())
                .containsExactly("2a", "3b", "4c", "5a", "5a", "5b", "5c");
    }

    @Test
    void watchers_resume_after_a_restart(@TempDir Path directory) throws IOException {
        try (ServerUnderTest server = start(directory);
                Watch watch = new Watch(server)) {
            watch.type("watch a\nwatch b\nprogress");
            watch.await("progress notify: 1\n");
            ctl(server, "put a 1");
            watch.await("a\n1\n");

            server.kill();
            server.start();
            ctl(server, "put b 2");
            watch.await("b\n2\n");
            ctl(server, "put a 3");
            watch.await("a\n3\n");
            watch.type("progress");
            watch.await("progress notify: 4\n");

            assertThat(watch.out.toString(UTF_8).replaceAll("no response from .*\n", ""))
                    .isEqualTo("progress notify: 1\nPUT\na\n1\nPUT\nb\n2\nPUT\na\n3\nprogress notify: 4\n");
        }
    }

    private static ServerUnderTest start(Path directory) {
        ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory.resolve("server"), List.of());
        server.start();
        return server;
    }

    private static void ctl(ServerUnderTest server, String command) {
        assertThat(RevertTest.ctl(server, InputStream.nullInputStream(), command)
                        .code())
                .isZero();
    }

    /** An interactive watch, which ends with its input. */
    private static final class Watch implements AutoCloseable {
        private final PipedOutputStream keyboard = new PipedOutputStream();
        private final ByteArrayOutputStream out = new ByteArrayOutputStream();
        private final CompletableFuture<Integer> exitCode;

        Watch(ServerUnderTest server) throws IOException {
            var in = new PipedInputStream(keyboard);
            exitCode = CompletableFuture.supplyAsync(
                    () -> RevertTest.ctl(server, in, out, out, "watch -i"),
                    Thread.ofPlatform().daemon()::start);
        }

        void type(String line) throws IOException {
            keyboard.write((line + "\n").getBytes(UTF_8));
            keyboard.flush();
        }

        void await(String text) {
            Await.until(
                    text,
                    TIMEOUT,
                    () -> out.toString(UTF_8).contains(text)
                            || out.toString(UTF_8).contains("canceled"));
            assertThat(out.toString(UTF_8)).contains(text);
        }

        @Override
        public void close() throws IOException {
            keyboard.close();
        }
    }
}
