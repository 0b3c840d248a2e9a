/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.clientcore.export.ExportFormatException;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ImportFileTest {
    private static final int MAX_BYTES = 10_000;
    private static final ImportFile.Options DEFAULTS = new ImportFile.Options(null, null, false, MAX_BYTES);

    private static final String YAML = "nightjar-export: 1\nprefix: app/\nkeys:\n  app/e: ''\n  app/a: 1\nend: true";

    /** As printed by etcdctl 3.7.3. */
    private static final String ETCDCTL = """
            {"header":{"cluster_id":14841639068965178418,"member_id":10276657743932975437,"revision":4,"raft_term":2},\
            "kvs":[{"key":"YXBwL2E=","create_revision":2,"mod_revision":2,"version":1,"value":"MQ=="},\
            {"key":"YXBwL2U=","create_revision":3,"mod_revision":3,"version":1},\
            {"key":"YXBwL2w=","create_revision":4,"mod_revision":4,"version":1,"value":"eA==",\
            "lease":7587900147820730117}],"count":3}""";

    /** With sorted fields and a rounded lease. */
    private static final String JQ = """
            {
              "count": 3,
              "kvs": [
                {"key": "YXBwL2w=", "lease": 7.58790014782073e+18},
                {"key": "YXBwL2U=", "lease": "0", "value": null},
                {"key": "YXBwL2E=", "value": "MQ\\n=="}
              ],
              "more": false
            }""";

    private static final String CONSUL = """
            [
            \t{
            \t\t"key": "app\\/e",
            \t\t"flags": 18446744073709551615,
            \t\t"value": ""
            \t},
            \t{"key": "app/a", "flags": 0, "value": "MQ==", "namespace": "team", "partition": "default"}
            ]""";

    private final List<String> notices = new ArrayList<>();

    @ParameterizedTest
    @ValueSource(strings = {YAML, ETCDCTL, JQ, CONSUL})
    void each_format_is_read_as_editors_save_it(String text) throws IOException {
        for (String saved : List.of(text, "\ufeff" + text, ("\n" + text + "\n\n \n").replace("\n", "\r\n"))) {
            assertThat(read(saved)).containsExactly("app/a=1", "app/e=");
        }
        for (String charset : List.of("x-UTF-16LE-BOM", "UTF-16", "UTF-16LE", "UTF-16BE")) {
            assertThatThrownBy(() -> read(text.getBytes(Charset.forName(charset)), DEFAULTS))
                    .hasMessageContainingAll("UTF-16", "save it as UTF-8");
        }
        for (int length = 0; length < text.length(); length++) {
            String start = text.substring(0, length);
            assertThatThrownBy(() -> read(start), "%s", start).isInstanceOf(ExportFormatException.class);
        }
    }

    @Test
    void leases_and_flags_are_reported_and_an_empty_result_has_no_keys() throws IOException {
        read(ETCDCTL);
        read(CONSUL);

        assertThat(notices)
                .containsExactly(
                        "Keys that are not imported, because they have a lease in the file: 1.",
                        "Keys whose Consul flags are not imported: 1.");
        assertThat(read("{\"header\":{\"revision\":4}}")).isEmpty();
        assertThat(read("[]")).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {"kvs":[{"key":"YQ==","value":"MQ=="}],"more":true} | entry 1: the file has "more": true
            {"kvs":[{"key":"YQ=="},{"key":"Yg=="}]}             | entry 1: no key has a value
            {"kvs":[{"key":"app/key","value":""}]}              | entry 1: the key is not Base64
            {"kvs":[{"key":"YQ==","lease":"x"}]}                | entry 1: the text after "lease" is not a number
            {"kvs":{}}                                          | entry 1: expected a list
            {"header":{},"deleted":1}                           | entry 1: the field "deleted" is not expected
            {"app/color":"blue"}                                | entry 1: the field "app/color" is not expected
            {}                                                  | entry 1: the object is empty
            [{"key":"YQ==","create_revision":2}]                | entry 1: the field "create_revision" is not expected
            [{"key":"a"},{"key":"b"},{"key":"a"}]               | entry 3: the key is already set in entry 1
            [{"key":"a"},{"value":""}]                          | entry 2: the key is missing
            [{"key":"a","value":"","value":"MQ=="}]             | entry 1: the field "value" is set twice
            [{"key":"a","value":"on"}]                          | entry 1: the value is not Base64
            [{"key":"a","value":"a b?"}]                        | entry 1: the value is not Base64
            [{"key":"a","value":1234}]                          | entry 1: expected a string
            [{"key":"\\ud83d"}]                                 | line 1: the JSON is malformed
            [{"key":"a"},]                                      | line 1: the JSON is malformed near column
            [] []                                               | line 1: the JSON is malformed
            """)
    void mistake_in_json_is_reported_with_its_position(String text, String message) {
        assertThatThrownBy(() -> read(text))
                .isInstanceOf(ExportFormatException.class)
                .hasMessageStartingWith(message);
    }

    @Test
    void json_in_a_windows_code_page_is_rejected() {
        assertThatThrownBy(() -> read("[{\"key\":\"gr\u00fcn\"}]".getBytes(ISO_8859_1), DEFAULTS))
                .hasMessageContaining("not in UTF-8");
    }

    @Test
    void filtered_result_cannot_delete() throws IOException {
        var delete = new ImportFile.Options("app/", "new/", true, MAX_BYTES);
        String filtered = ETCDCTL.replace("\"count\":3", "\"count\":4");

        assertThat(read(ETCDCTL.getBytes(UTF_8), delete)).containsExactly("new/a=1", "new/e=");
        assertThat(read(filtered)).hasSize(2);
        assertThatThrownBy(() -> read(filtered.getBytes(UTF_8), delete))
                .hasMessageContaining("fewer than its \"count\"");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            [{"key":"   | x | too long for the request limit
            [{"flags":  | 1 | malformed
            {"header":  | [ | malformed
            [           | [ | expected an object
            a           | a | too long for the request limit
            """)
    void endless_line_or_nesting_is_rejected(String start, char rest, String message) {
        InputStream endless = new InputStream() {
            @Override
            public int read() {
                return rest;
            }

            @Override
            public int read(byte[] target, int offset, int length) {
                Arrays.fill(target, offset, offset + length, (byte) rest);
                return length;
            }
        };
        InputStream in = new SequenceInputStream(new ByteArrayInputStream(start.getBytes(UTF_8)), endless);

        assertThatThrownBy(() -> ImportFile.read(in, DEFAULTS, notices::add)).hasMessageContaining(message);
    }

    @Test
    void limit_applies_to_each_entry_of_a_line() throws IOException {
        String value = Base64.getEncoder().encodeToString(new byte[MAX_BYTES]);

        assertThat(read(IntStream.range(0, 50)
                        .mapToObj(i -> "{\"key\":\"" + i + "\",\"value\":\"" + value + "\"}")
                        .collect(Collectors.joining(",", "[", "]"))))
                .hasSize(50);
    }

    private List<String> read(String text) throws IOException {
        return read(text.getBytes(UTF_8), DEFAULTS);
    }

    private List<String> read(byte[] content, ImportFile.Options options) throws IOException {
        List<String> keys = new ArrayList<>();
        try (ImportFile file = ImportFile.read(new ByteArrayInputStream(content), options, notices::add)) {
            for (KeyValue key = file.next(); key != null; key = file.next()) {
                assertThat(key.getKey().startsWith(file.prefix())).isTrue();
                keys.add(key.getKey().toStringUtf8() + "=" + key.getValue().toStringUtf8());
            }
        }
        return keys;
    }
}
