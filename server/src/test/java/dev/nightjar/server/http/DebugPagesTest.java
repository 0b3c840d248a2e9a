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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DebugPagesTest {
    @TempDir
    Path directory;

    private static HttpHandler pages(boolean enabled) {
        return Pages.of(
                new FakeHealth(), new Metrics(), Runnable::run, enabled ? _ -> new CompletableFuture<>() : null);
    }

    private static Answer get(String target) {
        Answer answer = new Answer("GET", target);
        pages(true).handle(answer);
        return answer;
    }

    @Test
    void variables_are_json_with_one_of_them_a_line() {
        assertThat(get("/debug/vars").text()).isEqualTo("{\n\"answer\": 42\n}\n");
        assertThat(get("/debug/vars").contentType()).isEqualTo("application/json");
    }

    @Test
    void profiles_are_there_only_where_they_are_wanted() {
        Answer answer = new Answer("GET", "/debug/pprof/");
        pages(false).handle(answer);
        assertThat(answer.status()).isEqualTo(404);
        assertThat(get("/debug/pprof/").text()).contains("/debug/pprof/profile?seconds=30");
    }

    @Test
    void threads_and_objects_are_told_by_the_jvm_itself() {
        assertThat(get("/debug/pprof/goroutine").text()).contains("\"main\"", "java.lang.Thread.State");
        assertThat(get("/debug/pprof/heap").text()).contains("#instances", "java.lang.String");
    }

    @Test
    void who_asks_for_another_profile_is_told_where_to_look() {
        assertThat(get("/debug/pprof/allocs").status()).isEqualTo(404);
        assertThat(get("/debug/pprof/allocs").text()).contains("jfr view allocation-by-site", "/debug/pprof/profile");
        assertThat(get("/debug/pprof/nope").text()).isEqualTo("Unknown profile\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "-1", "301", "99999", "x", ""})
    void a_recording_has_a_limit(String seconds) {
        Answer answer = get("/debug/pprof/profile?seconds=" + seconds);
        assertThat(answer.status()).isEqualTo(400);
        assertThat(answer.text()).isEqualTo("seconds must be a number from 1 to 300\n");
    }

    @Test
    void one_recording_is_made_at_a_time_and_holds_no_secrets() throws Exception {
        HttpHandler pages = pages(true);
        CompletableFuture<byte[]> file = new CompletableFuture<>();
        Answer first = new Answer("GET", "/debug/pprof/profile?seconds=1", file::complete);
        // Somebody else records all there is, the environment among it.
        try (Recording other = new Recording(Configuration.getConfiguration("default"))) {
            other.start();
            pages.handle(first);
            Answer second = new Answer("GET", "/debug/pprof/profile?seconds=1");
            pages.handle(second);
            assertThat(second.status()).isEqualTo(503);
            assertThat(second.text()).isEqualTo("a recording is already in progress\n");
            while (!file.isDone()) {
                Thread.onSpinWait(); // somebody has to work for there to be something to see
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
    void a_busy_server_says_so() {
        Answer answer = new Answer("GET", "/debug/vars");
        Pages.of(
                        new FakeHealth(),
                        new Metrics(),
                        _ -> {
                            throw new RejectedExecutionException();
                        },
                        null)
                .handle(answer);
        assertThat(answer.status()).isEqualTo(503);
    }

    @Test
    void who_looks_for_calls_is_told_where_they_are() {
        assertThat(get("/debug/requests").text()).contains("--log-level=debug", "--enable-distributed-tracing");
        assertThat(get("/debug/events").status()).isEqualTo(200);
    }
}
