/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.option.SnapshotCopierOptions;
import com.alipay.sofa.jraft.rpc.RpcRequests.GetFileRequest;
import com.alipay.sofa.jraft.storage.FileService;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotCopier;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.LogObserver;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.RecordingStateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.FaultyFileSystem;
import dev.nightjar.fs.testing.TestFileSystems;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@AlsoWithWindowsRules
class SnapshotDirectoryTest {

    private static final Path ROOT = Path.of("/");
    private static final String FILE = "nested/data";
    private static final long OLD_INDEX = 1;
    private static final long NEW_INDEX = 2;

    private final Random random = new Random(Long.getLong("nightjar.seed", 1));
    private final byte[] oldContent = {1, 2, 3};
    private final byte[] newContent = new byte[PeerMessages.MAX_CHUNK_BYTES + 17];

    @TempDir
    Path directory;

    SnapshotDirectoryTest() {
        random.nextBytes(newContent);
    }

    /** Serves the files of all snapshots that are on offer in this process. */
    private static final class FileTransport implements Transport {

        @Override
        public void start(Receiver receiver) {}

        @Override
        public CompletableFuture<ByteBuffer> send(
                MemberId target, Channel channel, ByteBuffer request, Duration timeout) {
            try {
                return CompletableFuture.completedFuture(PeerMessages.encode(
                        FileService.getInstance().handleGetFile((GetFileRequest) PeerMessages.decode(request), null)));
            } catch (IOException e) {
                return CompletableFuture.failedFuture(e);
            }
        }

        @Override
        public void close() {}
    }

    /**
     * Repeats the changes of a real directory on a simulated disk, which alone receives the syncs. The real files are
     * needed because JRaft reads them directly.
     */
    private static class Mirror extends ForwardingFileSystem {
        private final Path home;
        private final FileSystem disk;

        Mirror(Path home, FileSystem disk) {
            super(FileSystem.real());
            this.home = home;
            this.disk = disk;
        }

        private Path mirrored(Path path) {
            return ROOT.resolve(home.relativize(path));
        }

        @Override
        public FileHandle open(Path path, OpenMode mode) throws IOException {
            FileHandle real = super.open(path, mode);
            FileHandle simulated = disk.open(mirrored(path), mode);
            return new ForwardingFile(path, simulated) {
                @Override
                public int write(ByteBuffer source, long position) throws IOException {
                    real.writeFully(source.duplicate(), position);
                    return simulated.write(source, position);
                }

                @Override
                public void close() throws IOException {
                    real.close();
                }
            };
        }

        @Override
        public void createDirectories(Path path) throws IOException {
            super.createDirectories(path);
            disk.createDirectories(mirrored(path));
        }

        @Override
        public void delete(Path path) throws IOException {
            super.delete(path);
            disk.delete(mirrored(path));
        }

        @Override
        public void rename(Path source, Path target) throws IOException {
            super.rename(source, target);
            disk.rename(mirrored(source), mirrored(target));
        }

        @Override
        public void link(Path link, Path existing) throws IOException {
            super.link(link, existing);
            disk.link(mirrored(link), mirrored(existing));
        }

        @Override
        public void syncDirectory(Path path) throws IOException {
            beforeChange(path);
            disk.syncDirectory(mirrored(path));
        }
    }

    private static SnapshotDirectory open(Path path, FileSystem files) throws IOException {
        Files.createDirectories(path);
        var defaults =
                ConsensusConfig.of(new MemberId(1), List.of(), path.resolveSibling("wal"), path, System::nanoTime);
        var config = new ConsensusConfig(
                defaults.self(),
                List.of(),
                defaults.logDirectory(),
                path,
                defaults.timing(),
                defaults.limits(),
                true,
                new ConsensusConfig.Environment(System::nanoTime, LogObserver.NONE, files));
        var snapshots = new SnapshotDirectory(config, new FileTransport(), new RecordingStateMachine());
        assertThat(snapshots.init(null)).isTrue();
        return snapshots;
    }

    private byte[] contentAt(long index) {
        return index == OLD_INDEX ? oldContent : newContent;
    }

    private void save(SnapshotDirectory snapshots, FileSystem files, long index) throws IOException {
        try (SnapshotWriter writer = snapshots.create()) {
            Path path = Path.of(writer.getPath(), FILE);
            files.createDirectories(requireNonNull(path.getParent()));
            try (FileHandle file = files.open(path, FileSystem.OpenMode.CREATE_NEW)) {
                file.writeFully(ByteBuffer.wrap(contentAt(index)), 0);
                file.sync();
            }
            SnapshotDirectory.writeMetadata(
                    writer,
                    SnapshotMeta.newBuilder()
                            .setLastIncludedIndex(index)
                            .setLastIncludedTerm(1)
                            .build());
        }
    }

