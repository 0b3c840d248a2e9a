/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Timeout;

/** Runs operators' procedures, which are shell functions in {@code src/test/resources/procedures}. */
@Timeout(value = 20, unit = TimeUnit.MINUTES) // the first use of an etcd version builds it
abstract class Procedures {
    private static final Duration SCRIPT_TIMEOUT = Duration.ofMinutes(5);

    final Path directory;

    /** The space in its name tests the quoting of the commands in error messages. */
    final Path volume;

    Procedures() throws IOException {
        directory = FreshServer.newDirectory();
        volume = Files.createDirectory(directory.resolve("the volume"));
    }

    final void run(String script, String etcdVersion, String call) throws IOException {
        String ports =
                Stream.generate(Ports::free).limit(6).map(String::valueOf).collect(Collectors.joining(" "));
        var _ = Commands.run(
                volume,
                SCRIPT_TIMEOUT.plusMinutes(1),
                List.of(
                        "env",
                        "PATH=" + installPrograms(etcdVersion) + ":" + System.getenv("PATH"),
                        "PORTS=" + ports,
                        "VERSION=" + etcdVersion,
                        "DOCS=" + ToolCache.module().resolve("../../docs"),
                        "SCRIPTS=" + ToolCache.module().resolve("src/test/resources/procedures"),
                        "timeout", // unlike SIGKILL, lets the script stop its servers
                        Long.toString(SCRIPT_TIMEOUT.toSeconds()),
                        "bash",
                        "-c",
                        ". \"$SCRIPTS/lib.sh\"; . \"$SCRIPTS/%s\"; %s".formatted(script, call)));
    }

    private Path installPrograms(String etcdVersion) throws IOException {
        Path bin = Files.createDirectory(directory.resolve("bin"));
        Files.createSymbolicLink(bin.resolve("etcd"), EtcdBinaries.etcd(etcdVersion));
        Files.createSymbolicLink(bin.resolve("etcdutl"), EtcdBinaries.etcdutl(etcdVersion));
        Files.createSymbolicLink(bin.resolve("etcdctl"), EtcdBinaries.etcdctl());
        String script = NightjarProcess.launcherCommand().stream()
                .map(argument -> "'" + argument.replace("'", "'\\''") + "'")
                .collect(Collectors.joining(" ", "#!/bin/sh\nexec ", " \"$@\"\n"));
        Files.setPosixFilePermissions(
                Files.writeString(bin.resolve("nightjar"), script), PosixFilePermissions.fromString("rwx------"));
        return bin;
    }
}
