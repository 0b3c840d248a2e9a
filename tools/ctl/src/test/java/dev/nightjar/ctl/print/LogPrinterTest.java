/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.nightjar.api.v1.Author;
import dev.nightjar.api.v1.Event;
import dev.nightjar.api.v1.LogEntry;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LogPrinterTest {
    private static final String HOSTILE = "a\n\033[2J\u009b\u202e";

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();

    @Test
    void revision_has_one_row_that_counts_its_keys() {
        LogPrinter printer = printer(OutputFormat.SIMPLE);
        LogEntry expired = entry(9, "/a/é1", Author.Kind.LEASE, "fffffffffffffff6").toBuilder()
                .setType(Event.Type.DELETE)
                .build();
        printer.add(expired, null);
        printer.add(entry(9, "/a/è2", Author.Kind.LEASE, "fffffffffffffff6"), null);
        printer.add(
                LogEntry.newBuilder().setRevision(8).setKey(copyFromUtf8("old")).build(), null);
        printer.endRow();

        assertThat(out.toString(UTF_8)).isEqualTo("""
                REVISION  TIME                 AUTHOR                  CHANGE
                       9  -                    lease -00000000000000a  put 1 key and deleted 1 key under /a/
                       8  -                    -                       put old
                """);
    }

    @Test
    void keys_values_and_authors_are_escaped() {
        for (OutputFormat format : List.of(OutputFormat.SIMPLE, OutputFormat.JSON)) {
            printer(format)
                    .add(
                            entry(2, HOSTILE, Author.Kind.USER, HOSTILE),
                            new ValueDiff(ByteString.EMPTY, copyFromUtf8(HOSTILE)));
        }

        List<String> lines = out.toString(UTF_8).lines().toList();
        assertThat(lines).hasSize(5).allMatch(line -> line.matches("[ -~]+"));
        assertThat(lines.subList(2, 4)).allMatch(line -> line.startsWith("          +"));
        assertThat(JsonParser.parseString(lines.getLast())
                        .getAsJsonObject()
                        .getAsJsonObject("author")
                        .get("name")
                        .getAsString())
                .isEqualTo(HOSTILE);
    }

    @Test
    void diff_of_large_values_is_bounded() {
        String text = numbered("a", 5000);

        assertThat(diff(text, text.replace("a2500\n", "\"b\"\n")))
                .containsExactly(
                        "@@ -2498,7 +2498,7 @@",
                        " a2497",
                        " a2498",
                        " a2499",
                        "-a2500",
                        "+\"b\"",
                        " a2501",
                        " a2502",
                        " a2503");
        assertThat(diff(text, numbered("b", 5000))).containsExactly("(too large to compare, 29 kB -> 29 kB)");
        assertThat(diff("\n".repeat(30_000), "\n".repeat(30_001)))
                .singleElement()
                .asString()
                .startsWith("(too large");
        assertThat(diff("a", "\0\1")).containsExactly("(binary, 1 B -> 2 B)");
    }

    private static String numbered(String prefix, int lines) {
        return IntStream.range(0, lines).mapToObj(i -> prefix + i + "\n").collect(joining());
    }

    private static List<String> diff(String before, String after) {
        return new ValueDiff(copyFromUtf8(before), copyFromUtf8(after)).lines();
    }

    private LogPrinter printer(OutputFormat format) {
        PrintStream stream = new PrintStream(out, true, UTF_8);
        return new LogPrinter(new Output(stream, stream), format);
    }

    private static LogEntry entry(long revision, String key, Author.Kind kind, String name) {
        return LogEntry.newBuilder()
                .setRevision(revision)
                .setKey(copyFromUtf8(key))
                .setAuthor(Author.newBuilder().setKind(kind).setName(name))
                .build();
    }
}
