/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.mvcc.rows.RowTypes;
import dev.nightjar.mvcc.stamp.RevisionBump;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests what the first entry of this release does to a store, and that the store keeps it. */
final class HistoryStartTest {
    private static final long NOW = Instant.parse("2027-01-01T00:00:00Z").toEpochMilli();
    private static final int OLD_FORMAT = 3;
    private static final int FORMAT = 4;

    @TempDir
    Path directory;

    private TestStateMachine open(String name) throws IOException {
        return new TestStateMachine(FileSystem.real(), directory.resolve(name));
    }

    private static void put(TestStateMachine machine, int format, long millis) {
        var request = PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("key" + machine.index()));
        machine.applyTimed(format, millis, CommandType.PUT, request.build().toByteArray());
    }

    @Test
    void entries_of_the_previous_release_do_not_start_the_digest() throws IOException {
        try (TestStateMachine machine = open("member")) {
            put(machine, OLD_FORMAT, NOW);
            assertThat(machine.store.currentDigest()).isEqualTo(HistoryDigest.NONE);

            put(machine, FORMAT, NOW);
            assertThat(machine.store.currentDigest()).isNotEqualTo(HistoryDigest.NONE);
        }
    }

    @Test
    void digest_does_not_depend_on_batches_restarts_or_snapshots() throws IOException {
        try (TestStateMachine batched = open("batched");
                TestStateMachine installed = open("installed")) {
            for (int run = 0; run < 3; run++) {
                try (TestStateMachine restarted = open("restarted")) {
                    for (int i = 0; i < 50; i++) {
                        put(batched, FORMAT, NOW);
                        put(restarted, FORMAT, NOW);
                        restarted.commit();
                    }
                    installed.install(restarted.save(directory.resolve("snapshot" + run)));
                }
                batched.commit();

                assertThat(installed.store.published()).isEqualTo(batched.store.published());
            }
        }
    }

    @Test
    void deferred_bump_takes_the_first_proposal_of_any_member() throws IOException {
        RevisionBump bump = new RevisionBump(1, NOW);
        try (TestStateMachine machine = open("member")) {
            InitialState.deferBump(machine.store, bump);
            machine.commit();
            assertThat(InitialState.pendingBump(machine.store)).isEqualTo(bump);

            for (long revision : new long[] {5000, 6000}) {
                bump(machine, revision);
                put(machine, FORMAT, NOW);
            }
            machine.commit();

            assertThat(InitialState.pendingBump(machine.store)).isNull();
            assertThat(machine.store.compactedRevision()).isEqualTo(5000);
            assertThat(machine.store.publishedRevision()).isEqualTo(5002);
        }
    }

    private static void bump(TestStateMachine machine, long revision) {
        machine.applyTimed(FORMAT, NOW, CommandType.REVISION_BUMP, InitialState.encodeBump(revision));
    }

    @Test
    void bump_of_release_0_5_0_replays_to_the_same_digest() throws IOException {
        try (TestStateMachine machine = open("member")) {
            put(machine, FORMAT, NOW);
            InitialState.deferBump(machine.store, new RevisionBump(2, NOW));
            int digest = machine.store.currentDigest();

            byte[] body = ByteBuffer.allocate(Long.BYTES).putLong(5000).array();
            machine.applyTimed(FORMAT, NOW, CommandType.REVISION_BUMP, body);
            machine.commit();

            assertThat(machine.store.publishedRevision()).isEqualTo(5000);
            assertThat(machine.store.currentDigest()).isEqualTo(digest);
        }
    }

    @Test
    void bump_that_release_0_5_0_has_deferred_is_read_and_can_be_canceled() throws IOException {
        try (TestStateMachine machine = open("member")) {
            put(machine, FORMAT, NOW);
            ByteBuffer row = ByteBuffer.allocate(4 * Long.BYTES)
                    .putLong(7)
                    .putLong(NOW)
                    .putLong(600)
                    .putLong(60);
            machine.store.putRow(RowTypes.PENDING_BUMP, new byte[0], row.array());
            assertThat(InitialState.pendingBump(machine.store)).isEqualTo(new RevisionBump(7, NOW));

            bump(machine, 0);
            bump(machine, 5000);
            machine.commit();

            assertThat(InitialState.pendingBump(machine.store)).isNull();
            assertThat(machine.store.compactedRevision()).isNegative();
            assertThat(machine.store.publishedRevision()).isEqualTo(2);
        }
    }

    @Test
    void store_without_changes_takes_its_first_revision_once() throws IOException {
        try (TestStateMachine machine = open("member")) {
            bump(machine, 5000);
            bump(machine, 6000);
            machine.commit();

            assertThat(machine.store.publishedRevision()).isEqualTo(5000);
        }
    }

    @Test
    void members_must_agree_on_whether_a_bump_is_deferred_but_not_on_its_time() throws IOException {
        try (TestStateMachine early = open("early");
                TestStateMachine late = open("late");
                TestStateMachine kept = open("kept")) {
            InitialState.deferBump(early.store, new RevisionBump(1, NOW));
            InitialState.deferBump(late.store, new RevisionBump(2, NOW + 1));
            for (TestStateMachine machine : List.of(early, late, kept)) {
                machine.commit();
                InitialState.recordDigest(machine.store);
            }

            assertThat(InitialState.digest(early.store))
                    .isEqualTo(InitialState.digest(late.store))
                    .isNotEqualTo(InitialState.digest(kept.store));
        }
    }

    @ParameterizedTest
    @CsvSource({"1798761600000, 3153600000000", "1, 2000000000"})
    void store_that_release_0_4_0_has_restored_replays_to_the_same_revision(long millis, long raised)
            throws IOException {
        try (TestStateMachine machine = open("member")) {
            machine.store.putRow(RowTypes.PENDING_RAISE, new byte[0], new byte[2 * Long.BYTES]);
            machine.commit();
            put(machine, FORMAT, millis);
            put(machine, FORMAT, NOW + 1000);
            machine.commit();

            assertThat(machine.store.compactedRevision()).isEqualTo(raised);
            assertThat(machine.store.publishedRevision()).isEqualTo(raised + 2);
        }
    }
}
