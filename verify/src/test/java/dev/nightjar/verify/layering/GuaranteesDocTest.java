/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.layering;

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

/** Checks that docs/operating/guarantees.md cites only tests that exist. */
class GuaranteesDocTest {
    private static final Path ROOT = Path.of("..");
    private static final Pattern CITATION = Pattern.compile("`(\\w+Test)#(\\w+)`");

    @Test
    void every_cited_test_exists() throws IOException {
        List<Path> sources = new ArrayList<>();
        for (String module : List.of("consensus", "core", "server", "testkit", "verify")) {
            try (Stream<Path> files = Files.walk(ROOT.resolve(module).resolve("src/test/java"))) {
                files.forEach(sources::add);
            }
        }
        String document = Files.readString(ROOT.resolve("docs/operating/guarantees.md"));
        List<MatchResult> citations = CITATION.matcher(document).results().toList();

        assertThat(citations).isNotEmpty();
        for (MatchResult citation : citations) {
            assertThat(sources.stream().filter(file -> file.endsWith(citation.group(1) + ".java")))
                    .as(citation.group())
                    .anySatisfy(file -> assertThat(file).content().contains("void " + citation.group(2) + "("));
        }
    }
}
