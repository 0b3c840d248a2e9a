/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.packaging;

import dev.nightjar.verify.driver.NightjarProcess;
import dev.nightjar.verify.driver.ServerUnderTest;
import dev.nightjar.verify.driver.ToolCache;
import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;

/**
 * A server run from the shaded jar by a host application whose module path holds only that jar, SLF4J and an
 * unconfigured Logback. Not thread-safe.
 */
public final class EmbeddedProcess extends ServerUnderTest {
    private static final Path SOURCES = ToolCache.module().resolve("src/test/resources/host");

    public EmbeddedProcess(Path directory, List<String> flags) {
        super(directory, flags);
    }

    @Override
    protected List<String> program() {
        String libraries = NightjarProcess.classPath().stream()
                .filter(jar -> jar.getFileName().toString().matches("(slf4j-api|logback-core|logback-classic)-.*"))
                .map(Path::toString)
                .collect(Collectors.joining(
                        File.pathSeparator, PublishedArtifacts.jar("embedded") + File.pathSeparator, ""));
        List<Path> sources = List.of(SOURCES.resolve("module-info.java"), SOURCES.resolve("host/Host.java"));
        Path host = ToolCache.get("host", sources, classes -> compile(sources, libraries, classes));

        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.add("-XX:TieredStopAtLevel=1");
        command.addAll(javaOptions());
        command.addAll(List.of("-p", host + File.pathSeparator + libraries, "-m", "host/host.Host"));
        return command;
    }

    private static void compile(List<Path> sources, String modulePath, Path classes) {
        List<String> arguments = new ArrayList<>(List.of("-p", modulePath, "-d", classes.toString()));
        sources.forEach(source -> arguments.add(source.toString()));
        ToolProvider javac = ToolProvider.findFirst("javac").orElseThrow();
        if (javac.run(System.out, System.err, arguments.toArray(String[]::new)) != 0) {
            throw new AssertionError("cannot compile " + sources);
        }
    }

    @Override
    public void trimMemory() {}

    @Override
    public OptionalLong liveHeapBytes() {
        return OptionalLong.empty();
    }
}
