/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.read.FutureRevisionException;
import dev.nightjar.mvcc.read.RevisionCompactedException;
import dev.nightjar.proto.v1.ListEntry;
import dev.nightjar.proto.v1.ListKeysRequest;
import dev.nightjar.proto.v1.ListKeysResponse;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.IntFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Keys are strings with one character for each byte. */
class FolderScanTest {
    private static final String ALPHABET = "\0.///0a\u00ff";
    private static final int PAGE_VISITS = FolderScan.MAX_STEPS * IndexScan.CHUNK_ENTRIES;

    private MvccStore store;
    private int steps;

    @BeforeEach
    void open() throws IOException {
        store = MvccStore.open(StoreTestUtil.log(new FaultyFileSystem(), "/store"));
    }

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    @Test
    void slash_ends_a_folder_unless_it_is_the_first_byte() {
        List<String> keys = List.of("/", "//x", "/registry/pods/a", "a", "a/", "a//b", "a/c", "a0");
        putAll(keys.size(), keys::get);

        assertThat(list(request(""))).containsExactly("/", "// folder", "/registry/ folder", "a", "a/ folder", "a0");
        assertThat(list(request("a"))).containsExactly("a", "a/ folder", "a0");
        assertThat(list(request("a/"))).containsExactly("a/", "a// folder", "a/c");
        assertThat(list(request("/").setDepth(2))).containsExactly("/", "//x", "/registry/pods/ folder");
    }

    @Test
    void random_listings_match_a_model_at_any_revision_while_a_batch_is_unpublished() {
        Random random = new Random(Long.getLong("nightjar.seed", 1));
        TreeMap<Long, Set<String>> states = new TreeMap<>();
        TreeSet<String> keys = new TreeSet<>();
        for (int round = 0; round < 20; round++) {
            changeRandomly(random, keys);
            StoreTestUtil.commit(store);
            states.put(store.publishedRevision(), new TreeSet<>(keys));
            changeRandomly(random, keys);
            for (int i = 0; i < 60; i++) {
                long revision = random.nextBoolean()
                        ? states.lastKey()
                        : List.copyOf(states.keySet()).get(random.nextInt(states.size()));
                ListKeysRequest.Builder request = request(randomKey(random, 0, 2))
                        .setStart(bytes(random.nextInt(3) == 0 ? randomKey(random, 1, 4) : ""))
                        .setEnd(bytes(random.nextInt(3) == 0 ? randomKey(random, 2, 4) : ""))
                        .setRevision(revision)
                        .setDepth(random.nextInt(4))
                        .setLimit(random.nextInt(5))
                        .setCounts(random.nextBoolean());
                List<String> expected = expected(Objects.requireNonNull(states.get(revision)), request);
                assertThat(FolderScan.rangeOf(request.build()) == null ? List.<String>of() : list(request))
                        .as("%s", request)
                        .isEqualTo(expected);
            }
        }
    }

    @Test
    void large_folders_are_skipped_and_counted_in_one_step_even_if_they_are_deleted() {
        putAll(20_000, i -> i / 2000 + "/" + i);
        long before = store.publishedRevision();
        delete("0/", "8/");

        assertThat(list(request("").setCounts(true))).containsExactly("8/ 2000", "9/ 2000");
        assertThat(list(request(""))).containsExactly("8/ folder", "9/ folder");
        assertThat(list(request("").setRevision(before))).hasSize(10);
        assertThat(steps).isEqualTo(3);
    }

    @Test
    void work_of_a_page_is_bounded_among_deleted_keys_and_while_counting_an_old_revision() {
        putAll(PAGE_VISITS + 10, i -> "a/" + i);
        long before = store.publishedRevision();
        delete("a/", "a0");

        ListKeysResponse empty = page(request("a/"), Long.MAX_VALUE);
        assertThat(empty.getEntriesList()).isEmpty();
        assertThat(empty.getNext()).isNotEmpty();
        assertThat(list(request("").setRevision(before).setCounts(true))).containsExactly("a/ " + PAGE_VISITS, "a/ 10");
    }

    @Test
    void page_ends_with_the_key_that_fills_it() {
        putAll(10, i -> i + "x".repeat(9999));

        assertThat(page(request(""), 25_000).getEntriesCount()).isEqualTo(3);
        assertThat(page(request(""), 1).getEntriesCount()).isEqualTo(1);
    }

