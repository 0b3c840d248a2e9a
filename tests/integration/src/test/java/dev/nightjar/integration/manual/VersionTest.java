/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.Version;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that the POMs, the examples and the documentation name the version that the server reports. */
class VersionTest {
    private static final Path ROOT = Path.of("../..");
    private static final Pattern MODULE = Pattern.compile("<module>(.+)</module>");

    /** Matches Nightjar's coordinates in Maven's and in Gradle's notation. */
    private static final Pattern COORDINATES = Pattern.compile(
            "(?:<artifactId>nightjar[\\w-]*</artifactId>\\s*<version>|dev\\.nightjar:nightjar[\\w-]*:)(\\d[\\w.-]*\\w)");

    @Test
    void every_module_has_the_version_of_the_server() throws IOException {
        List<String> modules = matches(MODULE, ROOT.resolve("pom.xml"));

        assertThat(modules).contains("server/server");
        assertThat(matches(COORDINATES, ROOT.resolve("pom.xml"))).containsOnly(Version.NIGHTJAR);
        for (String module : modules) {
            assertThat(matches(COORDINATES, ROOT.resolve(module).resolve("pom.xml")))
                    .as(module)
                    .containsOnly(Version.NIGHTJAR);
        }
    }

    @Test
    void examples_and_documentation_depend_on_the_version_of_the_server() throws IOException {
        List<Path> files = new ArrayList<>(List.of(ROOT.resolve("README.md")));
        for (String directory : List.of("docs", "examples")) {
            try (Stream<Path> found = Files.walk(ROOT.resolve(directory), 2)) {
                found.filter(file -> file.toString().endsWith(".md") || file.endsWith("pom.xml"))
                        .forEach(files::add);
            }
        }

        int mentions = 0;
        for (Path file : files) {
            for (String version : matches(COORDINATES, file)) {
                assertThat(version).as(file.toString()).isEqualTo(Version.NIGHTJAR);
                mentions++;
            }
        }
        assertThat(mentions).isPositive();
    }

    private static List<String> matches(Pattern pattern, Path file) throws IOException {
        return pattern.matcher(Files.readString(file))
                .results()
                .map(match -> match.group(1))
                .toList();
    }
}
