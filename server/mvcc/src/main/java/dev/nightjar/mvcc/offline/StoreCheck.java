/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.offline;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.index.ChangeWord;
import dev.nightjar.mvcc.index.IndexScan;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.mvcc.rows.Row;
import dev.nightjar.mvcc.storage.CorruptStoreException;
import dev.nightjar.mvcc.storage.IndexSnapshotReader;
import dev.nightjar.mvcc.storage.engine.CheckResult;
import dev.nightjar.mvcc.storage.engine.CheckResult.Finding;
import dev.nightjar.mvcc.storage.engine.LogCheck;
import dev.nightjar.mvcc.storage.engine.ReadOnlyLog;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/** Checks the integrity of a store that no server has open. Reports on each file and modifies nothing. */
public final class StoreCheck {

    /** An inconsistent snapshot usually differs in many keys; the first few suffice for a diagnosis. */
    public static final int MAX_DIFFERENCES = 10;

    private StoreCheck() {}

    /**
     * Verifies every frame of a store and compares its index snapshot with the log. Needs memory for two indexes.
     *
     * @param root the store's directory
     * @return the store's applied index, or 0 if it is empty or the index cannot be determined
     * @throws IOException if a file cannot be read
     */
    public static long check(FileSystem files, Path root, Consumer<CheckResult> report) throws IOException {
        try (ReadOnlyLog log = LogCheck.check(files, root, report)) {
            if (log == null) {
                return 0;
            }
            report.accept(checkSnapshot(log));
            return log.last().appliedIndex();
        }
    }

    /**
     * Verifies every frame of a checkpoint and the checksums of its index snapshot.
     *
     * @return the checkpoint's applied index, or 0 if it cannot be determined
     * @throws IOException if a file cannot be read
     */
    public static long checkCheckpoint(FileSystem files, Path checkpoint, Consumer<CheckResult> report)
            throws IOException {
        return LogCheck.checkCheckpoint(files, checkpoint, report);
    }

    private static CheckResult checkSnapshot(ReadOnlyLog log) throws IOException {
        try (IndexSnapshotReader snapshot = log.indexSnapshot()) {
            return snapshot == null
                    ? new CheckResult("index", "no index snapshot; startup replays all segments", List.of())
                    : compare(log, snapshot);
        } catch (CorruptStoreException e) {
            return new CheckResult("index", "snapshot", List.of(Finding.of(e)));
        }
    }

    private static CheckResult compare(ReadOnlyLog log, IndexSnapshotReader snapshot) throws IOException {
        try (OfflineIndex fromSnapshot = loadWithSnapshot(log, snapshot);
                OfflineIndex fromLog = OfflineIndex.load(log, null)) {
            List<String> differences = new ArrayList<>();
            long entries = compareKeys(fromSnapshot.index(), fromLog.index(), differences);
            compareRows(fromSnapshot.allRows(), fromLog.allRows(), differences);
            List<Finding> findings = differences.stream()
                    .map(difference -> Finding.of(new CorruptStoreException(log.indexSnapshotPath(), 0, difference)))
                    .toList();
            return new CheckResult(
                    "index",
                    "snapshot of revision " + snapshot.revision() + " compared with the log, " + entries + " entries",
                    findings);
        }
    }

    private static OfflineIndex loadWithSnapshot(ReadOnlyLog log, IndexSnapshotReader snapshot) throws IOException {
        try {
            return OfflineIndex.load(log, snapshot);
        } catch (IllegalStateException | BufferUnderflowException | IndexOutOfBoundsException e) {
            // The checksums match, but the content is invalid.
            throw snapshot.corrupt("invalid content: " + e);
        }
    }

