/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc.kv;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.ApiError;
import dev.nightjar.server.Polling;
import dev.nightjar.server.rpc.Errors;
import dev.nightjar.server.rpc.FakeCall;
import dev.nightjar.server.rpc.UnaryCall;
import io.grpc.Status;
import io.netty.channel.DefaultEventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(value = 300, unit = TimeUnit.SECONDS)
final class ResponseAdmissionTest {
    private final DefaultEventLoop loop = new DefaultEventLoop();
    private final FakeCall fake = new FakeCall(loop);
    private final ResponseAdmission admission = new ResponseAdmission(100);
    private final List<String> admitted = new ArrayList<>();
    private final List<UnaryCall> running = new ArrayList<>();

    @AfterEach
    void close() throws Exception {
        loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).await();
    }

    private UnaryCall call() {
        return fake.newUnaryCall();
    }

    private UnaryCall request(String name, long bytes) throws Exception {
        UnaryCall call = call();
        loop.submit(() -> admission.acquire(call, bytes, () -> {
                    admitted.add(name);
                    running.add(call);
                }))
                .get();
        return call;
    }

    private void releaseOldest() throws Exception {
        UnaryCall first = running.removeFirst();
        loop.submit(first::release).get();
        loop.submit(() -> {}).get();
    }

    @Test
    void calls_are_admitted_up_to_the_limit_and_then_in_fifo_order() throws Exception {
        request("a", 60);
        request("b", 40);
        request("c", 60);
        request("d", 1);
        assertThat(admitted).containsExactly("a", "b");
        releaseOldest();
        assertThat(admitted).containsExactly("a", "b", "c");
        releaseOldest();
        assertThat(admitted).containsExactly("a", "b", "c", "d");
    }

    @Test
    void small_responses_bypass_the_queue() throws Exception {
        request("a", 100);
        request("b", 0);
        assertThat(admitted).containsExactly("a", "b");
    }

    @Test
    void response_larger_than_the_limit_is_admitted_alone() throws Exception {
        request("huge", 1000);
        request("small", 1);
        assertThat(admitted).containsExactly("huge");
        releaseOldest();
        assertThat(admitted).containsExactly("huge", "small");
        request("huge again", 1000);
        assertThat(admitted).hasSize(2);
        releaseOldest();
        assertThat(admitted).hasSize(3);
    }

    @Test
    void canceled_waiter_is_skipped() throws Exception {
        request("a", 100);
        UnaryCall canceled = request("b", 100);
        request("c", 100);
        loop.submit(() -> canceled.onCancel(Status.CANCELLED)).get();
        releaseOldest();
        loop.submit(() -> {}).get();
        assertThat(admitted).containsExactly("a", "c");
    }

    @Test
    void call_waits_for_direct_memory() throws Exception {
        request("a", 10);
        fake.hasMemory = false;
        request("b", 10);
        assertThat(admitted).containsExactly("a");
        fake.hasMemory = true;
        Polling.await().until(() -> loop.submit(() -> admitted.size() > 1).get());
        assertThat(admitted).containsExactly("a", "b");
    }

    @Test
    void call_is_rejected_when_the_queue_is_full() throws Exception {
        request("a", 100);
        for (int i = 0; i < ResponseAdmission.MAX_WAITERS; i++) {
            assertThat(admission.offer(fake, 1, () -> {})).isTrue();
        }
        assertThat(fake.finalStatus).isNull();
        request("late", 1);
        assertThat(fake.status()).isEqualTo(Errors.status(ApiError.TOO_MANY_REQUESTS));
    }
}
