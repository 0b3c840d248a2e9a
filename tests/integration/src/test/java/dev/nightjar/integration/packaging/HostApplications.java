/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.packaging;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.spi.ToolProvider;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Builds small applications against the published jars. */
final class HostApplications {
    /** Matches the jars of SLF4J and Logback. */
    static final String LOGGING = "(slf4j-api|logback-core|logback-classic)-.*";

    private HostApplications() {}

    /** Returns a class or module path of published modules, and of this JVM's jars whose names match a pattern. */
    static String path(String libraries, String... modules) {
        return Stream.concat(
                        Stream.of(modules).map(PublishedArtifacts::jar),
                        NightjarProcess.classPath().stream()
                                .filter(jar -> jar.getFileName().toString().matches(libraries)))
                .map(Path::toString)
                .collect(Collectors.joining(File.pathSeparator));
    }

    static void compile(List<Path> sources, String pathOption, Path classes) {
        List<String> arguments = new ArrayList<>(List.of("--release=17", pathOption, "-d", classes.toString()));
        sources.forEach(source -> arguments.add(source.toString()));
        ToolProvider javac = ToolProvider.findFirst("javac").orElseThrow();
        if (javac.run(System.out, System.err, arguments.toArray(String[]::new)) != 0) {
            throw new AssertionError("cannot compile " + sources);
        }
    }

    /** Returns the home directory of a JDK 17 or 21. */
    static String olderJdk() {
        List<String> command = List.of("bash", "-c", ". ../../build-support/find-jdk && find_older_jdk");
        return Commands.run(ToolCache.module(), Duration.ofMinutes(1), command).strip();
    }
}
