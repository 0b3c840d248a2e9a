/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.replication;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.integration.storage.StoreCorruptor;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A member that was down or paused catches up while writes continue. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("faults")
class MemberCatchUpTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    /** Avoids spurious elections on a busy machine. */
    private static final String LONG_ELECTION_TIMEOUT = "--election-timeout=5000";

    private static IntFunction<PutRequest> putsOf(int valueBytes) {
        ByteString value = ByteString.copyFrom(new byte[valueBytes]);
        return number -> ApiClient.putRequest("key/" + number % 100_000, value);
    }

    /** Waits until a member serves a linearizable read. */
    private static void awaitCaughtUp(Cluster cluster, int member) {
        try (ApiClient api = new ApiClient(cluster.server(member).endpoint())) {
            Await.untilSuccess("a read", TIMEOUT, () -> {
                assertThat(cluster.server(member).isAlive())
                        .as(cluster.server(member).output().tail())
                        .isTrue();
                assertThat(api.revision()).isPositive();
            });
        }
    }

    /** The entries in flight to a paused member must fit in the leader's heap, and then in the member's. */
    @Test
    void member_catches_up_on_a_backlog_larger_than_the_heap(@TempDir Path directory) {
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 3, "-Xmx128m", LONG_ELECTION_TIMEOUT)) {
            ApiClient leader = cluster.api(cluster.leader());
            int lagging = (cluster.leader() + 1) % 3;
            IntFunction<PutRequest> puts = putsOf(1 << 20);

            cluster.server(lagging).pause();
            for (int i = 0; i < 250; i++) {
                assertThat(leader.kv().put(puts.apply(i)).hasHeader()).isTrue();
            }
            cluster.server(lagging).resume();
            for (int i = 0; i < 50; i++) {
                assertThat(leader.kv().put(puts.apply(i)).hasHeader()).isTrue();
            }

            awaitCaughtUp(cluster, lagging);
            cluster.awaitConvergence();
            assertThat(IntStream.range(0, 3))
                    .allMatch(member -> cluster.server(member).isAlive());
        }
    }

    /** The part of the leader's snapshot to corrupt. */
    enum Corruption {
        RECORDS,
        VOTERS
    }

    @ParameterizedTest
    @EnumSource
    void member_rejects_a_corrupt_snapshot_and_installs_one_from_the_next_leader(
            Corruption corruption, @TempDir Path directory) throws IOException {
        try (Cluster cluster =
                Cluster.start(ServerKind.NIGHTJAR, directory, 3, "--snapshot-count=10", LONG_ELECTION_TIMEOUT)) {
            int leader = cluster.leader();
            int lagging = (leader + 1) % 3;
            ServerUnderTest sender = cluster.server(leader);
            long voter = cluster.id(leader);
            cluster.server(lagging).kill();
            Await.until("log truncation", TIMEOUT, () -> {
                cluster.api(leader).put("key", "value");
                return sender.output().lines().stream()
                                .filter(line -> line.contains("saved snapshot"))
                                .count()
                        > 3;
            });
            sender.output().await("finished scrubbing the store", TIMEOUT);
            switch (corruption) {
                case RECORDS -> corruptOldestSegment(sender.dataDirectory());
                case VOTERS -> corruptVoterId(sender.dataDirectory(), voter);
            }

            cluster.server(lagging).launch();
            assertThat(cluster.server(lagging).output().await("it is damaged", TIMEOUT))
                    .contains("failed to receive database snapshot");
            if (corruption == Corruption.RECORDS) {
                assertThat(sender.awaitExit(TIMEOUT))
                        .as("the rejection starts a scrub")
                        .isEqualTo(1);
                assertThat(sender.output().lines())
                        .anyMatch(line -> line.contains("found corrupt data") && line.contains(".seg"));
            }
            cluster.server(lagging).kill();
            sender.kill();
            cluster.server(lagging).start();

            awaitCaughtUp(cluster, lagging);
            cluster.awaitConvergence();
        }
    }

    private static void corruptVoterId(Path dataDirectory, long voter) throws IOException {
        for (Path snapshot : RaftFiles.listSnapshots(dataDirectory.resolve("member/snap"))) {
            Path metadata = snapshot.resolve("__raft_snapshot_meta");
            String content = Files.readString(metadata, StandardCharsets.ISO_8859_1);
            String corrupted = content.replace(Long.toHexString(voter), Long.toHexString(voter ^ 1));
            // Overwrite without truncating: the leader rereads this file and would exit if it were empty.
            Files.writeString(metadata, corrupted, StandardCharsets.ISO_8859_1, StandardOpenOption.WRITE);
        }
    }

    /** Corrupts the oldest segment, which Raft snapshots share through hard links. */
    private static void corruptOldestSegment(Path dataDirectory) throws IOException {
        try (FileChannel file =
                FileChannel.open(Collections.min(StoreCorruptor.segments(dataDirectory)), StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.wrap("damage".getBytes(UTF_8)), file.size() / 2);
        }
    }
}
