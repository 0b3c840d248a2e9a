/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.export;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Compose;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.Tag;

class ExportFormatTest {
    private static final long SEED = Long.getLong("nightjar.seed", 1);
    private static final int MAX_BYTES = 100_000;
    private static final String HEADER = "nightjar-export: 1\nprefix: app/\nkeys:\n";

    /** The first half can be written without escapes. */
    private static final List<String> FRAGMENTS = List.of(
            ("a,word,\n,\n,\n, ,  ,\t,\",',\\,#, #,: ,:,? ,- ,|,|-,---,...,end: true,!!binary ,\\x41,\u00fc,\ud83d\ude00,"
                            + "\r,\r\n,\0,\033[2J,\177,\u0085,\u00a0,\u2028,\u2029,\u202e,\u2066,\u200b,\ufeff,\ufffd,"
                            + "\uffff,\u3000,\u1680,\udb40\udc41,\udbff\udfff,\ue000,\f,\013,\034,\n\n,null,0x10")
                    .split(",", -1));

    @Test
    void random_keys_and_values_are_read_back_also_with_crlf_and_by_another_parser() throws IOException {
        Random random = new Random(SEED);
        for (int round = 0; round < 500; round++) {
            ByteString prefix = random.nextBoolean() ? ByteString.EMPTY : randomBytes(random);
            Map<ByteString, ByteString> entries = new LinkedHashMap<>();
            for (int count = 1 + random.nextInt(10); entries.size() < count; ) {
                entries.put(prefix.concat(randomBytes(random)), randomBytes(random));
                entries.remove(ByteString.EMPTY);
            }
            String text = write(prefix, entries);
            String context = "seed " + SEED + ", round " + round + ":\n" + text;

            assertThat(reader(text.getBytes(UTF_8)).prefix()).as(context).isEqualTo(prefix);
            assertThat(read(text)).as(context).isEqualTo(entries);
            assertThat(read("\ufeff" + text.replace("\n", "\r\n"))).as(context).isEqualTo(entries);
            assertThat(readWithSnakeYaml(text)).as(context).isEqualTo(entries);
            assertThat(text).as(context).doesNotContainPattern("[ \t]\n|[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}&&[^\n\t]]");
        }
    }

    private static ByteString randomBytes(Random random) {
        if (random.nextInt(8) == 0) {
            byte[] bytes = new byte[random.nextInt(random.nextBoolean() ? 4 : 1000)];
            random.nextBytes(bytes);
            return ByteString.copyFrom(bytes);
        }
        int choices = random.nextBoolean() ? FRAGMENTS.size() / 2 : FRAGMENTS.size();
        StringBuilder text = new StringBuilder();
        for (int count = random.nextInt(random.nextInt(20) == 0 ? 600 : 10); count > 0; count--) {
            text.append(FRAGMENTS.get(random.nextInt(choices)));
        }
        return copyFromUtf8(text.toString());
    }

    @Test
    void largest_entry_is_readable_even_if_every_byte_is_escaped() throws IOException {
        var entries = Map.of(copyFromUtf8("k"), ByteString.copyFrom(new byte[MAX_BYTES]));

        assertThat(read(write(ByteString.EMPTY, entries)).equals(entries)).isTrue();
    }

    @Test
    void memory_for_a_line_or_a_value_is_bounded() {
        for (String value : List.of(
                "x".repeat(5 * MAX_BYTES),
                "|" + "\n    xxxx".repeat(MAX_BYTES),
                "\"" + "xxxxx\\\n    ".repeat(MAX_BYTES) + "\"")) {
            assertThatThrownBy(() -> read(HEADER + "  app/a: " + value + "\nend: true"))
                    .hasMessageContaining("for the request limit");
        }
    }

