/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import dev.nightjar.backup.objectstore.ObjectStore;
import dev.nightjar.config.ArchiveUrl;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What every {@link ObjectStore} must do. */
abstract class ObjectStoreContract {
    static final String DIRECTORY = "00000000000000aa/00000000000000bb/";
    static final String NAME = DIRECTORY + "file";

    /** Returns the URL of a location that is distinct for each name. */
    abstract String url(String name);

    ObjectStore open(String name) {
        return ObjectStore.of(ArchiveUrl.parse(url(name)));
    }

    static Map<String, Long> list(ObjectStore store) throws IOException {
        Map<String, Long> sizes = new HashMap<>();
        store.list((name, size) -> assertThat(sizes.put(name, size)).isNull());
        return sizes;
    }

    static byte[] read(ObjectStore store, String name) throws IOException {
        try (InputStream in = store.open(name)) {
            return in.readAllBytes();
        }
    }

    static byte[] randomBytes(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return bytes;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2_000_001})
    void put_replaces_the_whole_file(int length) throws IOException {
        try (ObjectStore store = open("with%20space+plus/" + length)) {
            store.put(NAME, randomBytes(100));
            store.put(NAME, randomBytes(length));

            assertThat(read(store, NAME)).isEqualTo(randomBytes(length));
            assertThat(list(store)).containsOnly(entry(NAME, (long) length));
        }
    }

    @Test
    void delete_removes_one_file_and_can_be_repeated() throws IOException {
        try (ObjectStore store = open("delete")) {
            store.put(NAME, new byte[1]);
            store.put(NAME + "2", new byte[2]);
            store.delete(NAME);
            store.delete(NAME);

            assertThatThrownBy(() -> read(store, NAME))
                    .isInstanceOf(NoSuchFileException.class)
                    .hasMessageContaining(NAME);
            assertThat(list(store)).containsOnlyKeys(NAME + "2");
            store.delete(NAME + "2");
            assertThat(list(store)).isEmpty();
        }
    }

    @Test
    void location_does_not_include_one_whose_name_is_longer() throws IOException {
        try (ObjectStore store = open("prod");
                ObjectStore other = open("production")) {
            store.put(NAME, new byte[1]);
            other.put(NAME + "2", new byte[1]);

            assertThat(list(store)).containsOnlyKeys(NAME);
        }
    }

    @Test
    void children_are_the_files_and_directories_of_one_level_after_a_name() throws IOException {
        try (ObjectStore store = open("children")) {
            assertThat(store.children("", "")).isEmpty();
            for (String name : List.of("a/b/1", "a/b/2", "a/c", "a/d/e/1", "ab/1")) {
                store.put(name, new byte[1]);
            }

            assertThat(store.children("", "")).containsExactlyInAnyOrder("a", "ab");
            assertThat(store.children("a/", "")).containsExactlyInAnyOrder("b", "c", "d");
            assertThat(store.children("a/", "b")).containsExactlyInAnyOrder("c", "d");
            assertThat(store.children("a/", "bb")).containsExactlyInAnyOrder("c", "d");
            assertThat(store.children("a/", "c")).containsExactly("d");
            assertThat(store.children("a/", "d")).isEmpty();
            assertThat(store.children("missing/", "")).isEmpty();
        }
    }

    @Test
    void stream_can_be_closed_early() throws IOException {
        byte[] content = randomBytes(1_000_000);
        try (ObjectStore store = open("early")) {
            store.put(NAME, content);
            try (InputStream in = store.open(NAME)) {
                assertThat(in.read()).isEqualTo(Byte.toUnsignedInt(content[0]));
            }
            assertThat(read(store, NAME)).isEqualTo(content);
        }
    }

    @Test
    void list_has_no_page_limit() throws IOException {
        try (ObjectStore store = open("many")) {
            for (int i = 0; i < 1_010; i++) {
                store.put(NAME + i, new byte[1]);
            }
            assertThat(list(store)).hasSize(1_010);
            assertThat(store.children(DIRECTORY, "file0")).hasSize(1_009).doesNotHaveDuplicates();
        }
    }
}
