/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the documentation cites only tests that exist. */
class CitedTestsTest {
    private static final Path ROOT = Path.of("../..");
    private static final Pattern CITATION = Pattern.compile("`(\\w+Test)(?:#(\\w+))?`");

    @ParameterizedTest
    @ValueSource(strings = {"docs/internals/jraft.md", "docs/developing/evidence.md", "docs/operating/guarantees.md"})
    void every_cited_test_exists(String page) throws IOException {
        List<Path> sources = new ArrayList<>();
        for (Path directory : testDirectories()) {
            try (Stream<Path> files = Files.walk(directory)) {
                files.forEach(sources::add);
            }
        }
        String document = Files.readString(ROOT.resolve(page));
        List<MatchResult> citations = CITATION.matcher(document).results().toList();

        assertThat(citations).isNotEmpty();
        for (MatchResult citation : citations) {
            String declaration =
                    citation.group(2) == null ? "class " + citation.group(1) : "void " + citation.group(2) + "(";
            assertThat(sources.stream().filter(file -> file.endsWith(citation.group(1) + ".java")))
                    .as(citation.group())
                    .anySatisfy(file -> assertThat(file).content().contains(declaration));
        }
    }

    @Test
    void every_guarantee_cites_a_test() throws IOException {
        assertThat(Files.readAllLines(ROOT.resolve("docs/operating/guarantees.md")))
                .filteredOn(line -> line.matches("(\\| |- [^*]).*") && !line.startsWith("| Guarantee |"))
                .isNotEmpty()
                .allMatch(CITATION.asPredicate(), "cites a test");
    }

    private static List<Path> testDirectories() throws IOException {
        try (Stream<Path> modules = Files.walk(ROOT, 2)) {
            return modules.map(module -> module.resolve("src/test/java"))
                    .filter(Files::isDirectory)
                    .toList();
        }
    }

    @Test
    void every_jraft_workaround_cites_a_test() throws IOException {
        assertThat(Files.readAllLines(ROOT.resolve("docs/internals/jraft.md")))
                .filteredOn(line -> line.startsWith("| ") && !line.startsWith("| Class |"))
                .isNotEmpty()
                .allMatch(CITATION.asPredicate(), "cites a test");
    }
}
