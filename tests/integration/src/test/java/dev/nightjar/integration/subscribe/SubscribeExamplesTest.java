/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.ecosystem.PythonProgram;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.ToolCache;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Builds the Go and Python programs in {@code examples/} with the commands in their READMEs, and runs them. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class SubscribeExamplesTest {
    private static final Path ROOT = ToolCache.module().resolve("../..");
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /** Uses the protoc of grpcio-tools, and the flag with which the other tests fill Go's build cache. */
    private static final String SETUP = """
            cp -R "$1/examples/$2/." "$1/common/proto/src/main/proto/nightjar/v1/subscription.proto" .
            protoc() { python3 -m grpc_tools.protoc "$@"; }
            export GOFLAGS="$GOFLAGS -trimpath"
            """;

    @TempDir
    Path directory = Path.of("");

    @Test
    void go_example_keeps_its_copy_current() throws Exception {
        check("subscribe-go", "./subscribe");
    }

    @Test
    void python_example_keeps_its_copy_current() throws Exception {
        check("subscribe-python", "python3", "subscribe.py");
    }

    private void check(String example, String... program) throws Exception {
        Map<String, String> environment = PythonProgram.install("python").environment();
        build(example, environment);
        try (ServerUnderTest first = start("first");
                ServerUnderTest second = start("second")) {
            put(second, "app/d", "4");
            put(first, "app/a", "1");
            var builder = new ProcessBuilder(program).directory(directory.toFile());
            builder.command().addAll(List.of(first.endpoint(), second.endpoint()));
            builder.environment().putAll(environment);
            Process process = builder.redirectErrorStream(true).start();
            try (ApiClient api = new ApiClient(first.endpoint())) {
                ProcessOutput output = new ProcessOutput(process, directory.resolve("output"));
                var _ = output.await("app/a", TIMEOUT);
                api.put("other", "x");
                api.put("app/b", "2");
                var _ = output.await("app/b", TIMEOUT);
                var _ = api.kv()
                        .deleteRange(DeleteRangeRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8("app/a"))
                                .build());
                api.put("app/c", "3");
                var _ = output.await("app/c", TIMEOUT);
                first.kill(); // the second server has another history, so it sends a reset
                var _ = output.await("app/d", TIMEOUT);

                assertThat(states(output)).containsSubsequence("2 a:1", "4 a:1 b:2", "6 b:2 c:3", "2 d:4");
            } finally {
                process.destroyForcibly().waitFor();
            }
        }
    }

    private void build(String example, Map<String, String> environment) throws IOException {
        String readme = Files.readString(ROOT.resolve("examples/" + example + "/README.md"));
        String script = SETUP + readme.split("```(sh)?", -1)[1];
        List<String> command = List.of("bash", "-ec", script, "bash", ROOT.toString(), example);
        Commands.Result result = Commands.tryRun(directory, Duration.ofMinutes(10), command, environment);
        assertThat(result.exitCode()).as("%s", result).isZero();
    }

    private ServerUnderTest start(String name) throws IOException {
        ServerUnderTest server =
                ServerKind.NIGHTJAR.newServer(Files.createDirectory(directory.resolve(name)), List.of());
        server.start();
        return server;
    }

    private static void put(ServerUnderTest server, String key, String value) {
        try (ApiClient api = new ApiClient(server.endpoint())) {
            api.put(key, value);
        }
    }

    /** Returns the printed lines without the key prefix and either language's syntax for maps. */
    private static List<String> states(ProcessOutput output) {
        return output.lines().stream()
                .map(line -> line.replaceAll("b'([^']*)'", "$1").replaceAll("app/|map\\[|[]{},]|(?<=:) ", ""))
                .toList();
    }
}