    /** Files in version control must not change with a new release. */
    @Test
    void output_is_readable_and_stays_the_same() throws IOException {
        assertThat(write(copyFromUtf8("app/"), sample())).isEqualTo("""
                nightjar-export: 1
                prefix: "app/"
                keys:
                  "app/empty": ""
                  "app/json": '{"it''s": 1}'
                  "app/pem": |
                    one

                      two
                  "app/unterminated": |-
                    one
                    two
                  "app/windows": "one\\r\\n\\
                    \\ two\\u202e\\x00\\r\\n"
                  !!binary "YXBwL/8=": !!binary |
                    /wA=
                end: true
                """);
    }

    private static Map<ByteString, ByteString> sample() {
        Map<ByteString, ByteString> entries = new LinkedHashMap<>();
        entries.put(copyFromUtf8("app/empty"), ByteString.EMPTY);
        entries.put(copyFromUtf8("app/json"), copyFromUtf8("{\"it's\": 1}"));
        entries.put(copyFromUtf8("app/pem"), copyFromUtf8("one\n\n  two\n"));
        entries.put(copyFromUtf8("app/unterminated"), copyFromUtf8("one\ntwo"));
        entries.put(copyFromUtf8("app/windows"), copyFromUtf8("one\r\n two\u202e\0\r\n"));
        entries.put(copyFromUtf8("app/").concat(ByteString.fromHex("ff")), ByteString.fromHex("ff00"));
        return entries;
    }

    @Test
    void file_that_is_cut_at_any_byte_is_rejected() throws IOException {
        Map<ByteString, ByteString> entries = sample();
        entries.put(copyFromUtf8("app/trap"), copyFromUtf8("gr\u00fcn\nend: true\n"));
        byte[] file = write(copyFromUtf8("app/"), entries).stripTrailing().getBytes(UTF_8);

        assertThat(read(file)).isEqualTo(entries);
        for (int length = 0; length < file.length; length++) {
            byte[] start = Arrays.copyOf(file, length);
            assertThatThrownBy(() -> read(start), "%d bytes", length).isInstanceOf(ExportFormatException.class);
        }
    }

    @Test
    void file_written_by_hand_means_the_same_as_to_another_parser() throws IOException {
        String text = """
                # a comment
                ---
                nightjar-export: 1
                prefix: app/

                keys:
                    app/url:   http://db:5432/#top   # a comment
                  # another comment
                    app/two words : -1.10
                    app/empty: ""
                    'app/escapes': "\\u00fc\\ud83d\\ude00\\/\\e\\0"
                    app/script: | # a comment

                     # not a comment
                       indented

                    app/no-lines: |
                    app/bytes: !!binary /wA=
                end: true
                # the end
                """;

        assertThat(read(text)).hasSize(7).isEqualTo(readWithSnakeYaml(text));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '~', quoteCharacter = '`', textBlock = """
            `  other: 1`                     ~ line 4: the key does not start with the prefix
            `  app/a:`                       ~ line 4: the value is missing
            `  app/a: #ff0000`               ~ line 4: the value is missing
            `  app/a: |;    one;   # two`    ~ line 6: the line is indented less than
            `  app/a: |;    one;\t# two`     ~ line 6: the line is indented with a tab
            `  "": 1`                        ~ line 4: the key is empty
            `app/a: 1`                       ~ line 4: expected an indented key
            `\tapp/a: 1`                     ~ line 4: the line is indented with a tab
            `  app/a=1`                      ~ line 4: expected a key, a colon and a space
            `  app/a: 1;    app/b: 1`        ~ line 5: the key is not indented like the first one
            `  app/a: one;    two`           ~ line 5: expected a key
            `  ? app/a;  app/b: 1`           ~ line 5: expected a key
            `  app/a: {"b":1}`               ~ line 4: this YAML syntax is not supported
            `  app/a: b: c`                  ~ line 4: this YAML syntax is not supported
            `  app/a: *alias`                ~ line 4: this YAML syntax is not supported
            `  app/a: >;    b`               ~ line 4: this YAML syntax is not supported
            `  - app/a: 1`                   ~ line 4: this YAML syntax is not supported
            `  app/a: |+;    b`              ~ line 4: a block must start with | or |-
            `  app/a: "b`                    ~ line 4: the closing quote is missing
            `  app/a: 'b`                    ~ line 4: the closing quote is missing
            `  app/a: "b" c`                 ~ line 4: expected the end of the line
            `  app/a: "C:\\dir"`             ~ line 4: the escape is not valid
            `  app/a: "\\xff"`               ~ line 4: an escape above \\x7f is ambiguous
            `  app/a: "\\ud83d"`             ~ line 4: an escape is only half of a surrogate pair
            `  app/a: "\\Uffffffff"`         ~ line 4: the escape is not a Unicode character
            `  app/a: b\033c`                ~ line 4: the line contains a control character
            `  app/a: !!binary |;    ?`      ~ line 4: the text after !!binary is not Base64
            `end: true;nightjar-export: 1`   ~ line 5: the file continues after
            """)
    void mistake_is_reported_with_its_line(String lines, String message) {
        assertThatThrownBy(() -> read(HEADER + lines.replace(';', '\n') + "\nend: true\n"))
                .isInstanceOf(ExportFormatException.class)
                .hasMessageStartingWith(message);
    }

