/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.offline;

import static dev.nightjar.mvcc.CheckedStore.DATA;
import static dev.nightjar.mvcc.CheckedStore.SNAPSHOT;
import static dev.nightjar.mvcc.CheckedStore.STORE;
import static dev.nightjar.mvcc.CheckedStore.check;
import static dev.nightjar.mvcc.CheckedStore.corruptions;
import static dev.nightjar.mvcc.CheckedStore.createStore;
import static dev.nightjar.mvcc.CheckedStore.fill;
import static dev.nightjar.mvcc.CheckedStore.findings;
import static dev.nightjar.mvcc.CheckedStore.isRejected;
import static dev.nightjar.mvcc.CheckedStore.runReadOnly;
import static dev.nightjar.mvcc.CheckedStore.segments;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem.OpenMode;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.storage.StoreFailedException;
import dev.nightjar.mvcc.storage.engine.CheckResult;
import dev.nightjar.mvcc.storage.engine.CheckResult.Finding;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Offline checks of the segments and the directory layout. */
class StoreCheckTest {

    private static final Path COPY = Path.of("/copy");

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final FaultyFileSystem files = new FaultyFileSystem();

    @Test
    void intact_store_has_a_result_per_file_and_no_findings() throws IOException {
        createStore(files);
        List<CheckResult> results = check(files);
        assertThat(results).allMatch(result -> result.findings().isEmpty());
        assertThat(results).extracting(CheckResult::subject).startsWith("store").endsWith("log", "index");
        assertThat(results).hasSize(3 + segments(files).size());
        assertThat(results.getLast().detail()).contains("compared with the log, 61 entries");
    }

