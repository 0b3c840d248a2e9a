/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import com.alipay.sofa.jraft.entity.LocalFileMetaOutter.LocalFileMeta;
import com.alipay.sofa.jraft.entity.LocalStorageOutter.LocalSnapshotPbMeta;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.snapshot.Snapshot;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.nightjar.consensus.LostStateException;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/**
 * Writes and verifies the per-file metadata of Raft snapshots.
 *
 * <p>The latest snapshot is verified before JRaft starts, because JRaft silently ignores a snapshot that it cannot read
 * and notices a missing file only when sending it. File contents are verified by the state machine.
 */
public final class SnapshotFiles {
    /** An additional field in JRaft's {@code LocalFileMeta}. JRaft preserves unknown fields. */
    private static final int CHECKSUM_FIELD = 100;

    private static final Pattern NAME = Pattern.compile(Snapshot.JRAFT_SNAPSHOT_PREFIX + "[1-9][0-9]{0,17}");

    private SnapshotFiles() {}

    /** Completes a snapshot whose files are synced: writes its metadata and file list, and syncs its directories. */
    public static void writeMetadata(FileSystem fileSystem, Path snapshot, SnapshotMeta meta) throws IOException {
        LocalSnapshotPbMeta.Builder table = LocalSnapshotPbMeta.newBuilder().setMeta(meta);
        List<Path> directories = new ArrayList<>(List.of(snapshot));
        for (int i = 0; i < directories.size(); i++) {
            for (String name : fileSystem.list(directories.get(i))) {
                Path path = directories.get(i).resolve(name);
                if (Files.isDirectory(path)) {
                    directories.add(path);
                } else if (!Files.isHidden(path)) { // left by other software, such as .DS_Store
                    table.addFilesBuilder()
                            .setName(snapshot.relativize(path).toString().replace(File.separatorChar, '/'))
                            .setMeta(describe(path, meta));
                }
            }
        }
        Path metaFile = snapshot.resolve(Snapshot.JRAFT_SNAPSHOT_META_FILE);
        try (FileHandle file = fileSystem.open(metaFile, FileSystem.OpenMode.OVERWRITE)) {
            file.writeFully(encode(table.build()), 0);
            file.sync();
        }
        for (Path directory : directories) {
            fileSystem.syncDirectory(directory);
        }
    }

    /** Returns JRaft's file format: the type name and the message, each preceded by its length. */
    private static ByteBuffer encode(LocalSnapshotPbMeta table) {
        byte[] type = LocalSnapshotPbMeta.getDescriptor().getFullName().getBytes(StandardCharsets.US_ASCII);
        byte[] message = table.toByteArray();
        return ByteBuffer.allocate(2 * Integer.BYTES + type.length + message.length)
                .putInt(type.length)
                .put(type)
                .putInt(message.length)
                .put(message)
                .flip();
    }

    /**
     * Returns the metadata of a snapshot file:
     *
     * <ul>
     *   <li>its size;
     *   <li>for a multi-chunk file, a content tag that lets a follower resume its download in a later snapshot.
     *       The inode and modification time identify the files that snapshots share through hard links;
     *   <li>a checksum of the snapshot's index, term and configuration, for which JRaft has no field.
     * </ul>
     */
    static LocalFileMeta describe(Path file, SnapshotMeta snapshot) throws IOException {
        BasicFileAttributes actual = Files.readAttributes(file, BasicFileAttributes.class);
        ByteBuffer size = ByteBuffer.allocate(Long.BYTES).putLong(0, actual.size());
        LocalFileMeta.Builder meta = LocalFileMeta.newBuilder().setUserMeta(ByteString.copyFrom(size));
        if (actual.size() > PeerMessages.MAX_CHUNK_BYTES && actual.fileKey() != null) {
            meta.setChecksum(actual.fileKey() + " " + actual.lastModifiedTime().to(TimeUnit.NANOSECONDS));
        }
        UnknownFieldSet.Builder extraFields =
                UnknownFieldSet.newBuilder().mergeVarintField(CHECKSUM_FIELD, checksum(snapshot));
        return meta.setUnknownFields(extraFields.build()).build();
    }

