/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.packaging;

import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/**
 * A server run from the shaded jar by a host application whose module path holds only that jar, the API, SLF4J
 * and an unconfigured Logback. Not thread-safe.
 */
public final class EmbeddedProcess extends ServerUnderTest {
    private static final Path SOURCES = ToolCache.module().resolve("src/test/resources/embedded-host");

    private final String libraries = HostApplications.path(HostApplications.LOGGING, "api", "embedded");
    private final Path host;

    public EmbeddedProcess(Path directory, List<String> flags) {
        super(directory, flags);
        host = directory.resolve("host-classes");
        List<Path> sources = List.of(SOURCES.resolve("module-info.java"), SOURCES.resolve("host/Host.java"));
        HostApplications.compile(sources, "--module-path=" + libraries, host);
    }

    @Override
    protected List<String> program() {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.add("-XX:TieredStopAtLevel=1");
        command.addAll(javaOptions());
        command.addAll(List.of("-p", host + File.pathSeparator + libraries, "-m", "host/host.Host"));
        return command;
    }

    @Override
    public void trimMemory() {}

    @Override
    public OptionalLong liveHeapBytes() {
        return OptionalLong.empty();
    }
}
