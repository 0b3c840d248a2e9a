/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.check.KeyRange;
import dev.nightjar.integration.support.check.Operation;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.random.RandomGenerator;

/**
 * Writer threads that issue random puts, deletes and transactions until they are closed or a call fails. Every put has
 * a unique value.
 */
public final class WriteWorkload implements AutoCloseable {
    /** The key prefixes, with {@value #KEYS_PER_PREFIX} keys each. */
    public static final List<String> PREFIXES = List.of("a/", "b/", "c/", "d/");

    private static final int KEYS_PER_PREFIX = 12;

    private final WriteLedger ledger;
    private final AtomicBoolean stopped = new AtomicBoolean();
    private final List<Thread> threads = new ArrayList<>();
    private final List<ApiClient> clients = new ArrayList<>();
    private final List<Throwable> failures = new ArrayList<>();

    /**
     * Starts the writers. {@code seed} and {@code round} determine their operations; {@code round} also keeps values
     * unique.
     */
    public WriteWorkload(String endpoint, WriteLedger ledger, int writers, long seed, int round) {
        this.ledger = ledger;
        for (int i = 0; i < writers; i++) {
            ApiClient client = new ApiClient(endpoint);
            clients.add(client);
            Writer writer = new Writer(client, Seeds.generator(seed, round * 100L + i), "w%d.%d.".formatted(round, i));
            threads.add(Thread.ofPlatform().name("writer " + i).start(writer));
        }
    }

    /** Stops the writers and waits for their last calls. Fails if a writer hit a non-transient error. */
    @Override
    public void close() {
        stopped.set(true);
        try {
            for (Thread thread : threads) {
                thread.join();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while waiting for the writers", e);
        }
        clients.forEach(ApiClient::close);
        synchronized (failures) {
            if (!failures.isEmpty()) {
                throw new AssertionError("a writer failed", failures.getFirst());
            }
        }
    }

    private final class Writer implements Runnable {
        private final ApiClient client;
        private final RandomGenerator random;
        private final String name;
        private int puts;

        Writer(ApiClient client, RandomGenerator random, String name) {
            this.client = client;
            this.random = random;
            this.name = name;
        }

        @Override
        public void run() {
            try {
                while (!stopped.get()) {
                    List<Operation> operations = nextOperations();
                    if (!write(operations)) {
                        return;
                    }
                }
            } catch (Throwable e) {
                synchronized (failures) {
                    failures.add(e);
                }
            }
        }

        private List<Operation> nextOperations() {
            int kind = random.nextInt(100);
            if (kind < 70) {
                return List.of(put(randomKey()));
            }
            if (kind < 82) {
                return List.of(Operation.delete(randomKey()));
            }
            if (kind < 84) {
                ByteString prefix = ByteString.copyFromUtf8(PREFIXES.get(random.nextInt(PREFIXES.size())));
                return List.of(new Operation.Delete(new KeyRange(prefix, ApiClient.prefixEnd(prefix))));
            }
            // Use a different prefix for each operation, since a transaction must not modify a key twice.
            List<Operation> transaction = new ArrayList<>();
            transaction.add(put(PREFIXES.get(0) + random.nextInt(KEYS_PER_PREFIX)));
            for (int i = 1; i < PREFIXES.size(); i++) {
                String key = PREFIXES.get(i) + random.nextInt(KEYS_PER_PREFIX);
                if (random.nextInt(3) > 0) {
                    transaction.add(random.nextInt(4) == 0 ? Operation.delete(key) : put(key));
                }
            }
            return List.copyOf(transaction);
        }

        private String randomKey() {
            return PREFIXES.get(random.nextInt(PREFIXES.size())) + random.nextInt(KEYS_PER_PREFIX);
        }

        private Operation put(String key) {
            int padding = random.nextInt(50) == 0 ? random.nextInt(40_000) : random.nextInt(200);
            return Operation.put(key, name + puts++ + " " + "x".repeat(padding));
        }

        /** Returns false if the outcome of the write is unknown. */
        private boolean write(List<Operation> operations) {
            try {
                long revision = send(operations);
                if (revision > 0) {
                    ledger.recordAcknowledged(revision, operations);
                }
                return true;
            } catch (StatusRuntimeException e) {
                ledger.recordIndeterminate(operations);
                return switch (e.getStatus().getCode()) {
                    case UNAVAILABLE, CANCELLED, DEADLINE_EXCEEDED, INTERNAL, UNKNOWN -> false;
                    default -> throw new AssertionError("write rejected: " + operations, e);
                };
            }
        }

        /** Returns the revision of the write, or 0 if it changed nothing. */
        private long send(List<Operation> operations) {
            if (operations.size() > 1) {
                TxnRequest.Builder txn = TxnRequest.newBuilder();
                operations.forEach(operation -> txn.addSuccess(toRequestOp(operation)));
                return client.kv().txn(txn.build()).getHeader().getRevision();
            }
            RequestOp single = toRequestOp(operations.getFirst());
            if (single.hasRequestPut()) {
                return client.kv().put(single.getRequestPut()).getHeader().getRevision();
            }
            DeleteRangeResponse deleted = client.kv().deleteRange(single.getRequestDeleteRange());
            return deleted.getDeleted() == 0 ? 0 : deleted.getHeader().getRevision();
        }
    }

    private static RequestOp toRequestOp(Operation operation) {
        return switch (operation) {
            case Operation.Put(ByteString key, ByteString value) ->
                RequestOp.newBuilder()
                        .setRequestPut(PutRequest.newBuilder().setKey(key).setValue(value))
                        .build();
            case Operation.Delete(KeyRange range) ->
                RequestOp.newBuilder()
                        .setRequestDeleteRange(DeleteRangeRequest.newBuilder()
                                .setKey(range.key())
                                .setRangeEnd(range.end()))
                        .build();
        };
    }
}
