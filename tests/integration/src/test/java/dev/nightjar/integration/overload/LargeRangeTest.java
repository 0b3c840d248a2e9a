/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.integration.support.memory.ServerMemory;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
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
 * Large range responses must use bounded memory, and neither block nor be affected by concurrent writes, watches and
 * compactions.
 */
@OnEveryServer(ClusterSize.ONE)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class LargeRangeTest {
    private static final Logger LOG = LoggerFactory.getLogger(LargeRangeTest.class);

    private static final int VALUE_BYTES = 8 << 10;
    /** More keys than a range read retains record addresses for. */
    private static final int KEYS = 6_000;

    private static final int CLIENTS = 20;

    /** Allows 512 KiB per client plus JVM warm-up. Each response is 50 MB. */
    private static final long MAX_MEMORY_BYTES = 100L << 20;

    private static final ByteString RANGE_START = ByteString.copyFromUtf8("k/");
    private static final ByteString RANGE_END = ByteString.copyFromUtf8("k0");

    @RegisterExtension
    final FreshServer fresh;

    LargeRangeTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    private void fill(char letter) {
        ByteString value = ByteString.copyFromUtf8(String.valueOf(letter).repeat(VALUE_BYTES));
        var _ = fresh.api().fill(KEYS, i -> ApiClient.putRequest("k/%06d".formatted(i), value));
    }

    /**
     * The number of {@code 'a'} bytes in a response, counted without buffering it. The original values consist of that
     * letter.
     */
    private record ByteCount(long originalBytes) {
        static ByteCount of(InputStream message) {
            long count = 0;
            byte[] chunk = new byte[64 << 10];
            try {
                for (int n = message.read(chunk); n > 0; n = message.read(chunk)) {
                    for (int i = 0; i < n; i++) {
                        count += chunk[i] == 'a' ? 1 : 0;
                    }
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return new ByteCount(count);
        }

        /**
         * Returns the number of original values. Rounds down, since a few metadata bytes may also equal {@code 'a'}.
         */
        long originalValues() {
            return originalBytes / VALUE_BYTES;
        }
    }

    private static final class RangeCall extends ClientCall.Listener<ByteCount> {
        final CompletableFuture<ByteCount> response = new CompletableFuture<>();
        private final ClientCall<RangeRequest, ByteCount> call;
        private ByteCount received = new ByteCount(0);

        RangeCall(ManagedChannel channel, CallOptions options, long revision) {
            MethodDescriptor<RangeRequest, RangeResponse> range = KVGrpc.getRangeMethod();
            call = channel.newCall(
                    range.toBuilder(range.getRequestMarshaller(), MARSHALLER).build(), options);
            call.start(this, new Metadata());
            call.sendMessage(RangeRequest.newBuilder()
                    .setKey(RANGE_START)
                    .setRangeEnd(RANGE_END)
                    .setRevision(revision)
                    .build());
            call.halfClose();
        }

        RangeCall read() {
            call.request(2);
            return this;
        }

        @Override
        public void onMessage(ByteCount message) {
            received = message;
        }

        @Override
        public void onClose(Status status, Metadata trailers) {
            if (status.isOk()) {
                response.complete(received);
            } else {
                response.completeExceptionally(status.asRuntimeException());
            }
        }
    }

    private static final MethodDescriptor.Marshaller<ByteCount> MARSHALLER = new MethodDescriptor.Marshaller<>() {
        @Override
        public InputStream stream(ByteCount value) {
            throw new UnsupportedOperationException("only used to parse responses");
        }

        @Override
        public ByteCount parse(InputStream stream) {
            return ByteCount.of(stream);
        }
    };

    private ManagedChannel channel() {
        return NettyChannelBuilder.forTarget(fresh.server().endpoint())
                .usePlaintext()
                .maxInboundMessageSize(1 << 30)
                .build();
    }

    @Test
    void concurrent_full_ranges_use_bounded_memory_and_do_not_block_a_writer() throws Exception {
        fill('a');
        fresh.server().trimMemory();
        long before = ServerMemory.of(fresh.server()).anonymousBytes();
        List<ManagedChannel> channels = new ArrayList<>();
        try {
            List<RangeCall> ranges = new ArrayList<>();
            for (int i = 0; i < CLIENTS; i++) {
                channels.add(channel());
                ranges.add(new RangeCall(channels.getLast(), CallOptions.DEFAULT, 0));
            }
            for (int i = 0; i < 100; i++) {
                assertThat(fresh.api().put("beside", "value " + i)).isPositive();
            }
            long growthWhileUnread = ServerMemory.of(fresh.server()).anonymousBytes() - before;
            ranges.forEach(RangeCall::read);
            for (RangeCall rangeCall : ranges) {
                assertThat(rangeCall.response.get(3, TimeUnit.MINUTES).originalValues())
                        .isEqualTo(KEYS);
            }
            long read = ServerMemory.of(fresh.server()).anonymousBytes() - before;
            LOG.info(
                    "{}: {} responses of {} MiB use {} MiB while unread and {} MiB afterwards",
                    fresh.kind(),
                    CLIENTS,
                    ((long) KEYS * VALUE_BYTES) >> 20,
                    growthWhileUnread >> 20,
                    read >> 20);
            if (fresh.kind().isNightjar()) {
                assertThat(growthWhileUnread).isLessThan(MAX_MEMORY_BYTES);
                assertThat(read).isLessThan(MAX_MEMORY_BYTES);
            }
        } finally {
            channels.forEach(ManagedChannel::shutdownNow);
        }
    }

    @Test
    void compaction_past_an_open_read_affects_neither_the_read_nor_watches() throws Exception {
        fill('a');
        ManagedChannel channel = channel();
        try (WatchCall watch = WatchCall.open(fresh.api())) {
            watch.createAndAwait(WatchCall.key("watched"));
            // The read starts while the values are overwritten, and is not consumed until its revision is compacted.
            RangeCall rangeCall =
                    new RangeCall(channel, CallOptions.DEFAULT, fresh.api().revision());
            fill('b');
            fresh.api().compact(fresh.api().revision());
            fresh.api().put("watched", "event");
            assertThat(watch.events(1)).isNotEmpty();
            ByteCount bytes = rangeCall.read().response.get(3, TimeUnit.MINUTES);
            assertThat(bytes.originalValues()).isEqualTo(KEYS);
            assertThat(new RangeCall(channel, CallOptions.DEFAULT, 0)
                            .read()
                            .response
                            .get(3, TimeUnit.MINUTES)
                            .originalValues())
                    .isZero();
        } finally {
            channel.shutdownNow();
        }
    }

    @Test
    void large_range_supports_compression_and_cancellation() throws Exception {
        fill('a');
        ManagedChannel channel = channel();
        try {
            RangeCall cancelled = new RangeCall(channel, CallOptions.DEFAULT, 0);
            cancelled.call.cancel("cancelled by the test", null);
            RangeCall compressed = new RangeCall(channel, CallOptions.DEFAULT.withCompression("gzip"), 0).read();
            assertThat(compressed.response.get(3, TimeUnit.MINUTES).originalValues())
                    .isEqualTo(KEYS);
            assertThat(cancelled
                            .response
                            .handle((result, failure) -> failure != null)
                            .get(3, TimeUnit.MINUTES))
                    .isTrue();
        } finally {
            channel.shutdownNow();
        }
    }
}
