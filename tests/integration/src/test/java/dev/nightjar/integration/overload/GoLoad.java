/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.ToolCache;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** Runs {@code clients/go/load}, whose comment lists its commands. */
final class GoLoad {
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private GoLoad() {}

    /** Returns how often each outcome occurred. The arguments are separated by spaces. */
    static Map<String, Integer> run(ServerUnderTest server, String arguments) {
        List<String> command = new ArrayList<>(List.of(program(), "-endpoints=" + server.endpoint()));
        command.addAll(List.of(arguments.strip().split(" +", -1)));
        return Commands.run(ToolCache.module(), TIMEOUT, command)
                .lines()
                .map(line -> line.split(" ", 2))
                .collect(Collectors.toMap(fields -> fields[1], fields -> Integer.parseInt(fields[0])));
    }

    static CompletableFuture<Map<String, Integer>> start(ServerUnderTest server, String arguments) {
        return CompletableFuture.supplyAsync(() -> run(server, arguments), Thread::startVirtualThread);
    }

    private static String program() {
        Path source = ToolCache.clients().resolve("go");
        return ToolCache.get(
                        "go-load",
                        List.of(source.resolve("load/main.go"), source.resolve("go.sum")),
                        target -> Commands.run(
                                source,
                                TIMEOUT,
                                List.of(
                                        "go",
                                        "build",
                                        "-trimpath",
                                        "-o",
                                        target.resolve("load").toString(),
                                        "./load")))
                .resolve("load")
                .toString();
    }
}
