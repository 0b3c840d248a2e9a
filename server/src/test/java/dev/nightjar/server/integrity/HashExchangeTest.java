/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.integrity;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.CompactionRequest;
import dev.nightjar.api.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.apply.CommandType;
import dev.nightjar.core.mvcc.KvHash;
import dev.nightjar.server.integrity.HashExchange.Comparison;
import dev.nightjar.server.node.Node;
import dev.nightjar.server.node.ThreeMembers;
import dev.nightjar.server.peer.PeerQueries.Topic;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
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

    private final long seed = Long.getLong("nightjar.seed", System.nanoTime());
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
                        .setRevision(node.store().publishedRevision() - random.nextInt(3))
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
        node.submit(type, body, result -> {
            if (written.incrementAndGet() < WRITES) {
                write(node, random);
            }
        });
    }

    private static List<HashExchange> exchanges(ThreeMembers cluster) {
        return ThreeMembers.ALL.stream()
                .map(member -> new HashExchange(cluster.node(member)))
                .toList();
    }

    /** Asserts that no peer disagrees with the hash; returns how many peers had a comparable one. */
    private int compare(HashExchange exchange, KvHash own, Topic topic) {
        Comparison found = exchange.compare(own, topic).join();
        assertThat(found.wrong()).as("%s of %s, seed %d", found, own, seed).isEmpty();
        return found.digests().size() - 1;
    }

    @Test
    void hashes_match_under_concurrent_writes_and_compactions() throws Exception {
        try (ThreeMembers cluster = new ThreeMembers(directory)) {
            List<HashExchange> exchanges = exchanges(cluster);
            for (MemberId member : ThreeMembers.ALL) {
                write(cluster.node(member), new Random(seed + member.value()));
            }
            int computed = 0;
            int kept = 0;
            for (int i = 0; written.get() < WRITES || computed < COMPARISONS || kept < COMPARISONS; i++) {
                Node node = cluster.node(ThreeMembers.ALL.get(i % 3));
                HashExchange exchange = exchanges.get(i % 3);
                computed += compare(exchange, exchange.own(0).join(), Topic.HASH);
                for (KvHash hash : node.store().compaction().hashes()) {
                    kept += compare(exchange, hash, Topic.COMPACTION_HASH);
                }
            }
        }
    }

    @Test
    void member_that_lacks_an_applied_revision_is_detected() throws Exception {
        try (ThreeMembers cluster = new ThreeMembers(directory)) {
            MemberId asking = ThreeMembers.ALL.getFirst();
            List<HashExchange> exchanges = exchanges(cluster);
            HashExchange exchange = exchanges.getFirst();
            KvHash own = exchange.own(0).join();
            KvHash ahead = new KvHash(own.hash(), own.compactedRevision(), own.revision() + 1);
            ThreeMembers.await(() -> {
                Comparison found = exchange.compare(ahead, Topic.HASH).join();
                return found.digests().size() == 3 && found.wrong().equals(List.of(asking));
            });
        }
    }
}
