/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.option.RaftOptions;
import com.alipay.sofa.jraft.storage.snapshot.local.LocalSnapshotMetaTable;
import dev.nightjar.consensus.Transport;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class OfferedSnapshotTest {
    private static final int LARGE = RequestReceiver.MAX_CHUNK_BYTES + 1;

    @TempDir
    Path directory;

    private Path file(String name, int bytes) throws IOException {
        return Files.write(directory.resolve(name), new byte[bytes]);
    }

    private static UUID idOf(String address, String name, Path file) throws IOException {
        LocalSnapshotMetaTable table = new LocalSnapshotMetaTable(new RaftOptions());
        table.addFile(name, SnapshotFiles.describe(file, SnapshotMeta.getDefaultInstance()));
        return new OfferedSnapshot(Transport.none(), address)
                .files(table)
                .getFirst()
                .id();
    }

    @Test
    void a_file_is_known_again_only_if_the_same_leader_offers_a_link_to_it() throws IOException {
        Path file = file("first", LARGE);
        assertThat(idOf("remote://m1:1/7", "a", file))
                .isEqualTo(idOf("remote://m1:1/8", "a", Files.createLink(directory.resolve("link"), file)))
                .isNotEqualTo(idOf("remote://m1:1/8", "a", file("second", LARGE)))
                .isNotEqualTo(idOf("remote://m2:1/7", "a", file));
    }

    @Test
    void a_small_file_comes_anew_with_each_offer() throws IOException {
        Path file = file("small", 10);
        assertThat(idOf("remote://m1:1/7", "a", file)).isNotEqualTo(idOf("remote://m1:1/8", "a", file));
    }

    @ParameterizedTest
    @ValueSource(strings = {"../vote", "a/../../vote", "/vote"})
    void no_name_leads_out_of_the_snapshot(String name) {
        assertThatThrownBy(() -> idOf("remote://m1:1/7", name, file("any", 1)))
                .hasMessageContaining("not a file of a snapshot");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "remote://host:1/7", "remote://m1:1/9999999999999999999"})
    void an_address_that_the_engine_would_not_make_is_refused(String address) {
        assertThatThrownBy(() -> new OfferedSnapshot(Transport.none(), address))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