    @Test
    void empty_store_and_store_without_a_snapshot_are_intact() throws IOException {
        assertThat(check(files))
                .singleElement()
                .matches(result -> result.findings().isEmpty());
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            put(store, "a", "1");
        }
        assertThat(check(files).getLast().detail()).contains("no index snapshot");
        assertThat(findings(files)).isEmpty();
    }

    @Test
    void offline_stats_match_the_open_store() throws IOException {
        long inUse;
        long keys;
        long revision;
        long compacted;
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            fill(store);
            inUse = store.sizeInUseBytes();
            keys = store.keyCount();
            revision = store.publishedRevision();
            compacted = store.compactedRevision();
        }
        files.stopAfter(0);
        StoreStats stats = StoreStats.read(files, STORE);
        assertThat(stats.keys()).isEqualTo(keys).isEqualTo(59);
        assertThat(stats.last().revision()).isEqualTo(revision);
        assertThat(stats.last().compactedRevision()).isEqualTo(compacted);
        assertThat(stats.segments()).isEqualTo(segments(files).size());
        assertThat(stats.bytesInUse()).isEqualTo(inUse);
        assertThat(stats.bytes())
                .isEqualTo(segments(files).stream()
                        .mapToLong(path -> files.content(path).length)
                        .sum());
        assertThat(stats.rows()).isEqualTo(4);
        assertThat(stats.indexSnapshotRevision()).isEqualTo(revision - 3);
        assertThat(stats.indexSnapshotBytes()).isEqualTo(files.content(SNAPSHOT).length);
        files.stopAfter(Long.MAX_VALUE);
        files.lose(SNAPSHOT);
        assertThat(StoreStats.read(files, STORE))
                .isEqualTo(new StoreStats(keys, stats.last(), stats.segments(), stats.bytes(), inUse, 4, -1, 0));
    }

    @Test
    @Tag("full")
    @Tag("heavy")
    void bit_flip_is_reported_as_corruption_exactly_if_startup_or_scrub_rejects_it() throws IOException {
        createStore(files);
        int step = Boolean.getBoolean("nightjar.fullSize") ? 1 : 3;
        int rejected = 0;
        for (Path segment : segments(files)) {
            int size = files.content(segment).length;
            for (int offset = 0; offset < size; offset += offset < 200 || offset > size - 200 ? step : 31 * step) {
                FaultyFileSystem damaged = files.copy();
                damaged.flip(segment, offset, 0x04);
                List<Finding> found = findings(damaged);
                long at = offset;
                assertThat(found)
                        .as("%s at %d", segment, offset)
                        .anyMatch(finding -> finding.file().equals(segment.toString()) && finding.offset() <= at);
                boolean rejectedAtStartup = isRejected(damaged);
                assertThat(found.stream().anyMatch(Finding::isDamage))
                        .as("%s at %d: %s", segment, offset, found)
                        .isEqualTo(rejectedAtStartup);
                rejected += rejectedAtStartup ? 1 : 0;
            }
        }
        assertThat(rejected).isPositive();
    }

    @Test
    void every_corruption_is_reported() throws IOException {
        createStore(files);
        List<Path> segments = segments(files);
        Path first = segments.getFirst();
        Path second = segments.get(1);
        files.flip(first, files.content(first).length / 2, 1);
        files.flip(second, 3, 1);
        files.flip(second, files.content(second).length / 2, 1);
        assertThat(corruptions(files)).extracting(Finding::file).contains(first.toString(), second.toString());
        assertThat(corruptions(files).stream().filter(finding -> finding.file().equals(second.toString())))
                .hasSizeGreaterThan(1);
    }

    @Test
    void torn_tail_is_not_corruption() throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            fill(store);
            put(store, "last", "words");
            assertThat(findings(files.copy())).isEmpty();
            for (int cut = 1; cut < 20; cut++) {
                FaultyFileSystem torn = files.copy();
                Path last = segments(torn).getLast();
                torn.truncate(last, lastByte(torn.content(last)) - cut);
                assertThat(findings(torn))
                        .singleElement()
                        .matches(
                                finding -> !finding.isDamage() && finding.file().equals(last.toString()));
                assertThat(isRejected(torn)).isFalse();
            }
        }
    }

    private static int lastByte(byte[] content) {
        int end = content.length;
        while (content[end - 1] == 0) {
            end--;
        }
        return end;
    }

    @Test
    void missing_and_misplaced_segments_are_corruption() throws IOException {
        createStore(files);
        List<Path> segments = segments(files);
        assertThat(segments).hasSizeGreaterThan(2);
        for (Path segment : segments.subList(0, segments.size() - 1)) {
            FaultyFileSystem disk = files.copy();
            disk.lose(segment);
            assertThat(corruptions(disk)).as("without %s", segment).isNotEmpty();
            assertThat(isRejected(disk)).isTrue();
        }
        FaultyFileSystem swapped = files.copy();
        swapped.lose(segments.getFirst());
        swapped.rename(segments.get(1), segments.getFirst());
        assertThat(corruptions(swapped))
                .anyMatch(finding -> finding.file().equals(segments.getFirst().toString())
                        && finding.description().contains("belongs to"));
    }

    @Test
    void corrupt_or_missing_format_file_is_reported() throws IOException {
        createStore(files);
        Path format = STORE.resolve("format");
        for (int offset = 0; offset < files.content(format).length; offset++) {
            FaultyFileSystem disk = files.copy();
            disk.flip(format, offset, 1);
            assertThat(corruptions(disk))
                    .singleElement()
                    .matches(finding -> finding.file().equals(format.toString()));
        }
        files.lose(format);
        assertThat(corruptions(files))
                .singleElement()
                .matches(finding -> finding.description().contains("the file is missing"));
    }

    @Test
    void leftover_files_are_reported_but_are_not_corruption() throws IOException {
        createStore(files);
        files.createDirectories(STORE.resolve("data-00000002"));
        for (Path path : List.of(DATA.resolve("index.tmp"), STORE.resolve("data-00000002/index"))) {
            try (FileHandle file = files.open(path, OpenMode.CREATE_NEW)) {
                file.write(ByteBuffer.allocate(1), 0);
            }
        }
        assertThat(findings(files))
                .hasSize(2)
                .noneMatch(Finding::isDamage)
                .extracting(Finding::file)
                .containsExactly(
                        STORE.resolve("data-00000002").toString(),
                        DATA.resolve("index.tmp").toString());
    }

    @Test
    void every_file_of_a_checkpoint_is_checked() throws IOException {
        files.createDirectories(COPY);
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            fill(store);
            store.rollSegment();
            store.checkpoint(COPY);
        }
        assertThat(checkCopy(files)).isEmpty();
        for (String name : files.list(COPY)) {
            FaultyFileSystem damaged = files.copy();
            Path file = COPY.resolve(name);
            damaged.flip(file, damaged.content(file).length / 2, 1);
            assertThat(checkCopy(damaged))
                    .as(name)
                    .anyMatch(finding -> finding.isDamage() && finding.file().equals(file.toString()));
            if (!name.equals("index")) {
                FaultyFileSystem without = files.copy();
                without.lose(file);
                assertThat(checkCopy(without)).as("without " + name).anyMatch(Finding::isDamage);
            }
        }
    }

    private static List<Finding> checkCopy(FaultyFileSystem disk) throws IOException {
        return runReadOnly(disk, COPY, StoreCheck::checkCheckpoint).stream()
                .flatMap(result -> result.findings().stream())
                .toList();
    }

    /** Power losses during writes, compactions, merges and snapshots are not reported as corruption. */
    @Test
    @Tag("full")
    void store_passes_the_check_after_any_crash() throws IOException {
        Random random = new Random(seed);
        for (int round = 0; round < 60; round++) {
            FaultyFileSystem disk = new FaultyFileSystem();
            disk.stopAfter(20 + random.nextInt(400));
            try (MvccStore store = MvccStore.open(log(disk, "/store"))) {
                while (true) {
                    fill(store);
                    store.sync();
                }
            } catch (StoreFailedException | IOException e) {
                // Expected: the injected disk failure.
            }
            FaultyFileSystem crashed = disk.crash(random);
            assertThat(corruptions(crashed))
                    .as("seed %d, round %d", seed, round)
                    .isEmpty();
            assertThat(isRejected(crashed)).isFalse();
        }
    }
}