    /** Returns whether the index, term and configuration match the checksum that is stored with each file. */
    static boolean matchesChecksum(LocalSnapshotMetaTable table) {
        List<Long> actual = List.of((long) checksum(table.getMeta()));
        return table.listFiles().stream()
                .map(name -> table.getFileMeta(name).getUnknownFields().getField(CHECKSUM_FIELD))
                .allMatch(recorded -> recorded.getVarintList().equals(actual));
    }

    private static int checksum(SnapshotMeta snapshot) {
        CRC32C crc = new CRC32C();
        crc.update(snapshot.toByteArray());
        return (int) crc.getValue();
    }

    /** Returns the recorded size of a file, or -1 if there is none. */
    static long sizeOf(LocalFileMeta meta) {
        ByteString recorded = meta.getUserMeta();
        return recorded.size() == Long.BYTES ? recorded.asReadOnlyByteBuffer().getLong() : -1;
    }

    /**
     * Checks that the latest snapshot is complete and covers all entries before the log's first index.
     *
     * @throws IOException naming the missing or modified file
     */
    public static void check(Path directory, long firstIndex) throws IOException {
        long latestIndex = latestIndex(directory);
        if (latestIndex < firstIndex - 1) {
            throw new LostStateException("the Raft log begins with entry " + firstIndex + ", but " + directory
                    + " holds no snapshot of the earlier entries");
        }
        if (latestIndex == 0) {
            return;
        }
        Path snapshot = path(directory, latestIndex);
        LocalSnapshotMetaTable table = read(snapshot.resolve(Snapshot.JRAFT_SNAPSHOT_META_FILE), latestIndex);
        for (String name : table.listFiles()) {
            checkFile(snapshot.resolve(name), table.getFileMeta(name));
        }
    }

    /** Returns the index of the latest snapshot, or 0 if there is none. */
    public static long latestIndex(Path directory) throws IOException {
        SortedSet<Long> indexes = indexes(directory);
        return indexes.isEmpty() ? 0 : indexes.last();
    }

    /** Returns the directory of the snapshot at a log index. */
    public static Path path(Path directory, long index) {
        return directory.resolve(Snapshot.JRAFT_SNAPSHOT_PREFIX + index);
    }

    /** Returns the directories of all snapshots, oldest first. */
    public static List<Path> list(Path directory) throws IOException {
        return indexes(directory).stream().map(index -> path(directory, index)).toList();
    }

    /** Returns whether a name has the form of a snapshot's, unlike for example {@code snapshot_7.bak}. */
    static boolean isSnapshotName(String name) {
        return NAME.matcher(name).matches();
    }

    private static SortedSet<Long> indexes(Path directory) throws IOException {
        SortedSet<Long> indexes = new TreeSet<>();
        for (String name : Files.isDirectory(directory) ? FileSystem.real().list(directory) : List.<String>of()) {
            if (isSnapshotName(name) && Files.isDirectory(directory.resolve(name))) {
                indexes.add(Long.parseLong(name.substring(Snapshot.JRAFT_SNAPSHOT_PREFIX.length())));
            }
        }
        return indexes;
    }

    /** Parses a metadata file without verifying it. */
    static LocalSnapshotMetaTable readMetadata(Path metaFile) throws IOException {
        LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
        boolean read;
        try {
            read = table.loadFromFile(metaFile.toString());
        } catch (IOException | RuntimeException e) {
            throw new IOException(metaFile + ": cannot read the snapshot metadata: " + e.getMessage(), e);
        }
        if (!read) {
            throw new IOException(metaFile + ": the snapshot metadata is missing or damaged");
        }
        return table;
    }

    private static LocalSnapshotMetaTable read(Path metaFile, long index) throws IOException {
        LocalSnapshotMetaTable table = readMetadata(metaFile);
        if (!table.hasMeta() || table.getMeta().getLastIncludedIndex() != index) {
            throw new IOException(metaFile + ": the snapshot metadata is damaged: expected index " + index);
        }
        if (!matchesChecksum(table)) {
            throw new IOException(metaFile + ": the snapshot's term and members do not match their checksum");
        }
        return table;
    }

    private static void checkFile(Path file, LocalFileMeta meta) throws IOException {
        if (!Files.isRegularFile(file)) {
            throw new IOException(file + ": snapshot file is missing");
        }
        long size = Files.size(file);
        if (sizeOf(meta) != size) {
            throw new IOException(file + ": snapshot file has " + size + " bytes, expected " + sizeOf(meta));
        }
    }
}