    /** Compares the entries of two indexes and returns how many entries of the log's index were compared. */
    private static long compareKeys(KeyIndex snapshotIndex, KeyIndex logIndex, List<String> differences) {
        EntryReader snapshot = new EntryReader(snapshotIndex);
        EntryReader log = new EntryReader(logIndex);
        long entries = 0;
        while ((snapshot.hasNext() || log.hasNext()) && differences.size() < MAX_DIFFERENCES) {
            int order;
            if (snapshot.hasNext() && log.hasNext()) {
                order = Arrays.compareUnsigned(snapshot.peekKey(), log.peekKey());
            } else {
                order = snapshot.hasNext() ? -1 : 1;
            }
            if (order < 0) {
                differences.add("key " + quote(snapshot.next().key) + " is in the snapshot but not in the log");
                continue;
            }
            entries++;
            KeyEntry expected = log.next();
            if (order > 0) {
                differences.add("key " + quote(expected.key) + " is in the log but not in the snapshot");
                continue;
            }
            KeyState actual = snapshot.next().state;
            if (!actual.equals(expected.state)) {
                differences.add("key " + quote(expected.key) + " differs: the snapshot has " + actual + "; the log has "
                        + expected.state);
            }
        }
        if (differences.isEmpty() && snapshotIndex.count() != logIndex.count()) {
            differences.add("the snapshot has " + snapshotIndex.count() + " keys, the log " + logIndex.count());
        }
        return entries;
    }

    private static void compareRows(List<Row> snapshot, List<Row> log, List<String> differences) {
        if (snapshot.size() != log.size()) {
            differences.add("the snapshot has " + snapshot.size() + " rows, the log " + log.size());
            return;
        }
        for (int i = 0; i < log.size() && differences.size() < MAX_DIFFERENCES; i++) {
            Row actual = snapshot.get(i);
            Row expected = log.get(i);
            if (actual.type() != expected.type()
                    || !Arrays.equals(actual.id(), expected.id())
                    || !Arrays.equals(actual.body(), expected.body())) {
                differences.add("row of type " + expected.type() + ", id " + quote(expected.id()) + " differs");
            }
        }
    }

    /** Quotes bytes, escaping those that are not printable ASCII. */
    private static String quote(byte[] bytes) {
        StringBuilder text = new StringBuilder("\"");
        for (byte b : bytes) {
            if (b >= ' ' && b < 0x7f && b != '"' && b != '\\') {
                text.append((char) b);
            } else {
                text.append("\\x%02x".formatted(b & 0xff));
            }
        }
        return text.append('"').toString();
    }

    private record KeyEntry(byte[] key, KeyState state) {}

    /** Everything that the index stores about a key; {@code changes} holds (word, address) pairs, oldest first. */
    private record KeyState(long createRevision, int version, List<Long> changes) {
        @Override
        public String toString() {
            long word = changes.get(changes.size() - 2);
            return "revision %d%s%s, version %s, created at %d, address %x, length %d, %d older"
                    .formatted(
                            ChangeWord.revision(word),
                            ChangeWord.isTombstone(word) ? " (deleted)" : "",
                            ChangeWord.isLeased(word) ? " (leased)" : "",
                            Integer.toUnsignedString(version),
                            createRevision,
                            changes.getLast(),
                            ChangeWord.length(word),
                            changes.size() / 2 - 1);
        }
    }

    /** Reads all entries of an index in key order. */
    private static final class EntryReader extends IndexScan {

        private final ArrayDeque<KeyEntry> chunk = new ArrayDeque<>();

        EntryReader(KeyIndex index) {
            super(index, new byte[0], null);
        }

        @Override
        protected void visit(Entry entry) {
            List<Long> changes = new ArrayList<>();
            entry.forEachChange(0, Long.MAX_VALUE, (word, address) -> changes.addAll(List.of(word, address)));
            chunk.add(new KeyEntry(entry.key(), new KeyState(entry.createRevision(), entry.version(), changes)));
        }

        boolean hasNext() {
            while (chunk.isEmpty() && !isDone()) {
                lockAndReadChunk();
            }
            return !chunk.isEmpty();
        }

        byte[] peekKey() {
            return chunk.getFirst().key;
        }

        KeyEntry next() {
            return chunk.removeFirst();
        }
    }
}