    @Test
    void writes_between_steps_are_invisible_and_a_compaction_ends_the_page() {
        putAll(2000, i -> "%04d/%d".formatted(i / 2, i % 2));
        ListKeysRequest.Builder request = request("").setCounts(true);
        ListKeysResponse page;
        try (FolderScan scan = scan(request, Long.MAX_VALUE)) {
            assertThat(scan.step()).isTrue();
            delete("0", "1");
            assertThat(scan.step()).isTrue();
            store.compact(store.publishedRevision());
            StoreTestUtil.commit(store);
            StoreTestUtil.compactAll(store);
            assertThat(scan.step()).isFalse();
            page = scan.finish();
        }

        assertThat(page.getEntriesList()).hasSizeBetween(300, 999).allMatch(entry -> entry.getCount() == 2);
        assertThatThrownBy(() -> list(request.setStart(page.getNext()).setRevision(page.getRevision())))
                .isInstanceOf(RevisionCompactedException.class);
        assertThatThrownBy(() -> list(request("").setRevision(99))).isInstanceOf(FutureRevisionException.class);
    }

    private static List<String> expected(Set<String> keys, ListKeysRequest.Builder request) {
        String prefix = request.getPrefix().toString(ISO_8859_1);
        String start = request.getStart().toString(ISO_8859_1);
        String end = request.getEnd().toString(ISO_8859_1);
        TreeMap<String, Integer> counts = new TreeMap<>(); // 0 for a key
        for (String key : keys) {
            if (key.startsWith(prefix) && key.compareTo(start) >= 0 && (end.isEmpty() || key.compareTo(end) < 0)) {
                int length = Math.max(1, prefix.length());
                for (int level = 0; level < Math.max(1, request.getDepth()) && length > 0; level++) {
                    length = key.indexOf('/', length) + 1;
                }
                counts.merge(length == 0 ? key : key.substring(0, length), length == 0 ? 0 : 1, Integer::sum);
            }
        }
        List<String> lines = new ArrayList<>();
        counts.forEach(
                (path, count) -> lines.add(count == 0 ? path : path + " " + (request.getCounts() ? count : "folder")));
        return lines;
    }

    private void changeRandomly(Random random, NavigableSet<String> keys) {
        for (int i = 0; i < 100; i++) {
            WriteTxn txn = store.begin();
            String key = randomKey(random, 1, 6);
            if (random.nextInt(25) == 0) {
                var _ = txn.delete(bytes(key).toByteArray(), bytes(key + "a").toByteArray());
                keys.subSet(key, key + "a").clear();
            } else {
                txn.put(bytes(key).toByteArray(), ByteBuffer.allocate(0), 0);
                keys.add(key);
            }
            txn.end();
        }
    }

    private static String randomKey(Random random, int minLength, int maxLength) {
        StringBuilder key = new StringBuilder();
        for (int i = random.nextInt(minLength, maxLength + 1); i > 0; i--) {
            key.append(ALPHABET.charAt(random.nextInt(ALPHABET.length())));
        }
        return key.toString();
    }

    private void putAll(int count, IntFunction<String> keys) {
        WriteTxn txn = store.begin();
        for (int i = 0; i < count; i++) {
            txn.put(bytes(keys.apply(i)).toByteArray(), ByteBuffer.allocate(0), 0);
        }
        txn.end();
        StoreTestUtil.commit(store);
    }

    private void delete(String from, String end) {
        WriteTxn txn = store.begin();
        var _ = txn.delete(bytes(from).toByteArray(), bytes(end).toByteArray());
        txn.end();
        StoreTestUtil.commit(store);
    }

    /** Returns the entries of all pages. */
    private List<String> list(ListKeysRequest.Builder first) {
        ListKeysRequest.Builder request = first.clone();
        List<String> lines = new ArrayList<>();
        do {
            ListKeysResponse page = page(request, Long.MAX_VALUE);
            assertThat(request.getLimit() == 0 || page.getEntriesCount() <= request.getLimit())
                    .isTrue();
            for (ListEntry entry : page.getEntriesList()) {
                String count = entry.getCount() > 0 ? " " + entry.getCount() : " folder";
                lines.add(entry.getKey().toString(ISO_8859_1) + (entry.getFolder() ? count : ""));
            }
            request.setStart(page.getNext());
        } while (!request.getStart().isEmpty());
        return lines;
    }

    private ListKeysResponse page(ListKeysRequest.Builder request, long maxBytes) {
        try (FolderScan scan = scan(request, maxBytes)) {
            do {
                steps++;
            } while (scan.step());
            return scan.finish();
        }
    }

    private FolderScan scan(ListKeysRequest.Builder builder, long maxBytes) {
        ListKeysRequest request = builder.build();
        return new FolderScan(store, request, Objects.requireNonNull(FolderScan.rangeOf(request)), maxBytes);
    }

    private static ListKeysRequest.Builder request(String prefix) {
        return ListKeysRequest.newBuilder().setPrefix(bytes(prefix));
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFrom(text, ISO_8859_1);
    }
}
