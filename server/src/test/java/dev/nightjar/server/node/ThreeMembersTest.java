/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.ApiError;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.apply.Result;
import dev.nightjar.core.mvcc.RangeQuery;
import dev.nightjar.server.node.proposal.PendingWrite;
import io.netty.channel.EventLoop;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Clients write on all members at once; each key is written once, so that its version tells how often it was. */
@Timeout(300)
@Tag("full")
final class ThreeMembersTest {
    private static final int WRITES = 300;
    private static final int ROUNDS = 4;

    @TempDir
    Path directory;

    private final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
    private final Queue<String> refused = new ConcurrentLinkedQueue<>();
    private final Queue<String> missing = new ConcurrentLinkedQueue<>();
    private final AtomicInteger reads = new AtomicInteger();
    private volatile boolean over;

    private static CompletableFuture<Result> put(ThreeMembers cluster, MemberId member, String key) {
        PutRequest request =
                PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
        CompletableFuture<Result> result = new CompletableFuture<>();
        EventLoop loop = cluster.loop(member);
        Node node = cluster.running(member);
        if (node == null) {
            result.complete(new Result.Failed(ApiError.STOPPED));
        } else {
            loop.execute(
                    () -> node.submit(PendingWrite.of(CommandType.PUT, request.toByteArray(), loop, result::complete)));
        }
        return result;
    }

    /** All members hold the same, each key written once, and everything acknowledged among it. */
    private void requireAgreement(ThreeMembers cluster) {
        List<String> contents = cluster.contents(ThreeMembers.ALL.getFirst());
        for (MemberId member : ThreeMembers.ALL) {
            assertThat(cluster.contents(member)).isEqualTo(contents);
        }
        assertThat(contents).allMatch(key -> key.endsWith(" v1"));
        assertThat(contents.stream().map(key -> key.substring(0, key.indexOf(' '))))
                .containsAll(acknowledged);
    }

    @Test
    void each_member_takes_writes_and_all_apply_them_once_in_one_order() throws Exception {
        try (ThreeMembers cluster = new ThreeMembers(directory)) {
            List<CompletableFuture<Result>> results = new ArrayList<>();
            for (int i = 0; i < WRITES; i++) {
                for (MemberId member : ThreeMembers.ALL) {
                    String key = "m" + member + "-" + i;
                    results.add(put(cluster, member, key));
                    acknowledged.add(key);
                }
            }
            assertThat(results.stream().map(CompletableFuture::join)).allMatch(Result.Put.class::isInstance);
            requireAgreement(cluster);
            assertThat(cluster.contents(new MemberId(1))).hasSize(3 * WRITES);
        }
    }

    @Test
    void a_member_without_the_others_gives_back_disk_space_without_waiting_for_them() throws Exception {
        try (ThreeMembers cluster = new ThreeMembers(directory)) {
            MemberId alone = ThreeMembers.ALL.getFirst();
            assertThat(put(cluster, alone, "before").join()).isInstanceOf(Result.Put.class);
            ThreeMembers.ALL.stream().filter(member -> !member.equals(alone)).forEach(cluster::stop);
            ThreeMembers.await(() -> !cluster.node(alone).leaderKnown());
            CompletableFuture<Result> waiting = put(cluster, alone, "after");
            CompletableFuture<String> defragmented = new CompletableFuture<>();
            cluster.node(alone).defragment(problem -> defragmented.complete(String.valueOf(problem)));
            assertThat(defragmented.join()).isEqualTo("null");
            assertThat(waiting).isNotDone();
        }
    }

    private void write(ThreeMembers cluster, MemberId member, int client, int number) {
        String key = "m" + member + "-" + client + "-" + number;
        var _ = put(cluster, member, key).thenAccept(result -> {
            if (result instanceof Result.Failed(ApiError error)) {
                refused.add(key + ": " + error);
            } else {
                acknowledged.add(key);
                read(cluster, ThreeMembers.ALL.get(number % 3), key);
            }
            if (!over && cluster.running(member) != null) {
                write(cluster, member, client, number + 1);
            }
        });
    }

    /** What was acknowledged anywhere is there for whoever asks now. */
    private void read(ThreeMembers cluster, MemberId member, String key) {
        Node node = cluster.running(member);
        if (node != null) {
            EventLoop loop = cluster.loop(member);
            loop.execute(() -> node.afterReadBarrier(loop, error -> {
                RangeQuery query = RangeQuery.of(key.getBytes(StandardCharsets.UTF_8));
                if (error == null && !node.isClosing()) {
                    reads.incrementAndGet();
                    if (node.store().range(query).count() == 0) {
                        missing.add(key + " on " + member);
                    }
                }
            }));
        }
    }

    private void beginLoad(ThreeMembers cluster, MemberId member) {
        for (int client = 0; client < 4; client++) {
            write(cluster, member, client, acknowledged.size() * 1000);
        }
    }

    private void awaitWrites(String from) {
        long before = acknowledged.stream().filter(key -> key.startsWith(from)).count();
        ThreeMembers.await(
                () -> acknowledged.stream().filter(key -> key.startsWith(from)).count() > before + 20);
    }

    @Test
    void clients_do_not_notice_that_the_leader_is_cut_off() throws Exception {
        try (ThreeMembers cluster = new ThreeMembers(directory)) {
            ThreeMembers.ALL.forEach(member -> beginLoad(cluster, member));
            for (int round = 0; round < ROUNDS; round++) {
                MemberId leader = cluster.awaitLeader(null);
                cluster.network.isolate(leader);
                MemberId next = cluster.awaitLeader(leader);
                awaitWrites("m" + next);
                cluster.network.heal();
                awaitWrites("m" + leader);
            }
            over = true;
            ThreeMembers.await(() -> ThreeMembers.ALL.stream()
                    .allMatch(member -> cluster.node(member).pendingWrites() == 0));
            requireAgreement(cluster);
            assertThat(refused).isEmpty();
            assertThat(missing).isEmpty();
            assertThat(reads.get()).isPositive();
        }
    }

    @Test
    void clients_of_the_others_do_not_notice_that_a_member_stops() throws Exception {
        Random random = new Random();
        try (ThreeMembers cluster = new ThreeMembers(directory)) {
            ThreeMembers.ALL.forEach(member -> beginLoad(cluster, member));
            for (int round = 0; round < ROUNDS; round++) {
                MemberId leader = cluster.awaitLeader(null);
                MemberId stopped = random.nextInt(3) > 0 ? leader : ThreeMembers.ALL.get(random.nextInt(3));
                cluster.stop(stopped);
                awaitWrites("m" + cluster.awaitLeader(stopped));
                cluster.start(stopped);
                beginLoad(cluster, stopped);
                awaitWrites("m" + stopped);
            }
            over = true;
            ThreeMembers.await(() -> ThreeMembers.ALL.stream()
                    .allMatch(member -> cluster.node(member).pendingWrites() == 0));
            requireAgreement(cluster);
            assertThat(refused).allMatch(failure -> failure.endsWith(": " + ApiError.STOPPED));
            assertThat(missing).isEmpty();
        }
    }
}
