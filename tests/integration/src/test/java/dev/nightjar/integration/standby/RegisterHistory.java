/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static dev.nightjar.integration.standby.Standbys.TIMEOUT;
import static dev.nightjar.integration.standby.Standbys.range;
import static dev.nightjar.integration.standby.Standbys.value;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.check.Linearizability;
import dev.nightjar.integration.support.check.RegisterCall;
import dev.nightjar.integration.support.check.RegisterCall.Action;
import dev.nightjar.integration.support.check.RevisionOrder;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Reads and writes a few keys on a source and on its standby, and checks that they behaved as one store. Thread-safe. */
final class RegisterHistory {
    private static final int KEYS = 4;

    private record Call(boolean onSource, String key, RegisterCall register, long revision) {
        boolean isWrite() {
            return register.action() instanceof Action.Write;
        }

        boolean hasResponse() {
            return register.endNanos() != RegisterCall.NEVER;
        }
    }

    private final Queue<Call> calls = new ConcurrentLinkedQueue<>();
    private final AtomicLong values = new AtomicLong();

    /** Makes one random call. */
    void step(ApiClient api, boolean onSource, RandomGenerator random) {
        String key = "register/" + random.nextInt(KEYS);
        String value = random.nextBoolean() ? "v" + values.incrementAndGet() : null;
        KVGrpc.KVBlockingStub kv = api.kv().withDeadlineAfter(5, TimeUnit.SECONDS);
        long beginNanos = System.nanoTime();
        try {
            Action action;
            ResponseHeader header;
            if (value == null) {
                RangeResponse response = kv.range(range(key).build());
                action = new Action.Read(value(response));
                header = response.getHeader();
            } else {
                action = new Action.Write(value);
                header = kv.put(ApiClient.putRequest(key, copyFromUtf8(value))).getHeader();
            }
            calls.add(new Call(
                    onSource, key, new RegisterCall(beginNanos, System.nanoTime(), action), header.getRevision()));
        } catch (StatusRuntimeException e) {
            Status.Code rejection = onSource ? Status.Code.DATA_LOSS : Status.Code.FAILED_PRECONDITION;
            if (value != null && e.getStatus().getCode() != rejection) {
                calls.add(
                        new Call(onSource, key, RegisterCall.withoutResponse(beginNanos, new Action.Write(value)), 0));
            }
        }
    }

    private Stream<Call> acknowledgedWrites(boolean onSource) {
        return calls.stream().filter(call -> call.onSource == onSource && call.isWrite() && call.hasResponse());
    }

    /** Waits until one side has accepted some more writes. */
    void awaitWrites(boolean onSource) {
        long target = acknowledgedWrites(onSource).count() + 10;
        Await.until(
                "writes on the " + (onSource ? "source" : "standby"),
                TIMEOUT,
                () -> acknowledgedWrites(onSource).count() >= target);
    }

    void check(long promotedRevision) {
        assertThat(acknowledgedWrites(true)).allMatch(call -> call.revision <= promotedRevision);
        assertThat(acknowledgedWrites(false)).allMatch(call -> call.revision > promotedRevision);

        // A fenced source serves stale reads once the standby has made a revision. Its writes are all checked.
        long takeoverNanos = calls.stream()
                .filter(call -> call.revision > promotedRevision)
                .mapToLong(call -> call.register.beginNanos())
                .min()
                .orElseThrow();
        List<Call> checked = calls.stream()
                .filter(call -> !call.onSource || call.isWrite() || call.register.beginNanos() < takeoverNanos)
                .toList();
        assertThat(RevisionOrder.violations(checked.stream()
                        .filter(Call::hasResponse)
                        .map(call -> new RevisionOrder.CompletedCall(
                                call.register.beginNanos(), call.register.endNanos(), call.isWrite(), call.revision))
                        .toList()))
                .isEmpty();

        // A write without a response that nobody has read can be left out, which keeps the search small.
        Set<Action> observed = new HashSet<>();
        for (Call call : checked) {
            if (call.register.action() instanceof Action.Read(String value)) {
                observed.add(new Action.Write(value));
            }
        }
        checked.stream()
                .filter(call -> call.hasResponse() || observed.contains(call.register.action()))
                .collect(Collectors.groupingBy(Call::key, Collectors.mapping(Call::register, Collectors.toList())))
                .forEach((key, history) -> assertThat(Linearizability.isLinearizable(history))
                        .as("the history of %s is linearizable", key)
                        .isTrue());
    }
}
