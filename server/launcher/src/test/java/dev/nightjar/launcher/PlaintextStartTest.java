/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Checks that a plaintext server loads no TLS classes, which would slow its startup. */
@Tag("full")
final class PlaintextStartTest {
    private static final Pattern OF_TLS = Pattern.compile(
            "io\\.netty\\.(?:handler\\.ssl|internal\\.tcnative)|sun\\.security\\.ssl|nightjar\\.network\\.tls");

    @TempDir
    Path directory;

    @Test
    @Timeout(120)
    void no_tls_class_is_loaded() throws Exception {
        Path loaded = directory.resolve("loaded");
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx128m",
                        "-XX:TieredStopAtLevel=1",
                        "--enable-native-access=ALL-UNNAMED",
                        "--sun-misc-unsafe-memory-access=allow",
                        "-Xlog:class+load:file=" + loaded,
                        "-cp",
                        System.getProperty("java.class.path"),
                        Main.class.getName(),
                        "--data-dir=" + directory.resolve("data"),
                        "--listen-peer-urls=http://127.0.0.1:0",
                        "--listen-client-urls=http://127.0.0.1:0",
                        "--advertise-client-urls=http://127.0.0.1:1")
                .redirectErrorStream(true)
                .start();
        try (BufferedReader reader = process.inputReader(StandardCharsets.UTF_8)) {
            assertThat(reader.lines().anyMatch(line -> line.contains("ready to serve client requests")))
                    .isTrue();
        } finally {
            process.destroy();
            assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        }
        List<String> classes = Files.readAllLines(loaded);
        assertThat(classes).anyMatch(line -> line.contains("dev.nightjar.wire.server.WireServer"));
        assertThat(classes).noneMatch(line -> OF_TLS.matcher(line).find());
    }
}
