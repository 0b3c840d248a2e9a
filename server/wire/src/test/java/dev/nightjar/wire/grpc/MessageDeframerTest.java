/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.wire.testing.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Feeds random messages in random fragments to a listener that pauses at random. */
class MessageDeframerTest {

    private static final long SEED = Long.getLong("nightjar.seed", 1);
    private static final int MAX_BODY_BYTES = 200_000;

    private static final class RandomListener implements MessageDeframer.Listener {
        final Random random;
        final List<byte[]> received = new ArrayList<>();
        final Map<Integer, ByteBuf> retained = new HashMap<>();
        boolean ready = true;

        RandomListener(Random random) {
            this.random = random;
        }

        @Override
        public boolean isReady() {
            return ready;
        }

        @Override
        public void onMessage(int flag, ByteBuf body) {
            received.add(Bytes.of(body));
            if (random.nextInt(4) == 0) {
                retained.put(received.size() - 1, body.retain());
            }
            ready = random.nextInt(5) > 0;
        }

        @Override
        public boolean checkPrefix(int flag, long bodyBytes) {
            return flag == 0 && bodyBytes <= MAX_BODY_BYTES;
        }

        /** Asserts that retained slices were not overwritten. */
        void checkRetained() {
            retained.forEach((index, slice) -> {
                assertThat(Bytes.of(slice)).isEqualTo(received.get(index));
                slice.release();
            });
        }
    }

    @Test
    void messages_are_independent_of_fragmentation() {
        var random = new Random(SEED);
        for (int round = 0; round < 200; round++) {
            List<byte[]> sent = new ArrayList<>();
            var wire = new ByteArrayOutputStream();
            int count = 1 + random.nextInt(20);
            for (int i = 0; i < count; i++) {
                int size = random.nextInt(10) == 0 ? random.nextInt(MAX_BODY_BYTES) : random.nextInt(100);
                sent.add(Bytes.random(random, size));
                wire.writeBytes(Bytes.framed(sent.getLast()));
            }
            var listener = new RandomListener(random);
            var assembler = new MessageDeframer(ByteBufAllocator.DEFAULT, listener);
            feed(assembler, listener, wire.toByteArray(), random);
            while (assembler.pendingBytes() > 0) {
                listener.ready = true;
                assembler.resume();
            }
            assertThat(listener.received.size()).as("-Dnightjar.seed=%d", SEED).isEqualTo(count);
            for (int i = 0; i < count; i++) {
                assertThat(listener.received.get(i))
                        .as("-Dnightjar.seed=%d", SEED)
                        .isEqualTo(sent.get(i));
            }
            listener.checkRetained();
            assembler.close();
        }
    }

    private static void feed(MessageDeframer assembler, RandomListener listener, byte[] bytes, Random random) {
        int offset = 0;
        while (offset < bytes.length) {
            int longest = random.nextBoolean() ? 10 : 20_000;
            int n = Math.min(bytes.length - offset, 1 + random.nextInt(longest));
            ByteBuf frame = ByteBufAllocator.DEFAULT.directBuffer(n).writeBytes(bytes, offset, n);
            assembler.deframe(frame);
            frame.release();
            offset += n;
            if (random.nextInt(3) == 0) {
                listener.ready = true;
                assembler.resume();
            }
        }
    }

    @Test
    void nothing_is_delivered_after_a_rejected_prefix() {
        var listener = new RandomListener(new Random(1));
        var assembler = new MessageDeframer(ByteBufAllocator.DEFAULT, listener);
        assembler.deframe(Unpooled.wrappedBuffer(Bytes.framed(7, new byte[3])));
        listener.ready = true;
        assembler.deframe(Unpooled.wrappedBuffer(Bytes.framed(new byte[3])));
        assertThat(listener.received).isEmpty();
        assertThat(assembler.pendingBytes()).isZero();
        assembler.close();
    }
}
