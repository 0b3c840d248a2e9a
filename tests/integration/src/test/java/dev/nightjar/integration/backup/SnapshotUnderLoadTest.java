/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.SnapshotResponse;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Snapshots taken during concurrent writes, lease revocations and compactions. */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("backup")
class SnapshotUnderLoadTest {
    private static final int PAIRS = 3000;
    private static final int SNAPSHOTS = 3;

    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR);

    private static PutRequest.Builder put(String key, int number, long lease) {
        return PutRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(key + number % PAIRS))
                .setValue(ByteString.copyFromUtf8(number + "x".repeat(500)))
                .setLease(lease);
    }

    /** Writes pairs of keys. Both keys of a pair share a transaction and a lease, so they change atomically. */
    private void write(int number) {
        ApiClient api = fresh.api();
        long lease = api.grant(600);
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = number; i < number + 50; i++) {
            txn.addSuccess(RequestOp.newBuilder().setRequestPut(put("a/", i, lease)))
                    .addSuccess(RequestOp.newBuilder().setRequestPut(put("b/", i, lease)));
        }
        long revision = api.kv().txn(txn.build()).getHeader().getRevision();
        if (number % 4 == 0) {
            var _ = api.lease()
                    .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
        } else if (number % 31 == 0) {
            api.compact(revision);
        }
    }

    @Test
    void snapshot_is_consistent_at_a_single_revision() {
        AtomicBoolean stopped = new AtomicBoolean();
        CompletableFuture<Integer> writer = CompletableFuture.supplyAsync(() -> {
            int number = 1;
            for (; !stopped.get(); number += 37) {
                write(number);
            }
            return number;
        });
        Path directory = fresh.server().dataDirectory().resolveSibling("restored");
        for (int i = 0; i < SNAPSHOTS; i++) {
            long target = fresh.api().revision() + 100; // spans at least one compaction
            Await.until(
                    "more writes",
                    Duration.ofMinutes(2),
                    () -> writer.isDone() || fresh.api().revision() >= target);
            assertThat(writer).isNotDone();
            var _ = Snapshots.save(fresh.api(), directory.resolveSibling("snapshot" + i));
        }
        stopped.set(true);
        assertThat(writer.join()).isPositive();

        for (int i = 0; i < SNAPSHOTS; i++) {
            Path file = directory.resolveSibling("snapshot" + i);
            try (ServerUnderTest restored = ServerKind.NIGHTJAR.newServer(directory.resolve("" + i), List.of())) {
                var _ = Snapshots.runNightjar(
                        "restore", file.toString(), "--bump-revision=0", "--data-dir=" + restored.dataDirectory());
                restored.start();
                try (ApiClient api = new ApiClient(restored.endpoint())) {
                    assertConsistent(api);
                }
            }
        }
    }

    private static Iterator<SnapshotResponse> startSnapshot(ApiClient api) {
        Iterator<SnapshotResponse> chunks = api.maintenance().snapshot(SnapshotRequest.getDefaultInstance());
        assertThat(chunks.next().getRemainingBytes()).isPositive();
        return chunks;
    }

    @Test
    void fifth_concurrent_snapshot_waits_until_one_completes() {
        ByteString value = ByteString.copyFrom(new byte[10_000]);
        var _ = fresh.api().fill(1000, i -> ApiClient.putRequest("key" + i, value));
        Path file = fresh.server().dataDirectory().resolveSibling("fifth");
        try (ApiClient slow = new ApiClient(fresh.server().endpoint());
                ApiClient otherClient = new ApiClient(fresh.server().endpoint())) {
            for (int i = 0; i < 3; i++) {
                var _ = startSnapshot(slow);
            }
            Iterator<SnapshotResponse> fourth = startSnapshot(otherClient);
            var fifth = CompletableFuture.supplyAsync(() -> Snapshots.save(fresh.api(), file));
            Await.until(
                    "the fifth call arrives",
                    Duration.ofMinutes(1),
                    () -> ServerHttp.metricSum(
                                    fresh.server().endpoint(), "grpc_server_msg_received_total", "\"Snapshot\"")
                            == 5);
            assertThat(fifth).isNotDone();

            fourth.forEachRemaining(
                    chunk -> assertThat(chunk.getBlob().isEmpty()).isFalse());

            assertThat(fifth.join()).isNotEmptyFile();
        }
    }

    private static List<KeyValue> getPrefix(ApiClient api, String prefix) {
        ByteString from = ByteString.copyFromUtf8(prefix);
        return api.kv()
                .range(RangeRequest.newBuilder()
                        .setKey(from)
                        .setRangeEnd(ApiClient.prefixEnd(from))
                        .build())
                .getKvsList();
    }

    private static void assertConsistent(ApiClient api) {
        List<KeyValue> aKeys = getPrefix(api, "a/");
        List<KeyValue> bKeys = getPrefix(api, "b/");
        assertThat(aKeys).isNotEmpty().hasSameSizeAs(bKeys);
        for (int i = 0; i < aKeys.size(); i++) {
            KeyValue a = aKeys.get(i);
            KeyValue b = bKeys.get(i);
            assertThat(a.getKey().substring(1)).isEqualTo(b.getKey().substring(1));
            assertThat(a.getValue()).isEqualTo(b.getValue());
            assertThat(a.getModRevision()).isEqualTo(b.getModRevision());
            assertThat(a.getLease()).isEqualTo(b.getLease());
        }
        // Revoke all leases: a key whose lease is missing from the snapshot would never expire.
        aKeys.stream()
                .mapToLong(KeyValue::getLease)
                .distinct()
                .forEach(lease -> assertThat(api.lease()
                                .leaseRevoke(LeaseRevokeRequest.newBuilder()
                                        .setID(lease)
                                        .build())
                                .getHeader()
                                .getRevision())
                        .isPositive());
        assertThat(getPrefix(api, "a/")).isEmpty();
    }
}
