/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.ctl.command.Console;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests interactive watches and resumption after a server failure. */
class WatchInteractiveTest {

    private static final long TIMEOUT_SECONDS = 60;

    private final ScriptedServer server;
    private final CtlHarness ctl = new CtlHarness();
    private final PipedOutputStream keyboard = new PipedOutputStream();
    private final InputStream input;

    WatchInteractiveTest() throws IOException {
        server = new ScriptedServer();
        input = new PipedInputStream(keyboard);
    }

    @AfterEach
    void close() throws IOException {
        keyboard.close();
        server.close();
    }

    @Test
    void each_line_creates_a_watcher() throws Exception {
        server.script(List.of(
                List.of("< header { revision: 7 } created: true", event("a", 8)),
                List.of("< header { revision: 8 } created: true", event("b", 9))));
        CompletableFuture<Integer> exit = ctl.start(input, "--endpoints", endpoint(), "watch", "-i");

        type("watch a --prev-kv");
        ctl.out.await("PUT\na\nv8\n");
        type("watch --prefix b -- sh -c \"echo seen $ETCD_WATCH_KEY\"");
        ctl.out.await("PUT\nb\nv9\nseen \"b\"\n");
        keyboard.close();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(3);
        assertThat(ctl.err.text()).isEqualTo("Error: error reading watch request line: EOF\n");
        assertThat(server.requests())
                .containsExactly(
                        "Watch/Watch [hasleader: true] create_request { key: \"a\" prev_kv: true }",
                        "Watch/Watch [hasleader: true] create_request { key: \"b\" range_end: \"c\" }");
    }

    @Test
    @Tag("full")
    void unreachable_server_is_reported_and_the_watch_waits() throws Exception {
        CompletableFuture<Integer> exit = ctl.start(input, "--endpoints", "127.0.0.1:1", "watch", "-i");
        type("watch a");
        ctl.err.await("no response from the server yet; still waiting to start the watch\n");
        keyboard.close();
        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(3);
    }

    @Test
    void progress_is_the_revision_that_every_watcher_has_reached() throws Exception {
        server.script(List.of(
                List.of("< header { revision: 7 } created: true", event("a", 8)),
                List.of("< header { revision: 8 } created: true", event("b", 9))));
        CompletableFuture<Integer> exit = ctl.start(input, "--endpoints", endpoint(), "watch", "-i");

        type("progress");
        type("watch a");
        ctl.out.await("v8\n");
        type("watch b");
        ctl.out.await("v9\n");
        server.scriptProgress(false, 13, 12, 12, 12, 12, 12);
        type("progress");
        ctl.out.await("progress notify: ");
        keyboard.close();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(3);
        assertThat(ctl.out.text()).isEqualTo("PUT\na\nv8\nPUT\nb\nv9\nprogress notify: 12\n");
    }

    @Test
    void progress_of_an_old_etcd_is_neither_printed_nor_resumed_from() throws Exception {
        String created = "< header { revision: 7 } created: true";
        String overtaking = "< header { revision: 50 } watch_id: -1";
        server.scriptProgress(true, 7, 7);
        // On each stream, the first watcher is replaced by one with progress notifications.
        server.script(List.of(
                List.of(created),
                List.of(created, event("a", 8), overtaking, "<! UNAVAILABLE transport"),
                List.of(created),
                List.of(created, event("a", 9)),
                List.of(entry("a", 8))));
        CompletableFuture<Integer> exit = ctl.start(input, "--endpoints", endpoint(), "watch", "-i");

        type("watch a");
        ctl.out.await("v9\n");
        type("progress");
        ctl.err.await("progress is not available");
        keyboard.close();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(3);
        assertThat(ctl.out.text()).isEqualTo("PUT\na\nv8\nPUT\na\nv9\n");
        assertThat(server.requests().get(3)).contains("start_revision: 9");
    }

    @Test
    void canceled_watcher_does_not_affect_others() throws Exception {
        server.script(List.of(
                List.of("< header { revision: 7 } created: true", event("a", 8)),
                List.of("< header { revision: 8 } watch_id: -1 created: true canceled: true cancel_reason: \"no\"")));
        CompletableFuture<Integer> exit = ctl.start(input, "--endpoints", endpoint(), "watch", "-i");

        type("watch a");
        ctl.out.await("PUT\na\nv8\n");
        type("watch b");
        ctl.err.await("watch was canceled (no)\n");
        server.scriptProgress(false, 9, 9, 9);
        type("progress");
        ctl.out.await("progress notify: 9\n");
        keyboard.close();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(3);
    }

