/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@link HostApplication} in a JVM without any of the launcher's flags. */
@Tag("packaging")
class EmbeddedServerTest {
    @TempDir
    Path directory;

    @Test
    void embedded_servers_leak_nothing_into_the_host_jvm() throws Exception {
        Path workingDirectory = Files.createDirectory(directory.resolve("work"));
        Path output = directory.resolve("output");
        ProcessBuilder builder = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:SoftRefLRUPolicyMSPerMB=0", // lets the class loader be collected without heap pressure
                        "-cp",
                        System.getProperty("java.class.path"),
                        HostApplication.class.getName(),
                        directory.toString())
                .directory(workingDirectory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        builder.environment().keySet().removeIf(name -> name.contains("JAVA") && name.endsWith("OPTIONS"));
        Process host = builder.start();
        try {
            assertThat(host.waitFor(Duration.ofMinutes(4))).as("the host exits").isTrue();
        } finally {
            host.destroyForcibly();
        }

        assertThat(Files.readString(output)).isEmpty();
        assertThat(host.exitValue()).isZero();
        assertThat(workingDirectory).isEmptyDirectory();
    }
}
