/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.integrity;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.mvcc.hash.KvHash;
import dev.nightjar.peer.PeerQueries.Topic;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.replication.Node;
import dev.nightjar.replication.ThreeNodeCluster;
import dev.nightjar.replication.integrity.HashExchange.Comparison;
import dev.nightjar.state.apply.CommandType;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Compares members while they write, delete and compact, because a false alarm would stop a healthy cluster. */
@Timeout(300)
class HashExchangeTest {
    private static final int WRITES = 1_500;
    private static final int COMPARISONS = 20;

    @TempDir
    Path directory;

    private final long seed = Long.getLong("nightjar.seed", 1);
    private final AtomicInteger written = new AtomicInteger();

    /** Uses so few keys that the store is often empty, which is a special case for hashing. */
    private void write(Node node, Random random) {
        ByteString key = ByteString.copyFromUtf8("key" + random.nextInt(3));
        CommandType type = switch (random.nextInt(20)) {
            case 0 -> CommandType.COMPACTION;
            case 1, 2, 3, 4, 5, 6, 7, 8 -> CommandType.PUT;
            default -> CommandType.DELETE_RANGE;
        };
        byte[] body = switch (type) {
            case COMPACTION ->
                CompactionRequest.newBuilder()
                        .setRevision(node.state.store.publishedRevision() - random.nextInt(3))
                        .build()
                        .toByteArray();
            case PUT ->
                PutRequest.newBuilder()
                        .setKey(key)
                        .setValue(ByteString.copyFromUtf8("value" + random.nextInt()))
                        .build()
                        .toByteArray();
            default -> DeleteRangeRequest.newBuilder().setKey(key).build().toByteArray();
        };
        node.replication.writes.submit(type, body, result -> {
            if (written.incrementAndGet() < WRITES) {
                write(node, random);
            }
        });
    }

    private static List<HashExchange> exchanges(ThreeNodeCluster cluster) {
        return ThreeNodeCluster.ALL.stream()
                .map(cluster::node)
                .map(node -> new HashExchange(
                        node.raft.identity().memberId(),
                        node.state.store,
                        node.state.registries.members(),
                        node.replication.queries,
                        node.threads.hashes,
                        node.maintenance::isClosing,
                        node.maintenance.observer))
                .toList();
    }

    /** Asserts that no peer disagrees with the hash; returns how many peers had a comparable one. */
    private int compare(HashExchange exchange, KvHash local, Topic topic) {
        Comparison comparison = exchange.compare(local, topic).join();
        assertThat(comparison.corruptMembers())
                .as("%s of %s, seed %d", comparison, local, seed)
                .isEmpty();
        return comparison.digests().size() - 1;
    }

    @Test
    @Tag("full")
    void hashes_match_under_concurrent_writes_and_compactions() throws Exception {
        try (ThreeNodeCluster cluster = ThreeNodeCluster.withStableLeader(directory)) {
            List<HashExchange> exchanges = exchanges(cluster);
            for (MemberId member : ThreeNodeCluster.ALL) {
                write(cluster.node(member), new Random(seed + member.value()));
            }
            int computed = 0;
            int stored = 0;
            for (int i = 0; written.get() < WRITES || computed < COMPARISONS || stored < COMPARISONS; i++) {
                Node node = cluster.node(ThreeNodeCluster.ALL.get(i % 3));
                HashExchange exchange = exchanges.get(i % 3);
                computed += compare(exchange, exchange.localHash(0).join(), Topic.HASH);
                for (KvHash hash : node.state.store.compaction().hashes()) {
                    stored += compare(exchange, hash, Topic.COMPACTION_HASH);
                }
            }
        }
    }

    @Test
    void member_that_lacks_an_applied_revision_is_detected() throws Exception {
        try (ThreeNodeCluster cluster = ThreeNodeCluster.withStableLeader(directory)) {
            MemberId requester = ThreeNodeCluster.ALL.getFirst();
            List<HashExchange> exchanges = exchanges(cluster);
            HashExchange exchange = exchanges.getFirst();
            KvHash local = exchange.localHash(0).join();
            KvHash ahead = new KvHash(local.hash(), local.compactedRevision(), local.revision() + 1);
            ThreeNodeCluster.await(() -> {
                Comparison comparison = exchange.compare(ahead, Topic.HASH).join();
                return comparison.digests().size() == 3
                        && comparison.corruptMembers().equals(List.of(requester));
            });
        }
    }
}
