/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc;

import static dev.nightjar.mvcc.StoreTestUtil.bytes;
import static dev.nightjar.mvcc.StoreTestUtil.commit;
import static dev.nightjar.mvcc.StoreTestUtil.compactAll;
import static dev.nightjar.mvcc.StoreTestUtil.delete;
import static dev.nightjar.mvcc.StoreTestUtil.log;
import static dev.nightjar.mvcc.StoreTestUtil.merge;
import static dev.nightjar.mvcc.StoreTestUtil.put;
import static dev.nightjar.mvcc.StoreTestUtil.putMany;
import static dev.nightjar.mvcc.StoreTestUtil.writeSnapshot;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.mvcc.offline.StoreCheck;
import dev.nightjar.mvcc.offline.StoreStats;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.engine.CheckResult;
import dev.nightjar.mvcc.storage.engine.CheckResult.Finding;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/** A fixture for offline checks, with helpers that also assert that a check modifies no file. */
public final class CheckedStore {

    public static final Path STORE = Path.of("/store");
    public static final Path DATA = STORE.resolve("data-00000001");
    public static final Path SNAPSHOT = DATA.resolve("index");

    private CheckedStore() {}

    /** Writes superseded and deleted keys, merged segments, an index snapshot, and records after the snapshot. */
    public static void fill(MvccStore store) throws IOException {
        for (int i = 0; i < 4; i++) {
            putMany(store, 60, "value " + i);
            delete(store, "00000" + i);
            store.putRow(1, bytes("id" + i), bytes("body"));
            commit(store);
        }
        store.compact(store.currentRevision() - 2);
        commit(store);
        compactAll(store);
        merge(store);
        writeSnapshot(store);
        put(store, "behind", "new value");
        put(store, "000007", "again");
        delete(store, "000008");
    }

    /** Checks the store and asserts that no file changed. */
    public static List<CheckResult> check(FaultyFileSystem disk) throws IOException {
        return runReadOnly(disk, STORE, StoreCheck::check);
    }

    public interface Check {
        void run(FileSystem files, Path directory, Consumer<CheckResult> report) throws IOException;
    }

    public static List<CheckResult> runReadOnly(FaultyFileSystem disk, Path directory, Check check) throws IOException {
        List<CheckResult> results = new ArrayList<>();
        Map<Path, String> before = contents(disk, directory);
        disk.stopAfter(0);
        check.run(disk, directory, results::add);
        disk.stopAfter(Long.MAX_VALUE);
        assertThat(contents(disk, directory)).isEqualTo(before);
        return results;
    }

    public static Map<Path, String> contents(FaultyFileSystem disk, Path directory) {
        Map<Path, String> contents = new TreeMap<>();
        for (String name : disk.list(directory)) {
            Path path = directory.resolve(name);
            if (disk.list(path).isEmpty() && !name.startsWith("data-")) {
                contents.put(path, HexFormat.of().formatHex(disk.content(path)));
            } else {
                contents.put(path, "a directory");
                contents.putAll(contents(disk, path));
            }
        }
        return contents;
    }

    public static List<Finding> findings(FaultyFileSystem disk) throws IOException {
        return check(disk).stream()
                .flatMap(result -> result.findings().stream())
                .toList();
    }

    public static List<Finding> corruptions(FaultyFileSystem disk) throws IOException {
        return findings(disk).stream().filter(Finding::isDamage).toList();
    }

    public static List<Path> segments(FaultyFileSystem disk) {
        return disk.list(DATA).stream()
                .filter(name -> name.endsWith(".seg") || name.endsWith(".pack"))
                .map(DATA::resolve)
                .toList();
    }

    public static void createStore(FaultyFileSystem files) throws IOException {
        try (MvccStore store = MvccStore.open(log(files, "/store"))) {
            fill(store);
        }
    }

    /** Returns whether startup, or the scrub that follows it, rejects the store. */
    public static boolean isRejected(FaultyFileSystem disk) throws IOException {
        try (MvccStore store = MvccStore.open(log(disk.copy(), "/store"))) {
            StoreTestUtil.scrub(store);
            return false;
        } catch (CorruptStoreException | UncheckedIOException e) {
            assertThatThrownBy(() -> StoreStats.read(disk, STORE))
                    .isInstanceOf(CorruptStoreException.class)
                    .hasMessage(e.getMessage());
            return true;
        }
    }
}
