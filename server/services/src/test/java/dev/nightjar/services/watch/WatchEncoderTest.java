/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.watch;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.services.FakeCall;
import dev.nightjar.services.HeaderWriter;
import dev.nightjar.services.ProtoEncoding;
import dev.nightjar.services.watch.WatchEncoder.Flags;
import dev.nightjar.services.watch.WatchEncoder.ResponseBuffer;
import dev.nightjar.watch.WatchEnvironment;
import dev.nightjar.watch.WatchObserver;
import dev.nightjar.watch.WatchSink;
import dev.nightjar.watch.WatchStream;
import dev.nightjar.watch.WatchableStore;
import dev.nightjar.watch.WatcherMemory;
import dev.nightjar.watch.model.EventBatch;
import dev.nightjar.watch.model.WatchCreate;
import dev.nightjar.watch.model.WatchLimits;
import dev.nightjar.watch.model.WatchOptions;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class WatchEncoderTest {
    @TempDir
    Path directory;

    private final WatchEncoder encoder = new WatchEncoder(new HeaderWriter(1, 2, () -> 3));

    private static ResponseHeader header(long revision) {
        return ResponseHeader.newBuilder()
                .setClusterId(1)
                .setMemberId(2)
                .setRevision(revision)
                .setRaftTerm(3)
                .build();
    }

    private static ByteBuf written(ResponseBuffer responses) {
        ByteBuf out = Unpooled.buffer();
        responses.copyTo(out);
        return out;
    }

    private void encodes(long watchId, long revision, Flags flags, WatchResponse.Builder expected) throws Exception {
        ResponseBuffer out = new ResponseBuffer();
        encoder.writeControl(out, watchId, revision, flags);
        assertThat(FakeCall.parseOnly(written(out), WatchResponse.parser()))
                .isEqualTo(
                        expected.setHeader(header(revision)).setWatchId(watchId).build());
    }

    @Test
    void encodes_control_responses() throws Exception {
        encodes(0, 7, Flags.CREATED, WatchResponse.newBuilder().setCreated(true));
        encodes(5, 7, Flags.CANCELED, WatchResponse.newBuilder().setCanceled(true));
        encodes(-1, Long.MAX_VALUE, Flags.PROGRESS, WatchResponse.newBuilder());
        encodes(
                5,
                0,
                Flags.compacted(300),
                WatchResponse.newBuilder().setCanceled(true).setCompactRevision(300));
        encodes(
                -1,
                7,
                Flags.rejected("no such range \u2026"),
                WatchResponse.newBuilder().setCreated(true).setCanceled(true).setCancelReason("no such range \u2026"));
    }

    @Test
    void header_has_the_reported_size() {
        ResponseBuffer out = new ResponseBuffer();
        encoder.writeControl(out, 0, 300, Flags.PROGRESS);
        assertThat(out.length()).isEqualTo(ProtoEncoding.PREFIX_BYTES + encoder.headerBytes(300));
    }

    @Test
    void responses_in_one_buffer_have_their_own_revisions_and_a_reused_buffer_has_the_current_term() throws Exception {
        AtomicLong term = new AtomicLong();
        WatchEncoder changing = new WatchEncoder(new HeaderWriter(1, 2, term::get));
        ResponseBuffer.Pool pool = new ResponseBuffer.Pool();
        long[] revisions = {7, 7, 300, 300, 0, 7};
        while (term.incrementAndGet() <= 2) {
            ResponseBuffer out = pool.acquire();
            for (long revision : revisions) {
                changing.writeControl(out, 1, revision, Flags.PROGRESS);
            }
            ByteBuf bytes = written(out);
            pool.release(out);
            for (long revision : revisions) {
                ByteBuf message = bytes.readSlice(bytes.skipBytes(1).readInt());
                assertThat(WatchResponse.parseFrom(message.nioBuffer()).getHeader())
                        .isEqualTo(header(revision).toBuilder()
                                .setRaftTerm(term.get())
                                .build());
            }
        }
    }

    /** Watch IDs with encodings of different lengths. */
    private static final long[] IDS = {1, 0, 300, Long.MAX_VALUE, 1};

    /** Encodes each batch once per watch ID; from the third on, the cached encoding is used. */
    private final class EncodingSink implements WatchSink {
        final List<ByteBuf> encoded = new ArrayList<>();
        final List<Long> sizes = new ArrayList<>();

        @Override
        public boolean allowsBatching() {
            return true;
        }

        @Override
        public boolean isWritable() {
            return true;
        }

        @Override
        public int headerBytes(long revision) {
            return encoder.headerBytes(revision);
        }

        @Override
        public void created(long watchId, long revision) {}

        @Override
        public void rejected(String reason, long revision) {
            throw new AssertionError(reason);
        }

        @Override
        public void canceled(long watchId, long revision) {}

        @Override
        public void compacted(long watchId, long compactRevision) {}

        @Override
        public void progress(long watchId, long revision) {}

        @Override
        public void events(long watchId, long headerRevision, EventBatch batch, boolean fragment) {
            sizes.add(batch.encodedBytes());
            for (int i = 0; i < IDS.length; i++) {
                ResponseBuffer out = new ResponseBuffer();
                encoder.writeEvents(out, IDS[i], headerRevision, batch, i == 3);
                encoded.add(written(out));

                if (i != 3) {
                    ByteBuf parts = Unpooled.buffer();
                    encoder.writeHead(parts, IDS[i], headerRevision, Math.toIntExact(batch.encodedBytes()));
                    parts.writeBytes(encoder.encodeEvents(batch));
                    assertThat(parts).isEqualTo(encoded.getLast());
                }
            }
        }

        @Override
        public void beginChunked(long watchId, long headerRevision, boolean fragment, long eventBytes) {
            throw new AssertionError("unexpected chunked response");
        }

        @Override
        public boolean acceptsChunk() {
            throw new AssertionError("unexpected chunked response");
        }

        @Override
        public void chunk(EventBatch batch, boolean last) {
            throw new AssertionError("unexpected chunked response");
        }

        @Override
        public void flush() {}

        @Override
        public void fail(Throwable cause) {
            throw new AssertionError(cause);
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static KeyValue.Builder keyValue(String key, long modRevision) {
        return KeyValue.newBuilder().setKey(ByteString.copyFromUtf8(key)).setModRevision(modRevision);
    }

    private static WatchResponse expected(int valueBytes) {
        KeyValue put = keyValue("k", 2)
                .setCreateRevision(2)
                .setVersion(1)
                .setLease(7)
                .setValue(ByteString.copyFrom(new byte[valueBytes]))
                .build();
        return WatchResponse.newBuilder()
                .setHeader(header(3))
                .setWatchId(1)
                .addEvents(Event.newBuilder().setKv(put))
                .addEvents(Event.newBuilder()
                        .setType(Event.EventType.DELETE)
                        .setKv(keyValue("k", 3))
                        .setPrevKv(put))
                .build();
    }

    private EncodingSink encode(int valueBytes) throws IOException {
        try (MvccStore store = TestStore.open(directory)) {
            WatchableStore watches = new WatchableStore(store.changes(), WatchLimits.DEFAULT, WatchObserver.NONE);
            List<Runnable> loop = new ArrayList<>();
            EncodingSink encoding = new EncodingSink();
            WatchStream stream = watches.openShard(new WatchEnvironment(
                            loop::add, Runnable::run, (task, nanos) -> {}, () -> 0, new SplittableRandom(1)))
                    .openStream(encoding, WatcherMemory.UNMETERED);
            stream.create(
                    new WatchCreate(bytes("k"), new byte[0], 0, 1, new WatchOptions(false, false, false, true, false)));
            WriteTxn put = store.begin();
            put.put(bytes("k"), ByteBuffer.allocate(valueBytes), 7);
            put.end();
            WriteTxn delete = store.begin();
            delete.delete(bytes("k"), new byte[0]);
            delete.end();
            watches.append(store.commit(1, 1));
            store.publish();
            watches.wake();
            while (!loop.isEmpty()) {
                loop.removeFirst().run();
            }
            return encoding;
        }
    }

    private void assertEncodes(int valueBytes) throws IOException {
        EncodingSink encoding = encode(valueBytes);
        WatchResponse expected = expected(valueBytes);
        for (int i = 0; i < IDS.length; i++) {
            assertThat(FakeCall.parseOnly(encoding.encoded.get(i), WatchResponse.parser()))
                    .isEqualTo(expected.toBuilder()
                            .setWatchId(IDS[i])
                            .setFragment(i == 3)
                            .build());
        }
        int events = expected.getSerializedSize()
                - expected.toBuilder().clearEvents().build().getSerializedSize();
        assertThat(encoding.sizes).containsExactly((long) events);
    }

    @Test
    void events_and_previous_values_match_generated_code() throws IOException {
        assertEncodes(3);
    }

    @Test
    void large_values_match_generated_code() throws IOException {
        assertEncodes(45_000);
    }
}
