/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli.history;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.nightjar.cli.history.KeyChange.Author;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LogPrinterTest {
    private static final String HOSTILE = "a\n\033[2J\u009b\u202e";

    private final StringBuilder out = new StringBuilder();

    @Test
    void revision_has_one_row_that_counts_its_keys() {
        LogPrinter printer = printer(false);
        Author lease = new Author(Author.LEASE, "fffffffffffffff6");
        printer.add(new KeyChange(3158712345600L, 0, lease, copyFromUtf8("/a/é1"), 0), null);
        printer.add(new KeyChange(3158712345600L, 0, lease, copyFromUtf8("/a/è2"), 1), null);
        printer.add(new KeyChange(9, 0, new Author(Author.STANDBY, "etcd"), copyFromUtf8("copied"), 1), null);
        printer.add(new KeyChange(8, 0, new Author(Author.UNKNOWN, ""), copyFromUtf8("old"), 1), null);
        printer.endRow();

        assertThat(out.toString()).isEqualTo("""
                     REVISION  TIME  AUTHOR                  CHANGE
                3158712345600  -     lease -00000000000000a  put 1 key and deleted 1 key under /a/
                            9  -     etcd (arrival time)     put copied
                            8  -     -                       put old
                """);
    }

    @Test
    void keys_values_and_authors_are_escaped() {
        for (boolean json : List.of(false, true)) {
            printer(json)
                    .add(
                            new KeyChange(2, 0, new Author(1, HOSTILE), copyFromUtf8(HOSTILE), 1),
                            new ValueDiff(ByteString.EMPTY, copyFromUtf8(HOSTILE)));
        }

        List<String> lines = out.toString().lines().toList();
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

    private LogPrinter printer(boolean json) {
        return new LogPrinter(line -> out.append(line).append('\n'), () -> {}, json);
    }
}
