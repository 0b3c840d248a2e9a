/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * What is cheap when it is used again and takes long the first time creeps into a start unseen: no test becomes slower
 * by more than chance. The page {@code docs/internals/a-start.md} tells what it costs.
 */
class StartClassesTest {

    /** Large powers are computed; a switch over types writes a class; a counting thread factory makes six. */
    private static final Pattern EXPENSIVE = Pattern.compile(
            "Initializing '(java/math/BigDecimal|dev/nightjar/\\S*TypeSwitch\\S*|java/lang/ThreadBuilders\\$\\S*Factory)'");

    @Test
    void a_start_does_not_use_what_takes_long_the_first_time() throws IOException {
        assumeTrue(ServerKind.selected().contains(ServerKind.NIGHTJAR), "these are Nightjar's own classes");
        Path directory = FreshServer.newDirectory();
        Path classes = directory.resolve("classes.txt");
        List<String> used;
        try (ServerUnderTest server =
                ServerKind.NIGHTJAR.on(directory, List.of("-Xlog:class+init=info:file=" + classes))) {
            server.start();
            used = Files.readAllLines(classes);
        }
        assertThat(used).anyMatch(line -> line.contains("Initializing 'dev/nightjar/server/NightjarServer'"));
        try (Stream<String> expensive =
                used.stream().filter(line -> EXPENSIVE.matcher(line).find())) {
            assertThat(expensive).isEmpty();
        }
        FreshServer.deleteTree(directory);
    }
}
