/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.wire.WireObserver;
import io.grpc.MethodDescriptor;
import org.junit.jupiter.api.Test;

/** The limits on a JSON request. */
class RouteTest {
    private static final int MESSAGE_BYTES = 2 << 20;

    private static Route route(MethodDescriptor<?, ?> method, int maxMessageBytes, int maxTxnOps) {
        return new Route(
                method,
                (_, _) -> {
                    throw new AssertionError("no call is expected");
                },
                new WireObserver() {},
                maxMessageBytes,
                maxTxnOps,
                Runnable::run);
    }

    @Test
    void max_txn_ops_raises_no_limit_of_other_methods() {
        Route put = route(KVGrpc.getPutMethod(), MESSAGE_BYTES, 100_000);
        assertThat(put.maxJsonBytes()).isEqualTo(2 * MESSAGE_BYTES);
        assertThat(put.maxJsonValues()).isEqualTo(100_000);
    }

    @Test
    void operations_that_do_not_fit_into_a_message_raise_no_limit() {
        Route txn = route(KVGrpc.getTxnMethod(), MESSAGE_BYTES, Integer.MAX_VALUE);
        assertThat(txn.maxJsonBytes()).isEqualTo(18 * MESSAGE_BYTES);
        assertThat(txn.maxJsonValues()).isEqualTo(MESSAGE_BYTES);
    }

    @Test
    void largest_flag_values_do_not_overflow() {
        Route txn = route(KVGrpc.getTxnMethod(), Integer.MAX_VALUE, Integer.MAX_VALUE);
        assertThat(txn.maxJsonBytes()).isEqualTo(Integer.MAX_VALUE);
        assertThat(txn.maxJsonValues()).isGreaterThan(Integer.MAX_VALUE / 2);
    }
}
