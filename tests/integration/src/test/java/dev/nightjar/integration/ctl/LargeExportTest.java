/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.ctl.Ctl;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs ctl as a process, in an ASCII locale, on three to four times as much data as its heap holds. */
@Tag("operations")
class LargeExportTest {
    @ParameterizedTest
    @CsvSource({"300000, 240, -Xmx24m", "200, 1000000, -Xmx48m"})
    void unsorted_file_is_imported_and_exported_in_key_order(
            int keys, int valueBytes, String heap, @TempDir Path directory) throws IOException, InterruptedException {
        Path unsorted = write(directory.resolve("unsorted.yaml"), keys, valueBytes, i -> (int) (i * 7919L % keys));
        Path sorted = write(directory.resolve("sorted.yaml"), keys, valueBytes, i -> i);
        Path output = directory.resolve("output");
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory.resolve("server"), List.of())) {
            server.start();

            ctl(server, heap, output, "import", "--yes", unsorted.toString());
            ctl(server, heap, output, "export", "app/");
        }
        assertThat(Files.mismatch(output, sorted)).isEqualTo(-1);
    }

    private static Path write(Path file, int keys, int valueBytes, IntUnaryOperator order) throws IOException {
        String padding = "x".repeat(valueBytes);
        try (Writer out = Files.newBufferedWriter(file)) {
            out.write("nightjar-export: 1\nprefix: \"app/\"\nkeys:\n");
            for (int i = 0; i < keys; i++) {
                int number = 1_000_000 + order.applyAsInt(i);
                out.write("  \"app/" + number + "\": \"" + number + "\u20ac" + padding + "\"\n");
            }
            out.write("end: true\n");
        }
        return file;
    }

    private static void ctl(ServerUnderTest server, String heap, Path output, String... arguments)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                heap,
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                Ctl.class.getName(),
                "--dial-timeout=60s",
                "--command-timeout=60s",
                "--endpoints=" + server.endpoint()));
        command.addAll(List.of(arguments));
        Path errors = output.resolveSibling("errors");
        ProcessBuilder builder =
                new ProcessBuilder(command).redirectOutput(output.toFile()).redirectError(errors.toFile());
        builder.environment().put("LC_ALL", "C");
        Process process = builder.start();
        Commands.destroyOnJvmExit(process);

        assertThat(process.waitFor(5, TimeUnit.MINUTES)).isTrue();
        assertThat(process.exitValue()).as(Files.readString(errors)).isZero();
    }
}
