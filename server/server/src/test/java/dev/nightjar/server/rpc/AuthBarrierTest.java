/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.core.ApiError;
import dev.nightjar.server.rpc.Authenticator.AuthBarrier;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class AuthBarrierTest {
    private static final int LIMIT_BYTES = 64 << 10;

    private final List<Consumer<@Nullable ApiError>> waiting = new ArrayList<>();
    private final List<ApiError> rejected = new ArrayList<>();
    private final AuthBarrier barrier = new AuthBarrier((loop, wait, callback) -> waiting.add(callback), LIMIT_BYTES);

    private void await(int calls, int bytes) {
        for (int i = 0; i < calls; i++) {
            barrier.awaitLimited(Runnable::run, AuthBarrier.Wait.FULL, bytes, error -> {
                if (error != null) {
                    rejected.add(error);
                }
            });
        }
    }

    @Test
    void limits_the_number_of_unauthorized_calls_but_not_of_authorized_ones() {
        await(33, 100);
        assertThat(waiting).hasSize(32);
        assertThat(rejected).containsExactly(ApiError.TOO_MANY_REQUESTS);
        barrier.await(Runnable::run, AuthBarrier.Wait.FULL, error -> {});
        assertThat(waiting).hasSize(33);
    }

    @Test
    void large_requests_do_not_displace_small_ones_and_capacity_is_released() {
        for (int round = 0; round < 2; round++) {
            await(100, 2 * LIMIT_BYTES);
            assertThat(waiting).hasSize(1);
            await(100, 100);
            assertThat(waiting).hasSize(32);
            waiting.forEach(callback -> callback.accept(ApiError.TIMEOUT));
            waiting.clear();
        }
    }
}
