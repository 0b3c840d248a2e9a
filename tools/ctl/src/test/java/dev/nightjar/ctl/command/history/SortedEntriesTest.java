/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.export.ExportReader.Entry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SortedEntriesTest {
    private final Random random = new Random(Long.getLong("nightjar.seed", 1));

    /** The keys include bytes above 127, which must sort as unsigned. */
    private final List<Entry> ascending = IntStream.range(0, 300)
            .mapToObj(i -> new Entry(ByteString.fromHex("%04x".formatted(i)), ByteString.copyFromUtf8("v" + i), i))
            .toList();

    @ParameterizedTest
    @ValueSource(ints = {1, 1000, SortedEntries.CHUNK_BYTES})
    void entries_in_any_order_are_sorted(int chunkBytes) throws IOException {
        List<Entry> shuffled = new ArrayList<>(ascending);
        Collections.shuffle(shuffled, random);

        for (List<Entry> input : List.of(ascending, ascending.reversed(), shuffled)) {
            assertThat(sort(input, chunkBytes)).isEqualTo(ascending);
        }
        assertThat(sort(List.of(), chunkBytes)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 1000, SortedEntries.CHUNK_BYTES})
    void duplicate_is_found_at_any_distance(int chunkBytes) {
        for (int original : List.of(0, 150, 299)) {
            List<Entry> input = new ArrayList<>(ascending);
            input.add(new Entry(ascending.get(original).key(), ByteString.EMPTY, 300));

            assertThatThrownBy(() -> sort(input, chunkBytes))
                    .hasMessage("line 300: the key is already set in line " + original);
        }
    }

    private static List<Entry> sort(List<Entry> input, int chunkBytes) throws IOException {
        try (SortedEntries entries = new SortedEntries(chunkBytes, "line")) {
            input.forEach(entries::add);
            entries.finish();
            List<Entry> sorted = new ArrayList<>();
            for (Entry entry = entries.next(); entry != null; entry = entries.next()) {
                sorted.add(entry);
            }
            return sorted;
        }
    }
}
