/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class ProgressBarTest {

    private static final Pattern STATUS = Pattern.compile("\\e\\[\\?7l(.*?)\\e\\[\\?7h");

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();
    private final Terminal terminal = new Terminal(output);
    private Duration now = Duration.ZERO;

    @Test
    void byte_progress_is_throttled_but_its_completion_is_shown() {
        try (ProgressBar bar = new ProgressBar(terminal, "Saving", () -> now.toNanos())) {
            bar.setTotalBytes(400_000_000);
            now = Duration.ofSeconds(25);
            bar.add(100_000_000);
            bar.add(299_999_999);
            bar.add(1);
        }
        assertThat(statusLines())
                .containsExactly(
                        "Saving [======                  ]  25%  100.0 MB  4.0 MB/s  1:15 left",
                        "Saving [========================] 100%  400.0 MB  16.0 MB/s  0:00 left");
        assertThat(output.toString(StandardCharsets.UTF_8)).endsWith("\r\033[K");
    }

    @Test
    void estimate_waits_for_one_percent_or_one_second() {
        try (ProgressBar bar = new ProgressBar(terminal, "Saving", () -> now.toNanos())) {
            bar.setTotalBytes(400_000_000);
            now = Duration.ofMillis(500);
            bar.add(50);
            now = Duration.ofSeconds(1);
            bar.add(1_999_950);
        }

        assertThat(statusLines())
                .containsExactly(
                        "Saving [                        ]   0%",
                        "Saving [                        ]   0%  2.0 MB  2.0 MB/s  3:19 left");
    }

    @Test
    void nothing_is_printed_without_a_terminal() {
        PrintStream plain = new PrintStream(output, true, StandardCharsets.UTF_8);
        try (ProgressBar bar = ProgressBar.ofBytes(plain, "Saving", 1)) {
            bar.add(1);
            bar.printAbove(() -> plain.print("line\n"));
        }
        assertThat(output.toString(StandardCharsets.UTF_8)).isEqualTo("line\n");
    }

    private List<String> statusLines() {
        return STATUS.matcher(output.toString(StandardCharsets.UTF_8))
                .results()
                .map(status -> status.group(1))
                .toList();
    }
}
