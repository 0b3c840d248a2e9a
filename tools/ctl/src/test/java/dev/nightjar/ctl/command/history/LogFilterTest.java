/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.api.v1.Author;
import dev.nightjar.api.v1.LogEntry;
import dev.nightjar.ctl.command.Console;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LogFilterTest {
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private final PrintStream stream = new PrintStream(err, true, UTF_8);
    private final Console console =
            new Console(Map.of(), InputStream.nullInputStream(), stream, stream, () -> 0, _ -> {}, () -> null, _ -> {});

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        10.0.0.7               | ADDRESS | 10.0.0.7:512              | true
        10.0.0.7               | ADDRESS | 10.0.0.77:512             | false
        10.0.0.7:512           | ADDRESS | 10.0.0.7:512              | true
        10.0.0.7               | USER    | 10.0.0.7:512              | false
        FE::1                  | ADDRESS | [fe:0:0:0:0:0:0:1]:512    | true
        [00fe::1]              | ADDRESS | [fe:0:0:0:0:0:0:1]:512    | true
        ::1                    | ADDRESS | local                     | false
        ann                    | ADDRESS | local                     | false
        -00000000000000a       | LEASE   | fffffffffffffff6          | true
        lease 000000000000000a | LEASE   | 000000000000000a          | true
        """)
    void author_is_a_name_or_a_host(String option, Author.Kind kind, String name, boolean matches) {
        LogEntry entry = LogEntry.newBuilder()
                .setTimeMs(1)
                .setAuthor(Author.newBuilder().setKind(kind).setName(name))
                .build();

        assertThat(new LogFilter(option, null, console).accept(entry)).isEqualTo(matches);
    }

    @Test
    void missing_times_are_reported_once_even_if_the_author_does_not_match() {
        LogFilter filter = new LogFilter("ann", null, console);

        assertThat(filter.accept(LogEntry.newBuilder().setRevision(7).build())).isFalse();
        assertThat(filter.accept(LogEntry.newBuilder().setRevision(6).build())).isFalse();
        assertThat(err.toString(UTF_8)).hasLineCount(1).contains("revision 7 and earlier ones have no time");
    }
}
