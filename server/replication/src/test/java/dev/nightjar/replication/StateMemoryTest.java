/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.nightjar.bootstrap.datadir.UnusableFilesException;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.index.KeyIndex;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.replication.admission.StateGrowth;
import dev.nightjar.replication.admission.StateLimit;
import dev.nightjar.replication.proposal.PendingWrite;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.apply.CommandType;
import dev.nightjar.state.apply.Result;
import dev.nightjar.wire.memory.Resource;
import dev.nightjar.wire.memory.ResourcePool;
import dev.nightjar.wire.memory.Use;
import io.netty.channel.EventLoop;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A cluster whose key index grows towards the memory limit of one follower. */
@Tag("full")
class StateMemoryTest {
    private final ThreeNodeCluster cluster;
    private final MemberId leader;
    private final MemberId small;

    StateMemoryTest(@TempDir Path directory) throws UnusableFilesException {
        cluster = new ThreeNodeCluster(directory);
        leader = cluster.awaitLeader(null);
        small = new MemberId(leader.value() % 3 + 1);
        while (cluster.node(leader).state.store.indexBytes() < 4 << 20) {
            long revision = cluster.node(leader).state.store.publishedRevision();
            assertThat(put(leader, revision + "k".repeat(500), 500).join().errorOrNull())
                    .isNull();
        }
        ThreeNodeCluster.ALL.forEach(cluster::contents);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    @Test
    void every_member_warns_before_writes_are_rejected_and_counted() {
        setUsedPercent(79);
        assertThat(limits()).allMatch(limit -> limit.warnings().isEmpty());

        setUsedPercent(81);
        assertThat(limits()).allSatisfy(limit -> {
            assertThat(limit.warnings()).singleElement().asString().contains("81%", "member " + small, "compact");
            assertThat(limit.errors()).isEmpty();
        });
        assertThat(put(leader, "old", 1).join().errorOrNull()).isNull();

        setUsedPercent(95);
        assertThat(limits()).allMatch(limit -> limit.errors().size() == 1 && !limit.isIndexFull());
        assertThat(put(leader, "new", 1).join().errorOrNull()).isEqualTo(ApiError.NO_MEMORY_FOR_KEYS);
        assertThat(put(leader, "old", 1).join().errorOrNull()).isNull();
        assertThat(cluster.node(leader).pool.rejections(Use.STATE)).isOne();
    }

    /** The keys ascend in the middle of the index, which leaves its pages half empty. */
    @Test
    void new_keys_in_flight_leave_the_reserve_to_existing_keys() {
        assertThat(put(leader, "old", 1).join().errorOrNull()).isNull();
        setUsedPercent(40);
        StateLimit limit = cluster.node(leader).raft.stateLimit();
        List<TxnRequest> admitted = IntStream.iterate(0, first -> first + 1000)
                .mapToObj(first -> txn(1000, i -> "0/%08d".formatted(first + i)))
                .takeWhile(txn -> limit.admit(unsubmittedWrite(), StateGrowth.of(txn)) == null)
                .toList();
        long tenth = limit.usage(Resource.OFF_HEAP).limitBytes() / 10;
        TxnRequest overwrites = txn((int) (tenth / KeyIndex.REVISION_BYTES), _ -> "0/old");
        assertThat(limit.admit(unsubmittedWrite(), StateGrowth.of(overwrites)))
                .as("more than the reserve")
                .isNotNull();
        for (TxnRequest txn : admitted) {
            assertThat(submit(leader, CommandType.TXN, txn, StateGrowth.NONE)
                            .join()
                            .errorOrNull())
                    .isNull();
        }

        assertThat(limit.usage(Resource.OFF_HEAP).bytes()).isGreaterThan(7 * tenth);
        assertThat(limit.errors()).isEmpty();
        assertThat(put(leader, "old", 1).join().errorOrNull()).isNull();
    }

    @Test
    void large_write_of_existing_keys_is_not_taken_for_new_keys() {
        String suffix = "k".repeat(900);
        assertThat(put(leader, suffix, 1500).join().errorOrNull()).isNull();
        setUsedPercent(74);

        assertThat(put(leader, suffix, 1500).join().errorOrNull()).isNull();
        assertThat(put(leader, "n".repeat(900), 1500).join().errorOrNull()).isEqualTo(ApiError.NO_MEMORY_FOR_KEYS);
    }

    @Test
    void running_compaction_makes_a_shortage_reclaimable_and_lowers_the_charge() {
        ByteString all = ByteString.copyFrom(new byte[1]);
        var delete =
                DeleteRangeRequest.newBuilder().setKey(all).setRangeEnd(all).build();
        var _ = submit(leader, CommandType.DELETE_RANGE, delete, StateGrowth.NONE)
                .join();
        var _ = put(leader, "old", 1).join();
        setUsedPercent(101);
        assertThat(put(small, "old", 1).join().errorOrNull()).isEqualTo(ApiError.NO_MEMORY_FOR_KEYS);
        Node node = cluster.node(small);
        assertThat(node.raft.stateLimit().isIndexFull()).isTrue();
        CompletableFuture<Boolean> resumed = new CompletableFuture<>();
        node.threads.maintenance.execute(resumed::join);
        try {
            var compact = CompactionRequest.newBuilder()
                    .setRevision(cluster.node(leader).state.store.publishedRevision())
                    .build();
            var _ = submit(leader, CommandType.COMPACTION, compact, StateGrowth.NONE)
                    .join();

            var _ = cluster.contents(small);
            StateGrowth newKey = StateGrowth.of(ByteString.copyFromUtf8("new"), 0);
            assertThat(node.replication.stateLimit.admit(unsubmittedWrite(), newKey))
                    .returns(true, StateLimit.Shortage::reclaimable);
        } finally {
            resumed.complete(true);
        }
        ThreeNodeCluster.await(() -> node.pool.used(Resource.OFF_HEAP, Use.STATE) < 2 << 20);
        assertThat(put(small, "new", 1).join().errorOrNull()).isNull();
    }

    private List<StateLimit> limits() {
        return ThreeNodeCluster.ALL.stream()
                .map(member -> cluster.node(member).raft.stateLimit())
                .toList();
    }

    /** Resizes the small member's pool, and waits until all members apply its limit. */
    private void setUsedPercent(int percent) {
        ResourcePool pool = cluster.node(small).pool;
        double share = (double) pool.stateLimit(Resource.OFF_HEAP) / pool.limit(Resource.OFF_HEAP);
        pool.setLimit(
                Resource.OFF_HEAP, (long) (cluster.node(leader).state.store.indexBytes() * 100.0 / percent / share));
        ThreeNodeCluster.await(() -> limits().stream()
                .allMatch(limit -> limit.usage(Resource.OFF_HEAP).limitBytes() == pool.stateLimit(Resource.OFF_HEAP)));
        Node node = cluster.node(small);
        CompletableFuture.runAsync(node.raft.stateLimit()::tick, node.threads.ticker)
                .join();
    }

    private CompletableFuture<Result> put(MemberId member, String suffix, int keys) {
        TxnRequest txn = txn(keys, i -> i + "/" + suffix);
        return submit(member, CommandType.TXN, txn, StateGrowth.of(txn));
    }

    private static TxnRequest txn(int puts, IntFunction<String> key) {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < puts; i++) {
            txn.addSuccessBuilder().getRequestPutBuilder().setKey(ByteString.copyFromUtf8(key.apply(i)));
        }
        return txn.build();
    }

    /** Once admitted, it counts as in flight for the rest of the test. */
    private static PendingWrite unsubmittedWrite() {
        return PendingWrite.of(CommandType.TXN, new byte[0], Runnable::run, _ -> {});
    }

    private CompletableFuture<Result> submit(
            MemberId member, CommandType type, MessageLite request, StateGrowth growth) {
        CompletableFuture<Result> result = new CompletableFuture<>();
        EventLoop loop = cluster.loop(member);
        PendingWrite write = PendingWrite.of(type, request.toByteArray(), loop, result::complete);
        NodeReplication replication = cluster.node(member).replication;
        loop.execute(() -> {
            StateLimit.Shortage shortage = replication.stateLimit.admit(write, growth);
            if (shortage == null) {
                replication.writes.submit(write);
            } else {
                write.fail(replication.stateLimit.reject(shortage));
            }
        });
        return result;
    }
}
