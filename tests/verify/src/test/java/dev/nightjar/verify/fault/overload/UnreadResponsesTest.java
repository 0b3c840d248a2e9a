/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.fault.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.KVGrpc;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.api.etcdserverpb.RangeResponse;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.ClusterSize;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.fault.ServerMemory;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A client that requests far more data than it reads must use bounded server memory, and still gets every response once
 * it reads. etcd materializes all responses at once, so its result is only logged.
 */
@OnEveryServer(ClusterSize.ONE)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("timing")
@Tag("soak")
class UnreadResponsesTest {
    private static final Logger LOG = LoggerFactory.getLogger(UnreadResponsesTest.class);

    private static final int VALUE_BYTES = 1 << 20;
    private static final int KEYS = 30;
    private static final int CALLS = 30;
    private static final int OTHER_CALLS = 200;

    /** Allows for two 30 MiB responses, those already in progress when backpressure starts, and the other client. */
    private static final long MAX_MEMORY_BYTES = 200L << 20;

    @RegisterExtension
    final FreshServer fresh;

    UnreadResponsesTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    /** A range call whose response is not consumed until {@link #read}. */
    private static final class StalledCall extends ClientCall.Listener<RangeResponse> {
        final CompletableFuture<Integer> keys = new CompletableFuture<>();
        private final ClientCall<RangeRequest, RangeResponse> call;
        private int receivedKeys;

        StalledCall(ManagedChannel channel) {
            call = channel.newCall(KVGrpc.getRangeMethod(), CallOptions.DEFAULT);
            call.start(this, new Metadata());
            call.sendMessage(RangeRequest.newBuilder()
                    .setKey(ByteString.copyFromUtf8("big/"))
                    .setRangeEnd(ByteString.copyFromUtf8("big0"))
                    .build());
            call.halfClose();
        }

        void read() {
            call.request(2);
        }

        @Override
        public void onMessage(RangeResponse message) {
            receivedKeys = message.getKvsCount();
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            if (status.isOk()) {
                keys.complete(receivedKeys);
            } else {
                keys.completeExceptionally(status.asRuntimeException());
            }
        }
    }

    @Test
    void stalled_client_uses_bounded_memory_and_is_served_once_it_reads() throws Exception {
        ByteString value = ByteString.copyFrom(new byte[VALUE_BYTES]);
        for (int i = 0; i < KEYS; i++) {
            fresh.api().put(ByteString.copyFromUtf8("big/%03d".formatted(i)), value);
        }
        fresh.server().trimMemory();
        long before = ServerMemory.of(fresh.server()).anonymousBytes();
        ManagedChannel channel = NettyChannelBuilder.forTarget(fresh.server().endpoint())
                .usePlaintext()
                .maxInboundMessageSize(64 << 20)
                .build();
        try {
            List<StalledCall> calls = new ArrayList<>();
            for (int i = 0; i < CALLS; i++) {
                calls.add(new StalledCall(channel));
            }
            assertOtherClientIsServed();
            long growthBytes = ServerMemory.of(fresh.server()).anonymousBytes() - before;
            LOG.info("{}: {} unread responses of 30 MiB use {} MiB", fresh.kind(), CALLS, growthBytes >> 20);
            if (fresh.kind().isNightjar()) {
                assertThat(growthBytes).isLessThan(MAX_MEMORY_BYTES);
            }
            calls.forEach(StalledCall::read);
            for (StalledCall call : calls) {
                assertThat(call.keys.get(5, TimeUnit.MINUTES)).isEqualTo(KEYS);
            }
        } finally {
            channel.shutdownNow();
        }
    }

    /** Checks that another client is served, which also gives the stalled calls time to progress as far as they can. */
    private void assertOtherClientIsServed() {
        try (ApiClient other = new ApiClient(fresh.server().endpoint())) {
            for (int i = 0; i < OTHER_CALLS; i++) {
                assertThat(other.put("small", "value " + i)).isPositive();
                assertThat(other.revision()).isPositive();
            }
        }
    }
}
