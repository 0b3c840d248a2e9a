/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.storage.engine.SegmentLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class EpochRegistryTest {
    @TempDir
    Path directory;

    @Test
    void a_fork_shares_only_the_positions_up_to_it_even_if_terms_repeat() throws IOException {
        try (Member original = new Member("a");
                Member fork = new Member("b")) {
            Position shared = original.write(2, 10);
            Position sameTerm = original.write(2, 11);
            Position nextTerm = original.write(3, 20);
            fork.write(2, 10);
            fork.write(3, 30);
            fork.write(3, 31);

            assertThat(List.of(shared, sameTerm, nextTerm))
                    .allMatch(original::contains)
                    .filteredOn(fork::contains)
                    .containsExactly(shared);
        }
    }

    @Test
    void a_proposal_that_is_committed_in_two_terms_starts_different_epochs() throws IOException {
        try (Member original = new Member("a");
                Member fork = new Member("b")) {
            assertThat(fork.write(2, 10)).isNotEqualTo(original.write(3, 10));
        }
    }

    @Test
    void a_term_has_no_valid_position_before_its_first_nonce() throws IOException {
        try (Member member = new Member("a")) {
            Position before = member.write(2, 10);
            Position unknown = member.write(3, 0);
            Position after = member.write(3, 11);

            assertThat(List.of(before, unknown, after))
                    .filteredOn(member::contains)
                    .containsExactly(before, after);
        }
    }

    @Test
    void epochs_survive_a_restart() throws IOException {
        Position position;
        try (Member member = new Member("a")) {
            position = member.write(2, 10);
        }
        for (int restarts = 0; restarts < 2; restarts++) {
            try (Member member = new Member("a")) {
                member.write(4, 20 + restarts);
                assertThat(member.contains(position)).isTrue();
            }
        }
    }

    @Test
    void revisions_before_the_first_epoch_have_positions_that_another_restore_lacks() throws IOException {
        try (Member restored = new Member("a");
                Member other = new Member("b")) {
            for (Member member : List.of(restored, other)) {
                member.writeWithoutEpoch(1);
                member.writeWithoutEpoch(1);
            }
            restored.write(2, 10);
            other.write(2, 20);
            Position old = new Position(restored.epochs.timeline().epochAt(2), 2);

            assertThat(restored.contains(old)).isTrue();
            assertThat(other.contains(old)).isFalse();
        }
    }

    @Test
    void only_the_newest_epochs_are_kept() throws IOException {
        try (Member member = new Member("a")) {
            List<Position> positions = LongStream.rangeClosed(0, EpochRegistry.MAX_EPOCHS)
                    .mapToObj(i -> member.write(2 + i, 10 + i))
                    .toList();

            assertThat(positions).filteredOn(member::contains).isEqualTo(positions.subList(1, positions.size()));
            assertThat(member.store.rows(RowTypes.EPOCH)).hasSize(EpochRegistry.MAX_EPOCHS);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void only_a_snapshot_of_another_history_abandons_the_timeline(boolean forked) throws IOException {
        try (Member leader = new Member("a");
                Member follower = new Member("b")) {
            Position old = follower.write(2, 10);
            leader.write(2, forked ? 20 : 10);
            Position newest = leader.write(3, 30);
            Path snapshot = Files.createDirectory(directory.resolve("snapshot"));
            leader.store.rollSegment();
            leader.store.checkpoint(snapshot);
            Timeline before = follower.epochs.timeline();

            follower.store.install(snapshot);
            follower.epochs.reload(follower.store::publish);

            assertThat(before.isAbandoned()).isEqualTo(forked);
            assertThat(follower.contains(old)).isEqualTo(!forked);
            assertThat(follower.contains(newest)).isTrue();
        }
    }

    private record Position(long epoch, long revision) {}

    private final class Member implements AutoCloseable {
        final MvccStore store;
        final EpochRegistry epochs;

        Member(String name) throws IOException {
            store = MvccStore.open(SegmentLog.open(new SegmentLog.Options(
                    FileSystem.real(), directory.resolve(name), SegmentLog.SEGMENT_BYTES, 1, Runnable::run)));
            epochs = new EpochRegistry(store);
        }

        Position write(long term, long nonce) {
            epochs.beginEntry(store.appliedIndex() + 1, term, nonce);
            writeWithoutEpoch(term);
            return new Position(epochs.timeline().epochAt(store.publishedRevision()), store.publishedRevision());
        }

        void writeWithoutEpoch(long term) {
            WriteTxn txn = store.begin();
            txn.put(new byte[1], ByteBuffer.allocate(1), 0);
            txn.end();
            var _ = store.commit(store.appliedIndex() + 1, term);
            store.publish();
        }

        boolean contains(Position position) {
            return epochs.timeline().contains(position.epoch(), position.revision());
        }

        @Override
        public void close() throws IOException {
            store.close();
        }
    }
}
