/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("packaging")
class SeedResourceTest {
    private static Map<String, String> read(Path directory, String name, String content) throws IOException {
        return read(directory, name, content.getBytes(StandardCharsets.UTF_8));
    }

    private static Map<String, String> read(Path directory, String name, byte[] content) throws IOException {
        Files.write(directory.resolve(name), content);
        Thread thread = Thread.currentThread();
        ClassLoader original = thread.getContextClassLoader();
        try (var loader = new URLClassLoader(new URL[] {directory.toUri().toURL()}, null)) {
            thread.setContextClassLoader(loader);
            return NightjarCluster.builder().seedResource(name).spec().seed().entrySet().stream()
                    .collect(Collectors.toMap(entry -> text(entry.getKey()), entry -> text(entry.getValue())));
        } finally {
            thread.setContextClassLoader(original);
        }
    }

    private static String text(String encoded) {
        return new String(encoded.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    }

    @ParameterizedTest
    @ValueSource(strings = {"seed.yaml", "seed.YML"})
    void yaml_is_nested_with_slashes_and_keeps_values_as_written(String name, @TempDir Path directory)
            throws IOException {
        String yaml = """
                colour: "gr\u00fcn" # a comment
                /app/:
                  db: &db {version: 1.10, mode: 010}
                  copy: *db
                  empty:
                  application.yaml: |
                    hosts: [a, b]
                """;

        assertThat(read(directory, name, yaml))
                .isEqualTo(Map.of(
                        "colour", "gr\u00fcn",
                        "/app/db/version", "1.10",
                        "/app/db/mode", "010",
                        "/app/copy/version", "1.10",
                        "/app/copy/mode", "010",
                        "/app/empty", "",
                        "/app/application.yaml", "hosts: [a, b]\n"));
    }

    @Test
    void a_byte_order_mark_is_not_part_of_the_first_key(@TempDir Path directory) throws IOException {
        assertThat(read(directory, "seed.properties", "\ufeffa=b")).isEqualTo(Map.of("a", "b"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            seed.json | {"a": "b"}          | must end in .properties, .yaml or .yml
            seed      | a=b                 | must end in .properties, .yaml or .yml
            seed.properties | a=C:\\users   | is malformed
            seed.yaml | a=b                 | is not a map
            seed.yaml | a: [b               | line 1
            seed.yaml | a: {b: [c]}         | a/b is a list
            seed.yaml | {a/b: 1, a: {b: 2}} | a/b is set twice
            seed.yaml | a: &a {b: *a}       | a/b contains itself
            seed.yaml | a: {<<: {b: c}}     | merge key
            seed.yaml | {[a]: b}            | is malformed
            seed.yaml | a: b;---;c: d       | more than one document
            seed.yaml | nightjar-export: 1;prefix: a;keys:; a: b       | line 4: the file ends without
            seed.yaml | nightjar-export: 1;prefix: a;keys:; a: b; a: c | line 5: the key is already set in line 4
            """)
    void what_cannot_become_keys_is_rejected(String name, String content, String reason, @TempDir Path directory) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> read(directory, name, content.replace(';', '\n')))
                .withMessageContainingAll("seed resource " + name, reason);
    }

    @Test
    void export_is_read_from_utf_8_only(@TempDir Path directory) throws IOException {
        String export = "nightjar-export: 1\r\nprefix: app/\r\nkeys:\r\n  app/color: red\r\nend: true\r\n";

        assertThat(read(directory, "seed.yaml", "\ufeff" + export)).isEqualTo(Map.of("app/color", "red"));
        assertThatIllegalArgumentException()
                .isThrownBy(() -> read(directory, "seed.yaml", export.getBytes(StandardCharsets.UTF_16)))
                .withMessageContainingAll("seed.yaml", "not UTF-8 text");
    }

    @ParameterizedTest
    @ValueSource(ints = {101, 5000})
    void maps_are_nested_at_most_100_deep(int depth, @TempDir Path directory) throws IOException {
        assertThat(read(directory, "seed.yaml", "{a: ".repeat(100) + "b" + "}".repeat(100)))
                .containsOnlyKeys("a/".repeat(99) + "a");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> read(directory, "seed.yaml", "{a: ".repeat(depth) + "b" + "}".repeat(depth)))
                .withMessageContaining("nested more than 100 deep");
    }

    @Test
    void aliases_cannot_expand_beyond_the_size_limit(@TempDir Path directory) {
        StringBuilder yaml = new StringBuilder("a0: &a0 {" + "k".repeat(1000) + ": {}}\n");
        for (int i = 1; i < 18; i++) {
            yaml.append("a%d: &a%d {x: *a%d, y: *a%d}\n".formatted(i, i, i - 1, i - 1));
        }

        assertThatIllegalArgumentException()
                .isThrownBy(() -> read(directory, "seed.yaml", yaml.toString()))
                .withMessageContaining("expands to more than");
    }
}
