/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.consensus.jraft.IncomingFiles.Wanted;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class IncomingFilesTest {
    private static final int PIECE = RequestReceiver.MAX_CHUNK_BYTES;

    private final byte[] content = new byte[4 * PIECE + 17];
    private final Wanted file = new Wanted("segment", new UUID(0, 1), content.length);
    private final Path directory;
    private final IncomingFiles incoming;
    private int piecesLeft = Integer.MAX_VALUE;

    IncomingFilesTest(@TempDir Path snapshots) throws IOException {
        new Random(1).nextBytes(content);
        directory = snapshots.resolve("incoming");
        incoming = new IncomingFiles(snapshots, true);
        assertThat(incoming.expect(List.of(file))).isEqualTo(content.length);
    }

    private Path fetch(Wanted wanted) throws IOException {
        return incoming.fetch(wanted, (_, offset) -> {
            if (piecesLeft-- == 0) {
                throw new IOException("broken");
            }
            return ByteBuffer.wrap(content, (int) offset, (int) Math.min(PIECE, content.length - offset));
        });
    }

    @Test
    void of_a_broken_fetch_only_the_last_piece_comes_again_as_it_may_be_torn() throws IOException {
        piecesLeft = 3;
        assertThatThrownBy(() -> fetch(file)).hasMessage("broken");
        try (FileChannel torn = FileChannel.open(directory.resolve(file.id() + ".part"), StandardOpenOption.WRITE)) {
            torn.write(ByteBuffer.allocate(PIECE), 2L * PIECE);
        }

        piecesLeft = 3;
        assertThat(incoming.expect(List.of(file))).isEqualTo(content.length - 2 * PIECE);
        assertThat(fetch(file)).hasBinaryContent(content);
    }

    @Test
    void a_file_that_the_next_snapshot_has_too_stays_and_others_go() throws IOException {
        Path shared = fetch(file);
        Path outdated = fetch(new Wanted("index", new UUID(0, 2), content.length));

        piecesLeft = 0;
        assertThat(incoming.expect(List.of(file, new Wanted("index", new UUID(0, 3), 5))))
                .isEqualTo(5);
        assertThat(fetch(file)).isEqualTo(shared).hasBinaryContent(content);
        assertThat(outdated).doesNotExist();
    }

    @ParameterizedTest
    @ValueSource(ints = {-1, 1})
    void a_file_of_another_size_than_was_said_is_not_taken(int error) {
        assertThatThrownBy(() -> fetch(new Wanted("segment", file.id(), content.length + error)))
                .hasMessageContaining("does not have");
    }

    @Test
    void a_snapshot_that_the_disk_has_no_room_for_takes_none() throws IOException {
        Path arrived = fetch(file);
        assertThatThrownBy(() -> incoming.expect(List.of(file, new Wanted("huge", new UUID(0, 2), 1L << 60))))
                .hasMessageContaining("the disk has room for");
        assertThat(arrived).doesNotExist();
    }
}
