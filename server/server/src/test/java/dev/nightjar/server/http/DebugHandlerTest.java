/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.HttpHandler;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import jdk.jfr.Configuration;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordingFile;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DebugHandlerTest {
    @TempDir
    Path directory;

    private static HttpHandler handler(boolean enabled) {
        return TestHandlers.of(new FakeHealth(), new Metrics(), Runnable::run, enabled);
    }

    private static FakeExchange get(String target) {
        FakeExchange exchange = new FakeExchange("GET", target);
        handler(true).handle(exchange);
        return exchange;
    }

    @Test
    void vars_are_json_with_one_variable_per_line() {
        assertThat(get("/debug/vars").text()).isEqualTo("{\n\"answer\": 42\n}\n");
        assertThat(get("/debug/vars").contentType()).isEqualTo("application/json");
    }

    @Test
    void profiles_are_served_only_if_enabled() {
        FakeExchange exchange = new FakeExchange("GET", "/debug/pprof/");
        handler(false).handle(exchange);
        assertThat(exchange.status()).isEqualTo(404);
        assertThat(get("/debug/pprof/").text()).contains("/debug/pprof/profile?seconds=30");
    }

    @Test
    void thread_dump_and_heap_histogram_are_served() {
        assertThat(get("/debug/pprof/goroutine").text()).contains("\"main\"", "java.lang.Thread.State");
        assertThat(get("/debug/pprof/heap").text()).contains("#instances", "java.lang.String");
    }

    @Test
    void unsupported_profile_names_an_alternative() {
        assertThat(get("/debug/pprof/allocs").status()).isEqualTo(404);
        assertThat(get("/debug/pprof/allocs").text()).contains("jfr view allocation-by-site", "/debug/pprof/profile");
        assertThat(get("/debug/pprof/nope").text()).isEqualTo("Unknown profile\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "-1", "301", "99999", "x", ""})
    void invalid_recording_duration_is_rejected(String seconds) {
        FakeExchange exchange = get("/debug/pprof/profile?seconds=" + seconds);
        assertThat(exchange.status()).isEqualTo(400);
        assertThat(exchange.text()).isEqualTo("seconds must be a number from 1 to 300\n");
    }

    @Test
    @Tag("full")
    void recording_is_exclusive_and_contains_no_secrets() throws Exception {
        HttpHandler handler = handler(true);
        CompletableFuture<byte[]> file = new CompletableFuture<>();
        FakeExchange first = new FakeExchange("GET", "/debug/pprof/profile?seconds=1", file::complete);
        // A concurrent recording captures sensitive events, including the environment.
        try (Recording other = new Recording(Configuration.getConfiguration("default"))) {
            other.start();
            handler.handle(first);
            FakeExchange second = new FakeExchange("GET", "/debug/pprof/profile?seconds=1");
            handler.handle(second);
            assertThat(second.status()).isEqualTo(503);
            assertThat(second.text()).isEqualTo("a recording is already in progress\n");
            while (!file.isDone()) {
                Thread.onSpinWait(); // burns CPU time so that there are execution samples
            }
        }
        assertThat(Files.getPosixFilePermissions(Path.of(System.getProperty("jdk.jfr.repository"))))
                .isEqualTo(PosixFilePermissions.fromString("rwx------"));
        Path recorded = Files.write(directory.resolve("profile.jfr"), file.get(1, TimeUnit.MINUTES));
        Set<String> events = RecordingFile.readAllEvents(recorded).stream()
                .map(event -> event.getEventType().getName())
                .collect(Collectors.toSet());
        assertThat(events)
                .contains("jdk.ExecutionSample")
                .doesNotContain("jdk.InitialEnvironmentVariable", "jdk.JVMInformation", "jdk.SystemProcess");
    }

    @Test
    void rejected_task_results_in_503() {
        FakeExchange exchange = new FakeExchange("GET", "/debug/vars");
        TestHandlers.of(
                        new FakeHealth(),
                        new Metrics(),
                        _ -> {
                            throw new RejectedExecutionException();
                        },
                        false)
                .handle(exchange);
        assertThat(exchange.status()).isEqualTo(503);
    }

    @Test
    void request_trace_paths_name_the_alternatives() {
        assertThat(get("/debug/requests").text()).contains("--log-level=debug", "--enable-distributed-tracing");
        assertThat(get("/debug/events").status()).isEqualTo(200);
    }
}
