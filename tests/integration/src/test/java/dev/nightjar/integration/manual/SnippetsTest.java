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
import java.util.Collections;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * Checks that each code block after a {@code <!-- from PATH -->} comment is an excerpt of that tested file.
 */
class SnippetsTest {
    private static final Path ROOT = Path.of("../..");
    private static final Pattern MARKER =
            Pattern.compile("(?<!`)<!-- from (\\S+) -->(?:\\s*```\\w*\\R(.*?)```)?", Pattern.DOTALL);

    @Test
    void documentation_snippets_match_the_examples() throws IOException {
        List<String> stale = new ArrayList<>(staleSnippets(Files.readString(ROOT.resolve("README.md"))));
        try (var documents = Files.walk(ROOT.resolve("docs"))) {
            for (Path document :
                    documents.filter(file -> file.toString().endsWith(".md")).toList()) {
                stale.addAll(staleSnippets(Files.readString(document)));
            }
        }
        assertThat(stale).isEmpty();
    }

    @Test
    void changed_or_missing_snippet_is_detected_and_indentation_is_ignored() throws IOException {
        String marker = "<!-- from examples/java-17/pom.xml -->\n";
        String snippet = marker + "```xml\n<groupId>com.example</groupId>\n<artifactId>java-17</artifactId>\n```\n";

        assertThat(staleSnippets(snippet)).isEmpty();
        assertThat(staleSnippets(snippet.replace("com.example", "org.example"))).hasSize(1);
        assertThat(staleSnippets(marker + "Text.")).hasSize(1);
    }

    private static List<String> staleSnippets(String document) throws IOException {
        List<String> stale = new ArrayList<>();
        for (Matcher matcher = MARKER.matcher(document); matcher.find(); ) {
            String snippet = matcher.group(2);
            String source = Files.readString(ROOT.resolve(matcher.group(1)));
            if (snippet == null || Collections.indexOfSubList(lines(source), lines(snippet)) < 0) {
                stale.add(matcher.group());
            }
        }
        return stale;
    }

    private static List<String> lines(String text) {
        return text.lines().map(String::strip).filter(line -> !line.isEmpty()).toList();
    }
}