    @Test
    void header_needs_the_version_and_a_prefix_in_utf8() {
        assertThatThrownBy(() -> read(HEADER.replace('1', '2')))
                .hasMessageStartingWith("line 1: this release reads only version 1");
        assertThatThrownBy(() -> read("a: b")).hasMessage("line 1: expected the line 'nightjar-export: 1'");
        assertThatThrownBy(() -> read("nightjar-export: 1\nkeys:\nend: true"))
                .hasMessage("line 2: expected the line 'prefix: PREFIX'");
        assertThatThrownBy(() -> read(HEADER.getBytes(UTF_16)))
                .hasMessageStartingWith("line 1: the text is not in UTF-8, but looks like UTF-16");
    }

    private static String write(ByteString prefix, Map<ByteString, ByteString> entries) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ExportWriter writer = new ExportWriter(out, prefix);
        for (Map.Entry<ByteString, ByteString> entry : entries.entrySet()) {
            writer.write(entry.getKey(), entry.getValue());
        }
        if (prefix.isEmpty()) { // the comment must not become part of any kind of value
            writer.noteLeasedKeys();
        }
        writer.end();
        return out.toString(UTF_8);
    }

    private static ExportReader reader(byte[] file) throws IOException {
        return new ExportReader(new ByteArrayInputStream(file), MAX_BYTES);
    }

    private static Map<ByteString, ByteString> read(String text) throws IOException {
        return read(text.getBytes(UTF_8));
    }

    private static Map<ByteString, ByteString> read(byte[] file) throws IOException {
        Map<ByteString, ByteString> entries = new LinkedHashMap<>();
        ExportReader reader = reader(file);
        for (ExportReader.Entry entry = reader.next(); entry != null; entry = reader.next()) {
            entries.put(entry.key(), entry.value());
        }
        return entries;
    }

    private static Map<ByteString, ByteString> readWithSnakeYaml(String text) {
        Node root =
                new Compose(LoadSettings.builder().build()).composeString(text).orElseThrow();
        Node keys = ((MappingNode) root).getValue().get(2).getValueNode();
        Map<ByteString, ByteString> entries = new LinkedHashMap<>();
        for (NodeTuple entry : ((MappingNode) keys).getValue()) {
            entries.put(bytes(entry.getKeyNode()), bytes(entry.getValueNode()));
        }
        return entries;
    }

    private static ByteString bytes(Node node) {
        String text = ((ScalarNode) node).getValue();
        return node.getTag().equals(Tag.BINARY)
                ? ByteString.copyFrom(Base64.getMimeDecoder().decode(text))
                : copyFromUtf8(text);
    }
}