    @Test
    void invalid_commands_are_reported_and_skipped() throws Exception {
        server.script(List.of(List.of("< header { revision: 7 } created: true", event("a", 8))));
        CompletableFuture<Integer> exit = ctl.start(input, "--endpoints", endpoint(), "watch", "-i");

        type("put a b");
        type("");
        ctl.err.await("Invalid command: put a b (watch and progress supported)\nInvalid command:  (watch");
        type("watch a");
        ctl.out.await("v8\n");
        type("watch --colour");

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(128);
        assertThat(ctl.err.text()).endsWith("Error: unknown flag: --colour\n");
    }

    @Test
    void input_blocks_while_the_queue_is_full() throws Exception {
        int lines = 40;
        StringBuilder expected = new StringBuilder();
        CountDownLatch open = new CountDownLatch(1);
        ctl.err.blockUntil(open);
        CompletableFuture<Integer> exit = ctl.start(input, "--endpoints", endpoint(), "watch", "-i");

        for (int i = 0; i < lines; i++) {
            type("line " + i);
            expected.append("Invalid command: line ").append(i).append(" (watch and progress supported)\n");
        }
        ctl.err.awaitWriter();
        open.countDown();
        keyboard.close();

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(3);
        assertThat(ctl.err.text()).startsWith(expected.toString());
    }

    @Test
    void watcher_resumes_on_the_next_endpoint() throws Exception {
        try (ScriptedServer other = new ScriptedServer()) {
            server.script(List.of(List.of("< header { revision: 7 } created: true", event("a", 9))));
            other.script(List.of(
                    List.of("< header { revision: 20 } created: true", event("a", 11)), List.of(entry("a", 9))));
            CompletableFuture<Integer> exit = ctl.start(
                    input, "--endpoints", endpoint() + ",127.0.0.1:" + other.port(), "watch", "--interactive");

            type("watch a");
            ctl.out.await("v9\n");
            server.close();
            ctl.out.await("v11\n");
            keyboard.close();

            assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(3);
            assertThat(ctl.out.text()).isEqualTo("PUT\na\nv9\nPUT\na\nv11\n");
            assertThat(other.requests())
                    .startsWith("Watch/Watch [hasleader: true] create_request { key: \"a\" start_revision: 10 }");
        }
    }

    @Test
    void broken_pipe_ends_the_watch() throws Exception {
        server.script(List.of(List.of("< header { revision: 7 } created: true", event("a", 8), event("a", 9))));
        PrintStream brokenPipe = new PrintStream(new OutputStream() {
            @Override
            public void write(int b) throws IOException {
                throw new IOException("broken pipe");
            }
        });
        CtlHarness.CapturedOutput err = new CtlHarness.CapturedOutput();

        CompletableFuture<Integer> exit = CompletableFuture.supplyAsync(() -> Ctl.run(
                new String[] {"--endpoints", endpoint(), "watch", "a"},
                new Console(
                        Map.of(),
                        InputStream.nullInputStream(),
                        brokenPipe,
                        new PrintStream(err, true, StandardCharsets.UTF_8),
                        System::nanoTime,
                        pause -> {},
                        () -> null,
                        interrupt -> {})));

        assertThat(exit.get(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isEqualTo(6);
        assertThat(err.text()).isEqualTo("Error: cannot write to standard output\n");
    }

    private void type(String line) throws IOException {
        keyboard.write((line + "\n").getBytes(StandardCharsets.UTF_8));
        keyboard.flush();
    }

    private String endpoint() {
        return "127.0.0.1:" + server.port();
    }

    /** Returns the response to the read with which a watcher checks the history before it resumes. */
    private static String entry(String key, int revision) {
        return "< header { revision: 20 } kvs { key: \"%s\" mod_revision: %d value: \"v%d\" }"
                .formatted(key, revision, revision);
    }

    private static String event(String key, int revision) {
        return "< header { revision: %d } events { kv { key: \"%s\" mod_revision: %d value: \"v%d\" } }"
                .formatted(revision, key, revision, revision);
    }
}
