/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.startup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.ServerUnderTest.Collision;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** A misconfigured server must exit promptly, with the right exit code and a message that names the problem. */
@OnEveryServer(ClusterSize.ONE)
@Tag("faults")
class StartupFailureTest {
    private final ServerKind kind;
    private final Path directory = FreshServer.newDirectory();

    StartupFailureTest(ServerKind kind) throws IOException {
        this.kind = kind;
    }

    @AfterEach
    void deleteDirectory() {
        FreshServer.deleteTree(directory);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '\0',
            value = {
                "--no-such-flag=1 | 2 | flag provided but not defined: -no-such-flag",
                "--log-level=silly | 2 | panic: unrecognized level: \"silly\"",
                "stray | 1 | \"stray\" is not a valid flag",
                "--name=other | 1 | couldn't find local name \"other\" in the initial cluster configuration",
            })
    void invalid_command_line_is_rejected(String argument, int exitCode, String expectedMessage) {
        try (ServerUnderTest server = kind.newServer(directory, List.of(argument))) {
            assertFails(server, exitCode, expectedMessage);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"CLIENT_PORT", "PEER_PORT"})
    void port_in_use_is_reported(Collision collision) {
        try (ServerUnderTest first = kind.newServer(directory.resolve("first"), List.of());
                ServerUnderTest second = kind.newServer(directory.resolve("second"), List.of())) {
            first.start();
            second.collideWith(first, collision);
            assertFails(second, 1, ": bind: address already in use");
        }
    }

    @Test
    void locked_data_directory_is_rejected() {
        assumeTrue(kind.isNightjar(), "etcd blocks on the lock indefinitely");
        try (ServerUnderTest first = kind.newServer(directory.resolve("first"), List.of());
                ServerUnderTest second = kind.newServer(directory.resolve("second"), List.of())) {
            first.start();
            second.collideWith(first, Collision.DATA_DIRECTORY);
            assertFails(second, 1, first.dataDirectory().toString());
            assertThat(first.isAlive()).isTrue();
        }
    }

    @Test
    void data_directory_that_is_a_regular_file_is_rejected() throws IOException {
        Files.writeString(directory.resolve("data"), "no directory");
        try (ServerUnderTest server = kind.newServer(directory, List.of())) {
            assertFails(server, 1, directory.resolve("data").toString());
        }
    }

    private static void assertFails(ServerUnderTest server, int exitCode, String expectedMessage) {
        server.launch();
        int code = server.awaitExit(ServerUnderTest.START_TIMEOUT);
        // Log lines are JSON, so undo the escaping.
        String output =
                String.join("\n", server.output().lines()).replace("\\\"", "\"").replace("\\u003e", ">");
        assertThat(output).contains(expectedMessage);
        assertThat(code).as(output).isEqualTo(exitCode);
    }
}
