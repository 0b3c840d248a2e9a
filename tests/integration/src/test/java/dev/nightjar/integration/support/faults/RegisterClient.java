/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.Operation;
import dev.nightjar.integration.support.check.RegisterCall;
import dev.nightjar.integration.support.check.RegisterCall.Action;
import dev.nightjar.integration.support.check.RevisionOrder;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Treats a few keys as registers: reads, writes and compare-and-swaps them, and records the calls for the
 * linearizability checker. Not thread-safe.
 */
public final class RegisterClient {
    private final ApiClient api;
    private final RandomGenerator random;
    private final String name;
    private final List<String> keys;
    private final Map<String, List<RegisterCall>> calls = new HashMap<>();
    private final List<RevisionOrder.CompletedCall> responses = new ArrayList<>();
    /** The last value observed for each key, used as the expected value of a compare-and-swap. */
    private final Map<String, @Nullable String> lastObserved = new HashMap<>();

    private int valueCount;
    private @Nullable WriteLedger ledger;

    /** @param name a unique prefix for this client's values */
    public RegisterClient(ApiClient api, RandomGenerator random, String name, List<String> keys) {
        this.api = api;
        this.random = random;
        this.name = name;
        this.keys = keys;
    }

    /** Also records all writes in a ledger. */
    RegisterClient withLedger(WriteLedger writes) {
        ledger = writes;
        return this;
    }

    /** Returns the calls made so far, by key. */
    public Map<String, List<RegisterCall>> calls() {
        return calls;
    }

    public List<RevisionOrder.CompletedCall> responses() {
        return responses;
    }

    /** Makes one random call. Returns false if it failed with a transient error. */
    public boolean step() {
        String key = keys.get(random.nextInt(keys.size()));
        int kind = random.nextInt(100);
        if (kind < 30) {
            return read(key);
        }
        if (kind < 40) {
            return readInTransaction(key);
        }
        if (kind < 65) {
            return put(key, name + valueCount++);
        }
        return kind < 75 ? delete(key) : compareAndSwap(key, lastObserved.get(key), name + valueCount++);
    }

    private boolean read(String key) {
        long startNanos = System.nanoTime();
        try {
            RangeResponse response = api.kv().range(range(key));
            recordRead(key, startNanos, value(response), response.getHeader().getRevision());
            return true;
        } catch (StatusRuntimeException e) {
            return onFailure(e);
        }
    }

    /** A read-only transaction takes a different code path than a range request. */
    private boolean readInTransaction(String key) {
        long startNanos = System.nanoTime();
        try {
            TxnRequest request =
                    TxnRequest.newBuilder().addSuccess(rangeOp(key)).build();
            TxnResponse response = api.kv().txn(request);
            @Nullable String value = value(response.getResponses(0).getResponseRange());
            recordRead(key, startNanos, value, response.getHeader().getRevision());
            return true;
        } catch (StatusRuntimeException e) {
            return onFailure(e);
        }
    }

    private void recordRead(String key, long startNanos, @Nullable String value, long revision) {
        recordResponse(key, startNanos, new Action.Read(value), false, revision);
        lastObserved.put(key, value);
    }

    private boolean put(String key, String value) {
        Action action = new Action.Write(value);
        long startNanos = System.nanoTime();
        try {
            long revision = api.put(key, value);
            recordResponse(key, startNanos, action, true, revision);
            lastObserved.put(key, value);
            return true;
        } catch (StatusRuntimeException e) {
            return onFailure(key, startNanos, action, e);
        }
    }

    private boolean delete(String key) {
        Action action = new Action.Write(null);
        long startNanos = System.nanoTime();
        try {
            DeleteRangeRequest request =
                    DeleteRangeRequest.newBuilder().setKey(bytes(key)).build();
            DeleteRangeResponse response = api.kv().deleteRange(request);
            boolean deleted = response.getDeleted() > 0;
            // A delete that matches no key is equivalent to reading an absent value.
            Action outcome = deleted ? action : new Action.Read(null);
            recordResponse(
                    key, startNanos, outcome, deleted, response.getHeader().getRevision());
            lastObserved.put(key, null);
            return true;
        } catch (StatusRuntimeException e) {
            return onFailure(key, startNanos, action, e);
        }
    }

    private boolean compareAndSwap(String key, @Nullable String expected, String value) {
        Action action = new Action.Swap(expected, value);
        Compare.Builder compare = Compare.newBuilder().setKey(bytes(key)).setResult(Compare.CompareResult.EQUAL);
        if (expected == null) {
            compare.setTarget(Compare.CompareTarget.CREATE).setCreateRevision(0);
        } else {
            compare.setTarget(Compare.CompareTarget.VALUE).setValue(bytes(expected));
        }
        PutRequest put = PutRequest.newBuilder()
                .setKey(bytes(key))
                .setValue(bytes(value))
                .build();
        TxnRequest request = TxnRequest.newBuilder()
                .addCompare(compare)
                .addSuccess(RequestOp.newBuilder().setRequestPut(put))
                .addFailure(rangeOp(key))
                .build();
        long startNanos = System.nanoTime();
        try {
            TxnResponse response = api.kv().txn(request);
            boolean swapped = response.getSucceeded();
            String current = swapped ? value : value(response.getResponses(0).getResponseRange());
            Action outcome = swapped ? action : new Action.FailedSwap(expected, current);
            recordResponse(
                    key, startNanos, outcome, swapped, response.getHeader().getRevision());
            lastObserved.put(key, current);
            return true;
        } catch (StatusRuntimeException e) {
            return onFailure(key, startNanos, action, e);
        }
    }

    private void recordResponse(String key, long startNanos, Action action, boolean writes, long revision) {
        long endNanos = System.nanoTime();
        addCall(key, new RegisterCall(startNanos, endNanos, action));
        responses.add(new RevisionOrder.CompletedCall(startNanos, endNanos, writes, revision));
        if (writes && ledger != null) {
            ledger.recordAcknowledged(revision, List.of(toOperation(key, action)));
        }
    }

    private static Operation toOperation(String key, Action action) {
        String value = switch (action) {
            case Action.Write(String written) -> written;
            case Action.Swap(String _, String written) -> written;
            case Action.Read _, Action.FailedSwap _ -> throw new IllegalArgumentException(action + " writes nothing");
        };
        return value == null ? Operation.delete(key) : Operation.put(key, value);
    }

    private boolean onFailure(String key, long startNanos, Action action, StatusRuntimeException e) {
        addCall(key, RegisterCall.withoutResponse(startNanos, action));
        if (ledger != null) {
            ledger.recordIndeterminate(List.of(toOperation(key, action)));
        }
        return onFailure(e);
    }

    private static boolean onFailure(StatusRuntimeException e) {
        Calls.requireTransient(e);
        return false;
    }

    private void addCall(String key, RegisterCall call) {
        calls.computeIfAbsent(key, _ -> new ArrayList<>()).add(call);
    }

    private static @Nullable String value(RangeResponse response) {
        return response.getKvsCount() == 0
                ? null
                : response.getKvs(0).getValue().toStringUtf8();
    }

    private static RequestOp rangeOp(String key) {
        return RequestOp.newBuilder().setRequestRange(range(key)).build();
    }

    private static RangeRequest range(String key) {
        return RangeRequest.newBuilder().setKey(bytes(key)).build();
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }
}
