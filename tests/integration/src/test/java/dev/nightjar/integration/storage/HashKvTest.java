/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Applies the same random history to Nightjar and etcd and compares HashKV across compactions and restarts. */
@Tag("fuzz")
class HashKvTest {
    private static final int RUNS = 3;
    private static final int STEPS = 250;
    private static final int KEYS = 40;

    private final long seed = Seeds.seed();
    private final RandomGenerator random = Seeds.generator(seed, 1);
    private final String replay = Seeds.replayCommand(HashKvTest.class, seed);
    private final List<ServerUnderTest> servers = new ArrayList<>();
    private final List<ApiClient> clients = new ArrayList<>();
    private Path directory;
    private long revision = 1;
    private long compacted = -1;

    @BeforeEach
    void start() throws Exception {
        directory = FreshServer.newDirectory();
        for (ServerKind kind : List.of(ServerKind.NIGHTJAR, ServerKind.ETCD)) {
            servers.add(kind.newServer(directory.resolve(kind.name()), List.of()));
        }
        startAll();
    }

    private void startAll() {
        servers.forEach(ServerUnderTest::start);
        servers.forEach(server -> clients.add(new ApiClient(server.endpoint())));
    }

    private void stopAll() {
        clients.forEach(ApiClient::close);
        clients.clear();
        servers.forEach(ServerUnderTest::terminate);
    }

    @AfterEach
    void stop() {
        clients.forEach(ApiClient::close);
        servers.forEach(ServerUnderTest::close);
        FreshServer.deleteTree(directory);
    }

    @Test
    void hashes_of_a_random_history_are_equal_on_both_servers() {
        for (int run = 0; run < RUNS; run++) {
            for (int step = 0; step < STEPS; step++) {
                step();
            }
            compareAll();
            if (run < RUNS - 1) {
                stopAll();
                startAll();
                compareAll();
            }
        }
    }

    private void step() {
        int roll = random.nextInt(100);
        if (roll < 4 && compacted < revision) {
            compact();
        } else if (roll < 6) {
            var _ = onBoth(api -> api.maintenance().defragment(DefragmentRequest.getDefaultInstance()));
        } else if (roll < 7) {
            write(TxnRequest.newBuilder().addSuccess(delete(ApiClient.ZERO, ApiClient.ZERO)));
        } else if (roll < 15) {
            compare(Math.max(compacted, 1) + random.nextLong(revision - Math.max(compacted, 1) + 1));
        } else {
            write(randomTxn());
        }
    }

    /** Returns a transaction of one to six operations on disjoint keys. */
    private TxnRequest.Builder randomTxn() {
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        int operations = random.nextInt(4) == 0 ? 1 + random.nextInt(6) : 1;
        int number = random.nextInt(KEYS / 8);
        for (int i = 0; i < operations && number < KEYS; i++) {
            int next = number + 1 + random.nextInt(KEYS / 4);
            if (random.nextInt(3) > 0) {
                byte[] value = new byte[random.nextInt(3) == 0 ? 0 : random.nextInt(300)];
                random.nextBytes(value);
                PutRequest.Builder put =
                        PutRequest.newBuilder().setKey(key(number)).setValue(ByteString.copyFrom(value));
                txn.addSuccess(RequestOp.newBuilder().setRequestPut(put));
            } else {
                txn.addSuccess(delete(key(number), random.nextBoolean() ? key(next) : ByteString.EMPTY));
            }
            number = next;
        }
        return txn;
    }

    private static RequestOp.Builder delete(ByteString from, ByteString to) {
        return RequestOp.newBuilder()
                .setRequestDeleteRange(
                        DeleteRangeRequest.newBuilder().setKey(from).setRangeEnd(to));
    }

    private static ByteString key(int number) {
        return ByteString.copyFromUtf8("key%02d".formatted(number));
    }

    private void write(TxnRequest.Builder txn) {
        TxnRequest request = txn.build();
        revision = onBoth(api -> api.kv().txn(request).getHeader().getRevision());
    }

    private void compact() {
        long low = Math.max(1, compacted + 1);
        long target = random.nextInt(3) == 0 ? revision : low + random.nextLong(revision - low + 1);
        CompactionRequest.Builder request = CompactionRequest.newBuilder().setRevision(target);
        boolean physical = random.nextBoolean();
        var _ = onBoth(api -> api.kv()
                .compact(request.setPhysical(physical).build())
                .getHeader()
                .getRevision());
        if (!physical) {
            // A second, physical compaction is rejected only after the first has finished.
            String rejection = onBoth(api -> outcome(
                    () -> api.kv().compact(request.setPhysical(true).build()).toString()));
            assertThat(rejection).contains("OUT_OF_RANGE", "required revision has been compacted");
        }
        compacted = target;
        compareAll();
    }

    private void compareAll() {
        compare(0);
        for (long atRevision = Math.max(0, compacted - 30) + 1; atRevision <= revision + 1; atRevision++) {
            compare(atRevision);
        }
    }

    private void compare(long atRevision) {
        var _ = onBoth(api -> outcome(() -> {
            HashKVResponse response = api.maintenance()
                    .hashKV(HashKVRequest.newBuilder().setRevision(atRevision).build());
            return response.getHash() + " compacted " + response.getCompactRevision() + " at "
                    + response.getHashRevision() + " of " + response.getHeader().getRevision();
        }));
    }

    private interface Call {
        String run();
    }

    private static String outcome(Call request) {
        try {
            return request.run();
        } catch (StatusRuntimeException e) {
            return String.valueOf(e.getStatus());
        }
    }

    private <T> T onBoth(Function<ApiClient, T> request) {
        List<T> responses = clients.stream().map(request).toList();
        assertThat(responses.getFirst()).as(replay).isEqualTo(responses.getLast());
        return responses.getFirst();
    }
}
