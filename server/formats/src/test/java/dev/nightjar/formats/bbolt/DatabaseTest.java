/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.formats.bbolt;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.formats.bbolt.Bucket.Pair;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DatabaseTest {

    private static final int FLIPS = Boolean.getBoolean("nightjar.fullSize") ? 20_000 : 2000;

    /** Returns sorted random pairs. */
    private static List<Pair> pairs(Random random, int count, int maxKeyBytes, int maxValueBytes) {
        TreeMap<byte[], byte[]> pairs = new TreeMap<>(Arrays::compareUnsigned);
        while (pairs.size() < count) {
            byte[] key = new byte[4 + random.nextInt(maxKeyBytes)];
            byte[] value = new byte[random.nextInt(maxValueBytes + 1)];
            random.nextBytes(key);
            random.nextBytes(value);
            pairs.put(key, value);
        }
        return pairs.entrySet().stream()
                .map(entry -> Pair.of(entry.getKey(), entry.getValue()))
                .toList();
    }

    private static byte[] write(List<Bucket> buckets) {
        DatabaseEncoder encoder = new DatabaseEncoder(buckets);
        int steps = 1;
        while (encoder.measure()) {
            steps++;
        }
        assertThat(steps).isGreaterThan(buckets.size());
        ByteBuffer file = ByteBuffer.allocate(Math.toIntExact(encoder.sizeBytes()) + 1);
        for (int chunk = 1; file.position() < encoder.sizeBytes(); chunk = 3 * chunk % 10_007) {
            encoder.read(file.limit(Math.min(file.capacity(), file.position() + chunk)));
        }
        encoder.read(file.limit(file.capacity()));
        assertThat(file.position()).isEqualTo((int) encoder.sizeBytes());
        return Arrays.copyOf(file.array(), file.position());
    }

    private static Map<String, List<Pair>> read(byte[] file) throws IOException {
        Database database = Database.open(MemorySegment.ofArray(file));
        Map<String, List<Pair>> buckets = new TreeMap<>();
        for (String name : database.buckets()) {
            List<Pair> pairs = new ArrayList<>();
            database.read(name, (key, value) -> pairs.add(Pair.of(key, value.toArray(ValueLayout.JAVA_BYTE))));
            buckets.put(name, pairs);
        }
        database.checkPages();
        return buckets;
    }

    private static byte[] value(Pair pair) {
        byte[] value = new byte[pair.valueLength()];
        pair.writeValue(value, 0);
        return value;
    }

    private static void assertPairsEqual(List<Pair> actual, List<Pair> expected) {
        assertThat(actual).hasSameSizeAs(expected);
        IntStream.range(0, expected.size()).forEach(i -> {
            assertThat(actual.get(i).key()).isEqualTo(expected.get(i).key());
            assertThat(value(actual.get(i))).isEqualTo(value(expected.get(i)));
        });
    }

    @ParameterizedTest
    @CsvSource({
        "0, 1, 0",
        "1, 10, 10",
        "2, 10, 20000",
        "50, 10, 100",
        "5000, 20, 100",
        "50000, 4, 8",
        "3000, 3000, 10",
        "200, 10, 30000",
        "7, 1, 9000000"
    })
    void buckets_round_trip(int count, int maxKeyBytes, int maxValueBytes) throws IOException {
        Random random = new Random(count);
        List<Pair> pairs = pairs(random, count, maxKeyBytes, maxValueBytes);
        List<Pair> others = pairs(random, 100, 10, 100);
        Map<String, List<Pair>> found =
                read(write(List.of(Bucket.of("a", pairs), Bucket.of("b", others), Bucket.of("c", List.of()))));
        assertThat(found.keySet()).containsExactly("a", "b", "c");
        assertPairsEqual(found.getOrDefault("a", List.of()), pairs);
        assertPairsEqual(found.getOrDefault("b", List.of()), others);
        assertThat(found.get("c")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {100, 700, 1500, 4096, 10_000, 100_000})
    @Tag("full")
    void pages_are_well_filled_for_any_value_size(int valueBytes) {
        List<Pair> pairs = IntStream.range(0, 2000)
                .mapToObj(i -> Pair.of(ByteBuffer.allocate(4).putInt(i).array(), new byte[valueBytes]))
                .toList();
        assertThat(write(List.of(Bucket.of("a", pairs)))).hasSizeLessThan(2000 * (valueBytes + 20) * 5 / 4);
    }

    /** bbolt panics when it deletes from such a branch. */
    @Test
    void no_branch_has_a_single_child() throws IOException {
        for (int count = 1; count < 40_000; count += 1 + count / 7) {
            byte[] file = write(List.of(Bucket.of("a", pairs(new Random(count), count, 40, 60))));
            int pos = PageWriter.META_PAGES * PageWriter.PAGE_BYTES;
            while (pos < file.length) {
                MemorySegment page = MemorySegment.ofArray(file).asSlice(pos);
                BboltPage found = BboltPage.of(pos / PageWriter.PAGE_BYTES, page);
                assertThat(found.isLeaf() || found.count() > 1)
                        .as(count + " pairs")
                        .isTrue();
                pos += PageWriter.PAGE_BYTES * (1 + page.get(BboltPage.INT, BboltPage.OVERFLOW));
            }
        }
    }

    @Test
    @Tag("full")
    @Tag("heavy")
    void corrupt_file_is_read_or_rejected_as_malformed() throws IOException {
        Random random = new Random(7);
        byte[] intact = write(List.of(
                Bucket.of("a", pairs(random, 300, 30, 50)),
                Bucket.of("b", pairs(random, 5, 30, 9000)),
                Bucket.of("c", List.of())));
        int rejected = 0;
        for (int i = 0; i < FLIPS; i++) {
            byte[] file = intact.clone();
            for (int flips = 1 + random.nextInt(4); flips > 0; flips--) {
                // Mostly in page headers, which determine the structure.
                int page = random.nextInt(file.length / PageWriter.PAGE_BYTES) * PageWriter.PAGE_BYTES;
                int pos = page + random.nextInt(random.nextInt(3) == 0 ? PageWriter.PAGE_BYTES : 100);
                file[pos] = random.nextBoolean() ? (byte) random.nextInt(256) : (byte) (random.nextBoolean() ? 0 : -1);
            }
            try {
                var _ = read(file);
            } catch (MalformedDatabaseException e) {
                rejected++;
            }
        }
        assertThat(rejected).isGreaterThan(FLIPS / 10);
    }

    @Test
    void truncated_file_is_rejected() {
        byte[] intact = write(List.of(Bucket.of("a", pairs(new Random(7), 300, 30, 50))));
        for (int length = 0; length < intact.length; length += 1 + length / 10) {
            byte[] file = Arrays.copyOf(intact, length);
            assertThatThrownBy(() -> read(file)).isInstanceOf(MalformedDatabaseException.class);
        }
    }

    /** etcd may have crashed while writing a meta page. */
    @Test
    void one_valid_meta_page_is_enough() throws IOException {
        byte[] intact = write(List.of(Bucket.of("a", pairs(new Random(7), 300, 30, 50))));
        for (int page = 0; page < PageWriter.META_PAGES; page++) {
            byte[] file = intact.clone();
            Arrays.fill(file, page * PageWriter.PAGE_BYTES, (page + 1) * PageWriter.PAGE_BYTES, (byte) 0);
            assertThat(read(file)).containsOnlyKeys("a");
        }
    }
}
