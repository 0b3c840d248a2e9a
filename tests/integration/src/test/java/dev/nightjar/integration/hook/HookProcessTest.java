/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.hook;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** What a hook does about signals, failures of its program and other hooks. */
@EnabledOnOs(OS.LINUX)
@Tag("operations")
class HookProcessTest {
    private final Path directory;
    private final ServerUnderTest server;
    private final ApiClient api;

    HookProcessTest(@TempDir Path directory) {
        this.directory = directory;
        server = ServerKind.NIGHTJAR.newLocalServer(directory.resolve("server"), List.of());
        server.start();
        api = new ApiClient(server.endpoint());
    }

    @AfterEach
    void stop() {
        api.close();
        server.close();
    }

    private HookProcess hook(String... arguments) throws IOException {
        return new HookProcess(directory, server.endpoint(), arguments);
    }

    @Test
    void next_hook_waits_for_an_orphan_and_a_stopped_run_is_repeated() throws IOException {
        api.put("a", "$(echo 1)");
        String program =
                "trap 'echo stopped; exit 0' TERM; cat; echo running; until rm go 2>/dev/null; do sleep 0.05; done; echo done";
        try (HookProcess hook = hook("a", "--state-file=state", "--", "sh", "-c", program)) {
            hook.awaitOutput("running");
            try (HookProcess second = hook("b", "--state-file=state")) {
                assertThat(second.awaitExit()).isOne();
                assertThat(second.output()).contains("in use by another");
            }
            hook.kill();
            try {
                hook.start();
                hook.awaitOutput("waiting for process");
            } finally {
                Files.createFile(directory.resolve("go"));
            }
            hook.await("the second run", () -> hook.output().matches("(?s).*done\n.*\\$\\(echo 1\\).*running\n"));

            assertThat(hook.terminate()).isZero();
            assertThat(hook.output()).contains("stopped");
            assertThat(directory.resolve("state")).content().contains("\"revision\":0");
            assertThat(directory.resolve(".state.nightjar-input")).doesNotExist();
        }
    }

    @Test
    void directory_follows_the_keys_while_the_program_fails() throws IOException {
        api.put("app/a", "bad");
        try (HookProcess hook = hook("--prefix=app/", "--into=out", "--", "grep", "good", "out/a")) {
            hook.awaitOutput("grep failed (exit status 1) at attempt 2; retrying in");
            api.put("app/a", "good");
            hook.awaitOutput("good\ngrep succeeded");
            assertThat(hook.terminate()).isZero();
        }
    }

    @Test
    void reset_that_the_program_may_have_acted_on_is_followed_by_another() throws IOException {
        api.put("a", "1");
        for (String run : List.of("a cat", "b false", "a cat")) {
            String[] words = run.split(" ", 2);
            try (HookProcess hook = hook(words[0], "--state-file=state", "--", words[1])) {
                hook.awaitOutput(words[1].equals("cat") ? "synced" : "false failed");
                hook.await(
                        "the position",
                        () -> words[1].equals("false")
                                || HookProcess.read(directory.resolve("state")).contains("\"revision\":2"));
                assertThat(hook.terminate()).isZero();
            }
        }
    }

    @Test
    void stop_waits_for_the_children_of_the_program() throws IOException {
        String child = "trap 'sleep 0.5; echo ended; exit' TERM; echo running; while :; do sleep 0.05; done";
        try (HookProcess hook = hook("a", "--", "sh", "-c", "sh -c \"$0\"; true", child)) {
            hook.awaitOutput("running");

            assertThat(hook.terminate()).isZero();
            assertThat(hook.output()).contains("ended");
        }
    }

    @Test
    void printing_resumes_from_the_state_file() throws IOException {
        api.put("a", "1");
        try (HookProcess hook = hook("a", "--state-file=state")) {
            hook.awaitOutput("SYNCED");
            assertThat(hook.terminate()).isZero();
            api.put("a", "2");
            hook.start();
            hook.awaitOutput("REVISION");
            assertThat(hook.output()).isEqualTo("RESET INITIAL\na\n1\nSYNCED 2\nPUT\na\n2\nREVISION 3\n");
        }
    }
}
