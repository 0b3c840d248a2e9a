/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual.guide;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks, without running anything, that no shell block of a guide is forgotten. */
class GuideCoverageTest {
    private static final Path NOT_RUN = Path.of("src/test/resources/guides/not-run.txt");
    private static final Pattern CALL = Pattern.compile("\\bblock\\(\\s*\"([^\"]+)\",\\s*\"([^\"]+)\"\\)");
    private static final Pattern GUIDE = Pattern.compile("(getting-started|operating/.*|using/.*)\\.md");

    @Test
    void each_block_is_either_run_or_listed_with_a_reason() throws IOException {
        List<Block> run = new ArrayList<>();
        for (Path source : files(Path.of("src/test/java"))) {
            CALL.matcher(Files.readString(source))
                    .results()
                    .forEach(call -> run.add(Block.block(call.group(1), call.group(2))));
        }
        List<Block> listed = Files.readAllLines(NOT_RUN).stream()
                .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                .flatMap(GuideCoverageTest::listedBlocks)
                .toList();
        Stream<Block> all = files(Block.DOCS).stream()
                .map(file ->
                        GUIDE.matcher(Block.DOCS.relativize(file).toString().replace('\\', '/')))
                .filter(name -> name.matches())
                .flatMap(name -> Block.all(name.group(1)).stream());

        assertThat(run).doesNotContainAnyElementsOf(listed);
        assertThat(all.filter(block -> !run.contains(block) && !listed.contains(block)))
                .as("blocks that no test runs, and that are not in %s", NOT_RUN)
                .isEmpty();
    }

    private static Stream<Block> listedBlocks(String line) {
        String[] fields = line.split(" +\\| +", -1);
        assertThat(fields).as("page, excerpt and reason").hasSize(3).doesNotContain("");
        return fields[1].equals("*") ? Block.all(fields[0]).stream() : Stream.of(Block.block(fields[0], fields[1]));
    }

    private static List<Path> files(Path directory) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            return files.filter(Files::isRegularFile).toList();
        }
    }
}
