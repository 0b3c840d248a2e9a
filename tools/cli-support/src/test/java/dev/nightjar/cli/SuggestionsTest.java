/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SuggestionsTest {
    private static final List<String> NAMES = List.of(
            "put",
            "get",
            "del",
            "log",
            "store",
            "defrag",
            "lease",
            "watch",
            "watchers",
            "compaction",
            "--data-dir",
            "--wal-dir",
            "--max-learners",
            "--quota-backend-bytes",
            "--listen-client-urls",
            "--advertise-client-urls");

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        pt                          | put
        ptu                         | put
        pet                         | put get
        PUT                         | put
        laese                       | lease
        wathcer                     | watchers
        defragment                  | defrag
        compact                     | compaction
        -data_dir                   | --data-dir
        --datadir                   | --data-dir
        --quota                     | --quota-backend-bytes
        --client-urls               | --listen-client-urls --advertise-client-urls
        --experimental-max-learners | --max-learners
        """)
    void closest_names_are_suggested(String typed, String expected) {
        assertThat(Suggestions.closest(typed, NAMES)).containsExactly(expected.split(" "));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "--", "-x", "w", "foo", "frobnicate", "--colour", "start", "login", "leader", "datastore"})
    void unrelated_word_has_no_suggestion(String typed) {
        assertThat(Suggestions.closest(typed, NAMES)).isEmpty();
    }
}
