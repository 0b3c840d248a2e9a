/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import com.alipay.sofa.jraft.entity.LocalFileMetaOutter.LocalFileMeta;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.nightjar.consensus.LostStateException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * The files of the newest snapshot, checked before the engine looks at them: it takes a snapshot that it cannot read
 * for none, and misses a file only when it has to send it. What is inside the files the state machine checks when it
 * gets or loads them. Used by the thread that starts a member.
 */
final class SnapshotFiles {
    /** A field of our own in what the engine notes of a file; it passes on what it does not know. */
    private static final int CHECKSUM_FIELD = 100;

    private SnapshotFiles() {}

    /**
     * What is noted of a file when a snapshot is taken: its size, and for one of several pieces a tag by which a member
     * that has fetched some of it knows it again. Snapshots share files by links, so that can be had without reading them.
     * Each also carries a checksum of the snapshot's index, term and members, for which the engine has no place.
     */
    static LocalFileMeta describe(Path file, SnapshotMeta snapshot) throws IOException {
        BasicFileAttributes found = Files.readAttributes(file, BasicFileAttributes.class);
        ByteBuffer size = ByteBuffer.allocate(Long.BYTES).putLong(0, found.size());
        LocalFileMeta.Builder meta = LocalFileMeta.newBuilder().setUserMeta(ByteString.copyFrom(size));
        if (found.size() > RequestReceiver.MAX_CHUNK_BYTES && found.fileKey() != null) {
            meta.setChecksum(found.fileKey() + " " + found.lastModifiedTime().to(TimeUnit.NANOSECONDS));
        }
        UnknownFieldSet.Builder own = UnknownFieldSet.newBuilder().mergeVarintField(CHECKSUM_FIELD, checksum(snapshot));
        return meta.setUnknownFields(own.build()).build();
    }

    /** Whether index, term and members are as they were written; true for a snapshot from before they had a checksum. */
    static boolean matchesChecksum(LocalSnapshotMetaTable table) {
        int found = checksum(table.getMeta());
        return table.listFiles().stream()
                .flatMap(name ->
                        table.getFileMeta(name).getUnknownFields().getField(CHECKSUM_FIELD).getVarintList().stream())
                .allMatch(noted -> noted == found);
    }

    private static int checksum(SnapshotMeta snapshot) {
        CRC32C crc = new CRC32C();
        crc.update(snapshot.toByteArray());
        return (int) crc.getValue();
    }

    /** The size that was noted of a file, negative if none was. */
    static long sizeOf(LocalFileMeta meta) {
        ByteString noted = meta.getUserMeta();
        return noted.size() == Long.BYTES ? noted.asReadOnlyByteBuffer().getLong() : -1;
    }

    /**
     * Checks that the newest snapshot is there as it was taken.
     *
     * @param firstIndex where the log begins: what comes before must be in a snapshot
     * @throws IOException naming the file that is missing or not what it was
     */
    static void check(Path directory, long firstIndex) throws IOException {
        long newest = newest(directory);
        if (newest < firstIndex - 1) {
            throw new LostStateException("the log begins with entry " + firstIndex + ", but " + directory
                    + " holds no snapshot of the entries before");
        }
        if (newest == 0) {
            return;
        }
        Path snapshot = directory.resolve(Snapshot.JRAFT_SNAPSHOT_PREFIX + newest);
        LocalSnapshotMetaTable table = read(snapshot.resolve(Snapshot.JRAFT_SNAPSHOT_META_FILE), newest);
        for (String name : table.listFiles()) {
            checkFile(snapshot.resolve(name), table.getFileMeta(name));
        }
    }

    /** The index of the newest snapshot, 0 if there is none. */
    static long newest(Path directory) throws IOException {
        SortedSet<Long> indexes = indexes(directory);
        return indexes.isEmpty() ? 0 : indexes.last();
    }

    /** The directories of all snapshots, oldest first. */
    static List<Path> all(Path directory) throws IOException {
        return indexes(directory).stream()
                .map(index -> directory.resolve(Snapshot.JRAFT_SNAPSHOT_PREFIX + index))
                .toList();
    }

    private static SortedSet<Long> indexes(Path directory) throws IOException {
        SortedSet<Long> indexes = new TreeSet<>();
        for (String name : Files.isDirectory(directory) ? names(directory) : List.<String>of()) {
            if (name.startsWith(Snapshot.JRAFT_SNAPSHOT_PREFIX)) {
                try {
                    indexes.add(Long.parseLong(name.substring(Snapshot.JRAFT_SNAPSHOT_PREFIX.length())));
                } catch (NumberFormatException e) {
                    throw new IOException(directory.resolve(name) + ": not the name of a snapshot", e);
                }
            }
        }
        return indexes;
    }

    private static List<String> names(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.map(path -> String.valueOf(path.getFileName())).toList();
        }
    }

    private static LocalSnapshotMetaTable read(Path list, long index) throws IOException {
        LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
        boolean read;
        try {
            read = table.loadFromFile(list.toString());
        } catch (IOException | RuntimeException e) {
            throw new IOException(list + ": the list of a snapshot's files cannot be read: " + e.getMessage(), e);
        }
        if (!read) {
            throw new IOException(list + ": the list of a snapshot's files is missing or damaged");
        }
        if (!table.hasMeta() || table.getMeta().getLastIncludedIndex() != index) {
            throw new IOException(list + ": the list of a snapshot's files is damaged: it is not of entry " + index);
        }
        if (!matchesChecksum(table)) {
            throw new IOException(list + ": the snapshot's term and members do not match their checksum");
        }
        return table;
    }

    private static void checkFile(Path file, LocalFileMeta meta) throws IOException {
        if (!Files.isRegularFile(file)) {
            throw new IOException(file + ": this file of a snapshot is missing");
        }
        long size = Files.size(file);
        if (sizeOf(meta) != size) {
            throw new IOException(file + ": this file of a snapshot has " + size + " bytes, which is not what it had");
        }
    }
}
