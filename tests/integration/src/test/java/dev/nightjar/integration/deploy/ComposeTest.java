/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerHttp;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code packaging/deploy/compose.yaml} on free host ports. The tests share one cluster and leave it healthy. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("containers")
class ComposeTest {
    private static final String FILE = "packaging/deploy/compose.yaml";
    private static final List<String> MEMBERS = List.of("m1", "m2", "m3");

    private final String image = ContainerEngine.image();
    private final String project = "nightjar-test-" + UUID.randomUUID();
    private final Map<String, String> environment = new HashMap<>();

    /** Serves Docker's API to Compose, if the engine is podman. */
    private @Nullable Process podmanService;

    @BeforeAll
    void createCluster(@TempDir Path directory) throws IOException {
        String text = DeployFiles.text(FILE)
                .replace("nightjar:local", image)
                .replaceAll("127\\.0\\.0\\.1:\\d+:2379", "127.0.0.1::2379");
        environment.put(
                "COMPOSE_FILE",
                Files.writeString(directory.resolve("compose.yaml"), text).toString());
        if (ContainerEngine.run("--version").startsWith("podman")) {
            Path socket = directory.resolve("socket");
            podmanService = new ProcessBuilder(
                            ContainerEngine.program(), "system", "service", "--time=0", "unix://" + socket)
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start();
            Commands.destroyOnJvmExit(podmanService);
            Await.until("podman listens", ContainerEngine.TIMEOUT, () -> Files.exists(socket));
            environment.put("DOCKER_HOST", "unix://" + socket);
        }
        up();
    }

    @AfterAll
    void removeCluster() {
        try {
            var _ = compose("down", "--volumes");
        } finally {
            if (podmanService != null) {
                podmanService.destroy();
            }
        }
    }

    @Test
    void members_serve_the_host_and_accept_their_settings() {
        for (String member : MEMBERS) {
            assertThat(ServerHttp.send(compose("port", member, "2379"), "GET", "/health", "")
                            .statusCode())
                    .isEqualTo(200);
        }
        assertThat(compose("exec", "-T", "m1", "nightjarctl", "endpoint", "status", "--cluster"))
                .hasLineCount(3);
        assertThat(compose("logs"))
                .contains("ready to serve client requests")
                .doesNotContain("unrecognized environment variable", "cannot load native libraries");
    }

    @Test
    void data_is_kept_when_all_containers_are_recreated() {
        var _ = compose("exec", "-T", "m1", "etcdctl", "put", "recreated", "value");

        var _ = compose("down");
        up();

        assertOnAllMembers("recreated");
    }

    @Test
    void member_whose_volume_is_deleted_replaces_itself() {
        var _ = compose("exec", "-T", "m1", "etcdctl", "put", "replaced", "value");
        List<String> before = memberList();

        var _ = compose("rm", "--stop", "--force", "m1");
        var _ = ContainerEngine.run("volume", "rm", project + "_m1");
        up();

        assertOnAllMembers("replaced");
        assertThat(memberList())
                .hasSize(3)
                .allMatch(member -> member.endsWith("false"), "is no learner")
                .filteredOn(member -> !before.contains(member))
                .singleElement()
                .asString()
                .contains("started, m1,");
    }

    private List<String> memberList() {
        return compose("exec", "-T", "m2", "etcdctl", "member", "list").lines().toList();
    }

    private void assertOnAllMembers(String key) {
        for (String member : MEMBERS) {
            assertThat(compose("exec", "-T", member, "etcdctl", "get", key, "--print-value-only"))
                    .isEqualTo("value");
        }
    }

    private void up() {
        assertThatCode(this::startAndAwaitHealth)
                .as(() -> compose("logs", "--tail=10"))
                .doesNotThrowAnyException();
    }

    private void startAndAwaitHealth() {
        var _ = compose("up", "--detach", "--no-build", "--no-recreate");
        if (podmanService != null) { // without systemd, podman runs a health check only on request
            for (String member : MEMBERS) {
                String id = compose("ps", "--all", "--quiet", member);
                Await.until(
                        member + " is healthy",
                        ContainerEngine.TIMEOUT,
                        () -> ContainerEngine.tryRun("healthcheck", "run", id).exitCode() == 0
                                && ContainerEngine.run("inspect", "--format={{.State.Health.Status}}", id)
                                        .equals("healthy"));
            }
        }
        var _ = compose("up", "--wait", "--no-build", "--no-recreate");
    }

    private String compose(String... arguments) {
        List<String> command = new ArrayList<>(
                ContainerEngine.isOnPath("docker-compose")
                        ? List.of("docker-compose")
                        : List.of(ContainerEngine.program(), "compose"));
        command.add("--project-name=" + project);
        command.addAll(List.of(arguments));
        Commands.Result result = Commands.tryRun(DeployFiles.ROOT, ContainerEngine.TIMEOUT, command, environment);
        assertThat(result.exitCode()).as("%s: %s", command, result.errors()).isZero();
        return result.output().strip();
    }
}
