/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.wire.fuzz;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.Seeds;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Verifies that the fuzzer, configured as in {@link DecoderFuzzTest}, finds deliberately planted faults. */
@EnabledOnOs(OS.LINUX)
@Tag("fuzz")
class PlantedFaultTest {
    private static final Logger LOG = LoggerFactory.getLogger(PlantedFaultTest.class);

    @ParameterizedTest
    @CsvSource("DIRECT_MEMORY, allocated \\d{8} bytes")
    void planted_fault_is_found(PlantedTarget.Fault fault, String report) {
        assertThat(find(fault)).containsPattern(report);
    }

    @ParameterizedTest
    @CsvSource({"CPU, used \\d+ ms of CPU time", "EXCEPTION, logged: connection broke"})
    void other_planted_faults_are_found(PlantedTarget.Fault fault, String report) {
        planted_fault_is_found(fault, report);
    }

    @Test
    void planted_heap_allocation_is_found_and_can_be_replayed() {
        Matcher file =
                Pattern.compile(DecoderFuzzTest.REPLAY_PROPERTY + "=(\\S+)").matcher(find(PlantedTarget.Fault.HEAP));
        assertThat(file.find()).isTrue();
        assertThatThrownBy(() -> new JazzerProcess("HEAP").replay(Path.of(file.group(1))))
                .hasMessageContaining("allocated");
    }

    private static String find(PlantedTarget.Fault fault) {
        long seed = Seeds.seed();
        LOG.info("looking for the {} fault with -D{}={}", fault, Seeds.PROPERTY, seed);
        return assertThatThrownBy(() -> new JazzerProcess(fault.name()).fuzz(seed, "-runs=5000", Duration.ofMinutes(4)))
                .isInstanceOf(AssertionError.class)
                .actual()
                .toString();
    }
}
