/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.jraft.persistence.IncomingFiles.RemoteFile;
import dev.nightjar.consensus.jraft.rpc.PeerMessages;
import dev.nightjar.fs.testing.AlsoWithWindowsRules;
import dev.nightjar.fs.testing.TestFileSystems;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@AlsoWithWindowsRules
final class IncomingFilesTest {
    private static final int CHUNK_BYTES = PeerMessages.MAX_CHUNK_BYTES;

    private final byte[] content = new byte[4 * CHUNK_BYTES + 17];
    private final RemoteFile file = new RemoteFile("segment", new UUID(0, 1), content.length);
    private final Path directory;
    private final IncomingFiles incoming;
    private final List<Path> verified = new ArrayList<>();
    private int chunksLeft = Integer.MAX_VALUE;

    IncomingFilesTest(@TempDir Path snapshots) throws IOException {
        new Random(1).nextBytes(content);
        directory = snapshots.resolve("incoming");
        incoming = new IncomingFiles(TestFileSystems.real(), snapshots, true);
        assertThat(incoming.prepare(List.of(file))).isEqualTo(content.length);
    }

    private Path download(RemoteFile remote) throws IOException {
        return incoming.download(
                remote,
                (_, offset) -> {
                    if (chunksLeft-- == 0) {
                        throw new IOException("broken");
                    }
                    return ByteBuffer.wrap(content, (int) offset, (int) Math.min(CHUNK_BYTES, content.length - offset));
                },
                verified::add);
    }

    @Test
    void resumed_download_repeats_only_the_last_chunk() throws IOException {
        chunksLeft = 3;
        assertThatThrownBy(() -> download(file)).hasMessage("broken");
        try (FileChannel torn = FileChannel.open(directory.resolve(file.id() + ".part"), StandardOpenOption.WRITE)) {
            torn.write(ByteBuffer.allocate(CHUNK_BYTES), 2L * CHUNK_BYTES);
        }

        chunksLeft = 3;
        assertThat(incoming.prepare(List.of(file))).isEqualTo(content.length - 2 * CHUNK_BYTES);
        assertThat(download(file)).hasBinaryContent(content);
    }

    @Test
    void files_shared_with_the_next_snapshot_are_kept_and_others_deleted() throws IOException {
        Path shared = download(file);
        Path outdated = download(new RemoteFile("index", new UUID(0, 2), content.length));

        chunksLeft = 0;
        assertThat(incoming.prepare(List.of(file, new RemoteFile("index", new UUID(0, 3), 5))))
                .isEqualTo(5);
        assertThat(download(file)).isEqualTo(shared).hasBinaryContent(content);
        assertThat(outdated).doesNotExist();
    }

    @Test
    void file_is_verified_once_for_each_download() throws IOException {
        Path path = download(file);
        assertThat(incoming.prepare(List.of(file))).isZero();
        download(file);
        assertThat(verified).containsExactly(path);

        Files.delete(path);
        download(file);
        assertThat(verified).containsExactly(path, path);
    }

    @ParameterizedTest
    @ValueSource(ints = {-1, 1})
    void file_with_an_unexpected_size_is_rejected(int error) {
        assertThatThrownBy(() -> download(new RemoteFile("segment", file.id(), content.length + error)))
                .hasMessageContaining("does not have");
    }

    @Test
    void insufficient_free_space_fails_and_deletes_the_downloads() throws IOException {
        Path downloaded = download(file);
        assertThatThrownBy(() -> incoming.prepare(List.of(file, new RemoteFile("huge", new UUID(0, 2), 1L << 60))))
                .hasMessageContaining("not enough free space");
        assertThat(downloaded).doesNotExist();
    }
}
