/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.logging;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.ServerUnderTest.Collision;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Verifies that all process output consists of JSON log lines, so that tools can parse it. The servers run on a
 * terminal, where loggers often switch to colored output, and Nightjar does not write JSON unless it is asked to.
 */
@OnEveryServer(ClusterSize.ONE)
@Tag("operations")
class JsonLogFormatTest {
    private static final String TIMESTAMP_PATTERN = "\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{6}(Z|[+-]\\d{4})";

    private static final String JSON = "--log-format=json";

    private final ServerKind kind;
    private Path directory;

    JsonLogFormatTest(ServerKind kind) {
        this.kind = kind;
    }

    @BeforeEach
    void createDirectory() throws IOException {
        directory = FreshServer.newDirectory();
    }

    @AfterEach
    void deleteDirectory() {
        FreshServer.deleteTree(directory);
    }

    private static void assertJsonLogLines(List<String> lines) {
        assertThat(lines).isNotEmpty().allSatisfy(text -> {
            JsonObject line = LogLine.parse(text);
            assertThat(LogLine.text(line, "level")).isIn("debug", "info", "warn", "error", "fatal");
            assertThat(LogLine.text(line, "ts")).matches(TIMESTAMP_PATTERN);
            assertThat(LogLine.text(line, "caller")).matches(".+:\\d+");
            assertThat(LogLine.text(line, "msg")).isNotEmpty();
        });
    }

    private static void sendMalformed(ServerUnderTest server, String bytes) throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.clientPort())) {
            socket.getOutputStream().write(bytes.getBytes(StandardCharsets.ISO_8859_1));
            socket.shutdownOutput();
            var _ = socket.getInputStream().readAllBytes();
        }
    }

    @Test
    void debug_output_from_start_to_shutdown_is_json_without_errors() throws IOException {
        try (ServerUnderTest server =
                kind.newServer(directory, List.of(JSON, "--log-level=debug", "--bcrypt-cost=4"))) {
            server.startOnTerminal();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                var _ = api.put("a", "1");
                api.compact(api.put("a", "2"));
                var _ = api.grant(1);
                var _ = ServerHttp.get(server, "/health");
                var _ = ServerHttp.get(server, "/none");
                sendMalformed(server, "\u0016\u0003\u0001\u0000\u0005hello");
                sendMalformed(server, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nnonsense");
                sendMalformed(server, "GET / HTTP/9\r\n\r\n");
                var _ = Accounts.enable(api).put("a", "3");
            }
            var _ = server.terminate();
            assertJsonLogLines(server.output().lines());
            assertThat(server.output().lines())
                    .filteredOn(line -> line.startsWith("{\"level\":\"error\"") || line.contains("\"fatal\""))
                    .allMatch(line -> line.contains("setting up serving from embedded etcd failed."));
        }
    }

    @Test
    void startup_failure_is_logged_as_json() {
        try (ServerUnderTest first = kind.newServer(directory.resolve("first"), List.of());
                ServerUnderTest second = kind.newServer(directory.resolve("second"), List.of(JSON))) {
            first.start();
            second.collideWith(first, Collision.CLIENT_PORT);
            second.launchOnTerminal();
            assertThat(second.awaitExit(Duration.ofMinutes(1))).isNotZero();
            assertJsonLogLines(second.output().lines());
            assertThat(second.output().lines()).anyMatch(line -> line.contains("address already in use"));
        }
    }

    @Test
    void failure_to_open_the_log_output_is_logged_as_json() {
        try (ServerUnderTest server = kind.newServer(directory, List.of(JSON, "--log-outputs=/none/such"))) {
            server.launchOnTerminal();
            assertThat(server.awaitExit(Duration.ofMinutes(1))).isEqualTo(1);
            assertJsonLogLines(server.output().lines());
            assertThat(server.output().lines()).anyMatch(line -> line.contains("open sink \\\"/none/such\\\""));
        }
    }
}