    private SnapshotReader offer(FileSystem files) throws IOException {
        SnapshotDirectory leader = open(directory.resolve("leader"), files);
        save(leader, files, NEW_INDEX);
        return requireNonNull(leader.open());
    }

    private static void download(SnapshotDirectory follower, SnapshotReader offered) throws Exception {
        SnapshotCopier copier =
                requireNonNull(follower.startToCopyFrom(offered.generateURIForCopy(), new SnapshotCopierOptions()));
        copier.join();
        assertThat(copier.isOk()).isTrue();
    }

    private List<FaultyFileSystem> crashes(FaultyFileSystem disk) {
        return List.of(disk.crashLosingWrites(false), disk.crashLosingWrites(true), disk.crash(random));
    }

    private Path restore(FaultyFileSystem image) throws IOException {
        Path restored = Files.createTempDirectory(directory, "image");
        export(image, ROOT, restored);
        return restored;
    }

    private static void export(FaultyFileSystem image, Path source, Path target) throws IOException {
        if (image.contents(source).containsKey(source)) {
            Files.write(target, image.content(source));
            return;
        }
        Files.createDirectories(target);
        for (String name : image.list(source)) {
            export(image, source.resolve(name), target.resolve(name));
        }
    }

    private void assertIntact(Path snapshots, long minIndex) throws IOException {
        SnapshotFiles.check(snapshots, minIndex + 1);
        long index = SnapshotFiles.latestIndex(snapshots);
        byte[] content = Files.readAllBytes(SnapshotFiles.path(snapshots, index).resolve(FILE));
        assertThat(Arrays.mismatch(content, contentAt(index)))
                .as("first wrong byte")
                .isNegative();
    }

    @Test
    @Tag("full")
    void power_loss_at_any_step_of_a_download_leaves_an_intact_snapshot_and_the_download_can_finish() throws Exception {
        Path home = directory.resolve("follower");
        FaultyFileSystem disk = new FaultyFileSystem();
        // The key removes duplicates, because many steps leave the same files.
        Map<Map<Path, ByteBuffer>, FaultyFileSystem> images = new LinkedHashMap<>();
        FileSystem files = new Mirror(home, disk) {
            @Override
            protected void beforeChange(Path path) {
                crashes(disk).forEach(image -> images.putIfAbsent(image.contents(ROOT), image));
            }
        };
        SnapshotDirectory follower = open(home, files);
        save(follower, files, OLD_INDEX);
        images.clear();
        try (SnapshotReader offered = offer(TestFileSystems.real())) {
            download(follower, offered);

            assertThat(images.keySet())
                    .flatMap(Map::keySet)
                    .anyMatch(path -> path.toString().endsWith(".part"));
            for (FaultyFileSystem image : images.values()) {
                Path restored = restore(image);
                assertIntact(restored, OLD_INDEX);
                download(open(restored, new Mirror(restored, image.copy())), offered);
                assertIntact(restored, NEW_INDEX);
                assertThat(SnapshotFiles.list(restored)).hasSize(1);
            }
        }
        for (FaultyFileSystem image : crashes(disk)) {
            assertIntact(restore(image), NEW_INDEX);
        }
    }

    @Test
    void leader_reads_chunks_through_its_file_system() throws Exception {
        List<Path> read = new ArrayList<>();
        FileSystem files = new ForwardingFileSystem(TestFileSystems.real()) {
            @Override
            public FileHandle open(Path path, OpenMode mode) throws IOException {
                if (mode == OpenMode.READ) {
                    read.add(path);
                }
                return super.open(path, mode);
            }
        };
        try (SnapshotReader offered = offer(files)) {
            download(open(directory.resolve("follower"), TestFileSystems.real()), offered);
            assertThat(read).contains(Path.of(offered.getPath(), FILE));
        }
    }

    @Test
    void outdated_snapshot_is_kept_until_its_last_reader_is_closed() throws IOException {
        SnapshotDirectory snapshots = open(directory, TestFileSystems.real());
        save(snapshots, TestFileSystems.real(), OLD_INDEX);
        SnapshotReader first = requireNonNull(snapshots.open());
        SnapshotReader second = requireNonNull(snapshots.open());
        save(snapshots, TestFileSystems.real(), NEW_INDEX);
        first.close();
        first.close();
        assertThat(SnapshotFiles.list(directory)).hasSize(2);
        second.close();
        assertThat(SnapshotFiles.list(directory)).containsExactly(SnapshotFiles.path(directory, NEW_INDEX));
    }
}
