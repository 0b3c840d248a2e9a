/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.consensus.jraft.RaftFiles;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Cluster;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A member that was away catches up while writes go on. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class ReturningMemberTest {
    private static final Logger LOG = LoggerFactory.getLogger(ReturningMemberTest.class);
    private static final Duration LIMIT = Duration.ofMinutes(3);

    /** A leader keeps its office on a busy machine. */
    private static final String PATIENT = "--election-timeout=5000";

    private static IntFunction<PutRequest> putsOf(int valueBytes) {
        ByteString value = ByteString.copyFrom(new byte[valueBytes]);
        return number -> ApiClient.putRequest("key/" + number % 100_000, value);
    }

    /** Waits until a member answers a linearizable read. */
    private static void awaitLevel(Cluster cluster, int member) {
        try (ApiClient api = new ApiClient(cluster.server(member).endpoint())) {
            Await.untilTaken("a read", LIMIT, () -> {
                assertThat(cluster.server(member).isAlive())
                        .as(cluster.server(member).output().tail())
                        .isTrue();
                assertThat(api.revision()).isPositive();
            });
        }
    }

    /** What the leader has sent to a member that stands still has to fit into its heap, and then into that member's. */
    @Test
    void it_may_lack_more_of_the_log_than_a_heap_holds(@TempDir Path directory) {
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 3, "-Xmx128m", PATIENT)) {
            ApiClient leader = cluster.api(cluster.leader());
            int away = (cluster.leader() + 1) % 3;
            IntFunction<PutRequest> puts = putsOf(1 << 20);

            cluster.server(away).halt();
            for (int i = 0; i < 250; i++) {
                assertThat(leader.kv().put(puts.apply(i)).hasHeader()).isTrue();
            }
            cluster.server(away).resume();
            for (int i = 0; i < 50; i++) {
                assertThat(leader.kv().put(puts.apply(i)).hasHeader()).isTrue();
            }

            awaitLevel(cluster, away);
            cluster.awaitAgreement();
            assertThat(IntStream.range(0, 3))
                    .allMatch(member -> cluster.server(member).isAlive());
        }
    }

    /** What a bad disk changes. */
    enum Damage {
        RECORDS,
        VOTERS
    }

    @ParameterizedTest
    @EnumSource
    void it_refuses_a_damaged_snapshot_and_takes_that_of_the_next_leader(Damage damage, @TempDir Path directory)
            throws IOException {
        try (Cluster cluster = Cluster.start(ServerKind.NIGHTJAR, directory, 3, "--snapshot-count=10", PATIENT)) {
            int leader = cluster.leader();
            int away = (leader + 1) % 3;
            ServerUnderTest sender = cluster.server(leader);
            long voter = cluster.id(leader);
            cluster.server(away).kill();
            Await.until("a log that is cut", LIMIT, () -> {
                cluster.api(leader).put("key", "value");
                return sender.output().lines().stream()
                                .filter(line -> line.contains("saved snapshot"))
                                .count()
                        > 3;
            });
            sender.output().await("finished scrubbing the store", LIMIT);
            switch (damage) {
                case RECORDS -> damageOldestSegment(sender.dataDirectory());
                case VOTERS -> damageVoter(sender.dataDirectory(), voter);
            }

            cluster.server(away).launch();
            assertThat(cluster.server(away).output().await("it is damaged", LIMIT))
                    .contains("failed to receive database snapshot");
            if (damage == Damage.RECORDS) {
                assertThat(sender.awaitExit(LIMIT))
                        .as("the rejection starts a scrub")
                        .isEqualTo(1);
                assertThat(sender.output().lines())
                        .anyMatch(line -> line.contains("found corrupt data") && line.contains(".seg"));
            }
            cluster.server(away).kill();
            sender.kill();
            cluster.server(away).start();

            awaitLevel(cluster, away);
            cluster.awaitAgreement();
        }
    }

    private static void damageVoter(Path dataDirectory, long voter) throws IOException {
        for (Path snapshot : RaftFiles.listSnapshots(dataDirectory.resolve("snap"))) {
            Path list = snapshot.resolve("__raft_snapshot_meta");
            String content = Files.readString(list, StandardCharsets.ISO_8859_1);
            String damaged = content.replace(Long.toHexString(voter), Long.toHexString(voter ^ 1));
            // In place: the leader reads it all the time, and would end for an empty one.
            Files.writeString(list, damaged, StandardCharsets.ISO_8859_1, StandardOpenOption.WRITE);
        }
    }

    /** Snapshots have links to it. */
    private static void damageOldestSegment(Path dataDirectory) throws IOException {
        try (FileChannel file =
                FileChannel.open(Collections.min(StoreDamage.segments(dataDirectory)), StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.wrap("damage".getBytes(UTF_8)), file.size() / 2);
        }
    }

    /** {@code -Dnightjar.clients} says how many write meanwhile. Times are told, not judged: they are the machine's. */
    @Tag("figures")
    @ParameterizedTest
    @EnumSource(names = {"NIGHTJAR", "ETCD"})
    void after_half_a_million_writes_it_costs_no_client_an_error(ServerKind kind, @TempDir Path directory) {
        try (Cluster cluster = Cluster.start(kind, directory, 3)) {
            ApiClient leader = cluster.api(cluster.leader());
            int away = (cluster.leader() + 1) % 3;
            assertThat(leader.hurry(300_000, putsOf(256)))
                    .as("until the code is compiled")
                    .isPositive();
            Latencies calm = putsDuring(
                    leader,
                    () -> new CompletableFuture<>()
                            .completeOnTimeout(true, 15, TimeUnit.SECONDS)
                            .join());

            cluster.server(away).kill();
            assertThat(leader.hurry(500_000, putsOf(256))).isGreaterThan(800_000);
            long begunNanos = System.nanoTime();
            Latencies meanwhile = putsDuring(leader, () -> {
                cluster.server(away).start();
                awaitLevel(cluster, away);
            });

            LOG.info(
                    "{}: level after {}; puts undisturbed {}, meanwhile {}",
                    kind,
                    Duration.ofNanos(System.nanoTime() - begunNanos),
                    calm,
                    meanwhile);
            cluster.awaitAgreement();
        }
    }

    private static Latencies putsDuring(ApiClient api, Runnable event) {
        try (Writers writers = new Writers(api, Integer.getInteger("nightjar.clients", 100), putsOf(256))) {
            event.run();
            return writers.finish();
        }
    }
}
