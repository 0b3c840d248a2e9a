/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.integration.support.check.KeyRange;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Sends one write at a time to a cluster, and applies it to a {@link StoreModel}. Every write is idempotent and retried
 * until it is acknowledged, so the model is exact across failovers. Not thread-safe.
 */
final class ModelWriter {
    /** The keys of {@link #putBulk}. */
    static final KeyRange BULK = RandomKeys.prefix(ByteString.copyFromUtf8("bb"));

    /** The size of {@link #putBulk}: more than a response holds, and less than the request limit. */
    static final int BULK_BYTES = 1_200_000;

    /** The value of {@code --max-txn-ops} that {@link #putBulk} needs. */
    static final int MAX_TXN_OPS = 2000;

    static final KeyRange ALL_KEYS = new KeyRange(ApiClient.ZERO, ApiClient.ZERO);
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final long LEASE_TTL_SECONDS = 3600;

    private final Supplier<ApiClient> members;
    private final RandomGenerator random;
    private final RandomKeys keys;
    private final StoreModel model;
    private long lease;

    /**
     * Empties and compacts the store.
     *
     * @param members supplies a healthy member for each attempt
     */
    ModelWriter(Supplier<ApiClient> members, RandomGenerator random) {
        this.members = members;
        this.random = random;
        this.keys = new RandomKeys(random);
        retry(api -> api.put("start", ""));
        retry(api -> api.kv().deleteRange(deleteRequest(ALL_KEYS)));
        this.model = new StoreModel(retry(ApiClient::revision));
        compact(model.revision());
        this.lease = retry(api -> api.grant(LEASE_TTL_SECONDS));
    }

    StoreModel model() {
        return model;
    }

    /** Writes a transaction of random puts and range deletes. */
    void writeSmall() {
        List<KeyRange> deletes = Stream.generate(keys::range)
                .limit(Math.max(0, random.nextInt(8) - 5))
                .toList();
        List<PutRequest> puts = Stream.generate(keys::key)
                .limit(random.nextInt(1 << random.nextInt(5)) + 1L)
                .distinct()
                .filter(key -> deletes.stream().noneMatch(range -> range.contains(key)))
                .map(key -> put(key, random.nextInt(40)))
                .toList();
        commit(puts, deletes);
    }

    /** Writes {@link #BULK_BYTES} in one transaction of 1 to 5 values. */
    void putLargeValues() {
        putValues(
                Stream.generate(keys::key)
                        .limit(1L + random.nextInt(5))
                        .distinct()
                        .toList(),
                BULK_BYTES);
    }

    /** Writes the keys in one transaction, with values of {@code totalBytes} together. */
    void putValues(List<ByteString> distinctKeys, int totalBytes) {
        commit(
                distinctKeys.stream()
                        .map(key -> put(key, totalBytes / distinctKeys.size()))
                        .toList(),
                List.of());
    }

    /**
     * Writes {@link #BULK_BYTES} of new keys in one transaction, which is therefore also large with {@code keys_only}.
     */
    void putBulk() {
        int count = random.nextInt(4) == 0 ? MAX_TXN_OPS : 100;
        String padding = "-".repeat(BULK_BYTES / count);
        commit(
                IntStream.range(0, count)
                        .mapToObj(i -> ByteString.copyFromUtf8(
                                BULK.key().toStringUtf8() + i + "/" + model.revision() + padding))
                        .map(key -> put(key, 4))
                        .toList(),
                List.of());
    }

    void deleteBulk() {
        commit(List.of(), List.of(BULK));
    }

    /** Revokes the lease to which half of the puts were attached, and grants the next one. */
    void revokeLease() {
        LeaseRevokeRequest request =
                LeaseRevokeRequest.newBuilder().setID(lease).build();
        runOnce(api -> api.lease().leaseRevoke(request), Status.Code.NOT_FOUND);
        model.revoke(lease);
        commitModel();
        grantLease();
    }

    /** Grants the lease for later puts. */
    void grantLease() {
        lease = retry(api -> api.grant(LEASE_TTL_SECONDS));
    }

    /** Compacts the store, unless it is already compacted beyond {@code revision}. */
    void compact(long revision) {
        if (revision >= model.compactedRevision()) {
            CompactionRequest request =
                    CompactionRequest.newBuilder().setRevision(revision).build();
            runOnce(api -> api.kv().compact(request), Status.Code.OUT_OF_RANGE);
            model.compact(revision);
        }
    }

    private PutRequest put(ByteString key, int valueBytes) {
        byte[] value = new byte[valueBytes];
        random.nextBytes(value);
        return PutRequest.newBuilder()
                .setKey(key)
                .setValue(ByteString.copyFrom(value))
                .setLease(random.nextBoolean() ? lease : 0)
                .build();
    }

    private static DeleteRangeRequest deleteRequest(KeyRange range) {
        return DeleteRangeRequest.newBuilder()
                .setKey(range.key())
                .setRangeEnd(range.end())
                .build();
    }

    private void commit(List<PutRequest> puts, List<KeyRange> deletes) {
        List<RequestOp> operations = new ArrayList<>();
        puts.forEach(
                put -> operations.add(RequestOp.newBuilder().setRequestPut(put).build()));
        deletes.forEach(range -> operations.add(RequestOp.newBuilder()
                .setRequestDeleteRange(deleteRequest(range))
                .build()));
        Collections.shuffle(operations, random);
        Compare notYetApplied = Compare.newBuilder()
                .setKey(ALL_KEYS.key())
                .setRangeEnd(ALL_KEYS.end())
                .setTarget(Compare.CompareTarget.MOD)
                .setResult(Compare.CompareResult.LESS)
                .setModRevision(model.revision() + 1)
                .build();
        TxnRequest txn = TxnRequest.newBuilder()
                .addCompare(notYetApplied)
                .addAllSuccess(operations)
                .build();
        retry(api -> api.kv().txn(txn));
        puts.forEach(put -> model.put(put.getKey(), put.getValue(), put.getLease()));
        deletes.forEach(model::delete);
        commitModel();
    }

    private void commitModel() {
        model.commit();
        assertThat(retry(ApiClient::revision)).as("the store's revision").isEqualTo(model.revision());
    }

    /** Retries a call that fails with {@code alreadyDone} if an earlier attempt took effect. */
    private void runOnce(Function<ApiClient, Message> call, Status.Code alreadyDone) {
        retry(api -> {
            try {
                return call.apply(api);
            } catch (StatusRuntimeException e) {
                if (e.getStatus().getCode() != alreadyDone) {
                    throw e;
                }
                return alreadyDone;
            }
        });
    }

    @CanIgnoreReturnValue
    private <T> T retry(Function<ApiClient, T> call) {
        List<T> result = new ArrayList<>();
        Await.untilSuccess("a response to the writer", TIMEOUT, () -> result.add(call.apply(members.get())));
        return result.getFirst();
    }
}
