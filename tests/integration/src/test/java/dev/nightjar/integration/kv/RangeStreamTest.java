/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.kv;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.RangeStreamResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** RangeStream returns the same result as Range, in bounded chunks and at a single revision. */
@OnEveryServer
class RangeStreamTest {
    private static final String COMPACTED = "OUT_OF_RANGE: etcdserver: mvcc: required revision has been compacted";

    @RegisterExtension
    final FreshServer fresh;

    RangeStreamTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    private static RangeRequest allKeys(UnaryOperator<RangeRequest.Builder> options) {
        return options.apply(RangeRequest.newBuilder().setKey(ApiClient.ZERO).setRangeEnd(ApiClient.ZERO))
                .build();
    }

    /** Puts {@code keys} values of equal size under {@code prefix} followed by a sequence number. */
    private void fill(String prefix, int keys, int valueSize) {
        ByteString value = ByteString.copyFrom(new byte[valueSize]);
        var _ = fresh.api().fill(keys, i -> ApiClient.putRequest("%s%04d".formatted(prefix, i), value));
    }

    private List<RangeResponse> chunks(RangeRequest request) {
        List<RangeResponse> chunks = new ArrayList<>();
        fresh.api().kv().rangeStream(request).forEachRemaining(chunk -> chunks.add(chunk.getRangeResponse()));
        return chunks;
    }

    /** Merges the chunks of a stream, asserting that all but the last contain only key-value pairs. */
    private static RangeResponse join(List<RangeResponse> chunks) {
        RangeResponse.Builder joined = RangeResponse.newBuilder();
        for (RangeResponse chunk : chunks.subList(0, chunks.size() - 1)) {
            assertThat(chunk.getKvsCount()).isPositive();
            assertThat(chunk)
                    .isEqualTo(RangeResponse.newBuilder()
                            .addAllKvs(chunk.getKvsList())
                            .build());
        }
        chunks.forEach(joined::mergeFrom);
        assertThat(chunks.getLast().hasHeader()).isTrue();
        return joined.build();
    }

    @Test
    @Tag("heavy")
    void stream_matches_unary_range_for_all_options() {
        fill("a", 150, 20);
        fill("b", 40, 30_000);
        long oldRevision = fresh.api().revision();
        fill("a", 20, 40_000);
        fill("c", 60, 5);
        var _ = fresh.api().delete("a0050");
        List<UnaryOperator<RangeRequest.Builder>> ranges = List.of(
                all -> all,
                prefix -> prefix.setKey(ByteString.copyFromUtf8("a")).setRangeEnd(ByteString.copyFromUtf8("b")),
                from -> from.setKey(ByteString.copyFromUtf8("b")),
                one -> one.setKey(ByteString.copyFromUtf8("b0001")).clearRangeEnd(),
                none -> none.setKey(ByteString.copyFromUtf8("x")));
        List<Integer> limits = Boolean.getBoolean("nightjar.fullSize")
                ? List.of(0, 1, 9, 10, 11, 149, 150, 249, 1000)
                : List.of(0, 10, 149);
        for (UnaryOperator<RangeRequest.Builder> range : ranges) {
            for (int limit : limits) {
                for (int options = 0; options < 16; options++) {
                    RangeRequest request = range.apply(allKeys(RangeRequest.Builder::clone).toBuilder())
                            .setLimit(limit)
                            .setKeysOnly((options & 1) != 0)
                            .setCountOnly((options & 2) != 0)
                            .setRevision((options & 4) != 0 ? oldRevision : 0)
                            .setSerializable((options & 8) != 0)
                            .build();
                    RangeResponse joined = join(chunks(request));
                    assertThat(joined)
                            .as("%s", request)
                            .isEqualTo(fresh.api().kv().range(request));
                }
            }
        }
    }

    @Test
    void chunks_of_small_values_start_at_ten_keys_and_double() {
        fill("a", 1000, 10);
        List<Integer> sizes = chunks(allKeys(all -> all)).stream()
                .map(RangeResponse::getKvsCount)
                .toList();
        assertThat(sizes).containsExactly(10, 20, 40, 80, 160, 320, 370);
        sizes = chunks(allKeys(all -> all.setLimit(100))).stream()
                .map(RangeResponse::getKvsCount)
                .toList();
        assertThat(sizes).containsExactly(10, 20, 40, 30);
        sizes = chunks(allKeys(all -> all.setLimit(30))).stream()
                .map(RangeResponse::getKvsCount)
                .toList();
        assertThat(sizes).containsExactly(10, 20);
        assertThat(chunks(allKeys(all -> all.setCountOnly(true)))).hasSize(1);
        assertThat(chunks(allKeys(all -> all.setKey(ByteString.copyFromUtf8("x")))))
                .hasSize(1);
    }

    @Test
    void long_stream_reads_one_revision_despite_concurrent_writes() {
        fill("k", 3000, 10_000);
        RangeRequest all = allKeys(request -> request);
        RangeResponse whole = fresh.api().kv().range(all);
        assertThat(whole.getKvsCount()).isEqualTo(3000);
        for (long revision : List.of(0L, fresh.api().revision())) {
            RangeRequest request = all.toBuilder().setRevision(revision).build();
            RangeResponse expected = fresh.api()
                    .kv()
                    .range(all.toBuilder()
                            .setRevision(whole.getHeader().getRevision())
                            .build());
            List<RangeResponse> chunks = new ArrayList<>();
            long startRevision = fresh.api().revision();
            Iterator<RangeStreamResponse> stream = fresh.api().kv().rangeStream(request);
            while (stream.hasNext()) {
                RangeStreamResponse chunk = stream.next();
                assertThat(chunk.getSerializedSize()).isLessThan(10 << 20);
                chunks.add(chunk.getRangeResponse());
                if (revision != 0) {
                    fresh.api().put("k0000", "written meanwhile " + chunks.size());
                    fresh.api().put("new" + chunks.size(), "");
                    var _ = fresh.api().delete("k2999");
                }
            }
            assertThat(chunks).hasSizeGreaterThan(2);
            RangeResponse joined = join(chunks);
            assertThat(joined.getHeader().getRevision()).isEqualTo(startRevision);
            assertThat(joined.toBuilder().clearHeader().build())
                    .isEqualTo(expected.toBuilder().clearHeader().build());
        }
    }

    @Test
    void stream_without_a_revision_stays_at_its_start_revision() {
        fill("k", 1500, 10_000);
        List<KeyValue> before = fresh.api().kv().range(allKeys(all -> all)).getKvsList();
        long revision = fresh.api().revision();
        List<RangeResponse> chunks = new ArrayList<>();
        Iterator<RangeStreamResponse> stream = fresh.api().kv().rangeStream(allKeys(all -> all));
        while (stream.hasNext()) {
            chunks.add(stream.next().getRangeResponse());
            fresh.api().put("k1499", "written meanwhile");
            fresh.api().put("l", "new");
        }
        RangeResponse joined = join(chunks);
        assertThat(joined.getKvsList()).isEqualTo(before);
        assertThat(joined.getCount()).isEqualTo(1500);
        assertThat(joined.getHeader().getRevision()).isEqualTo(revision);
    }

    @Test
    void compaction_past_the_stream_revision_fails_the_stream() {
        fill("k", 3000, 10_000);
        List<KeyValue> before = fresh.api().kv().range(allKeys(all -> all)).getKvsList();
        Iterator<RangeStreamResponse> stream = fresh.api().kv().rangeStream(allKeys(all -> all));
        List<KeyValue> received =
                new ArrayList<>(stream.next().getRangeResponse().getKvsList());
        fresh.api().put("k0000", "later");
        fresh.api().compact(fresh.api().put("k2999", "later"));
        assertThatThrownBy(() -> stream.forEachRemaining(
                        chunk -> received.addAll(chunk.getRangeResponse().getKvsList())))
                .hasMessage(COMPACTED);
        assertThat(received).hasSizeBetween(10, 2999).isEqualTo(before.subList(0, received.size()));
    }

    /** etcd sorts each chunk and resumes after its last key, which is not the greatest, so it repeats or skips keys. */
    @Test
    void sort_target_without_an_order_matches_unary_range() {
        for (int i = 0; i < 80; i++) {
            fresh.api()
                    .put(
                            "k%02d".formatted(i * 7 % 60),
                            "%02d".formatted(i * 11 % 30).repeat(30_000));
        }
        RangeRequest byValue = allKeys(all -> all.setSortTarget(RangeRequest.SortTarget.VALUE));
        if (!fresh.kind().isNightjar()) {
            assertThat(join(chunks(byValue))).isNotEqualTo(fresh.api().kv().range(byValue));
            return;
        }
        assertThat(chunks(byValue)).hasSizeGreaterThan(2).allMatch(chunk -> chunk.getSerializedSize() < 2_000_000);
        for (RangeRequest.SortTarget target :
                EnumSet.range(RangeRequest.SortTarget.VERSION, RangeRequest.SortTarget.VALUE)) {
            RangeRequest sorted = allKeys(all -> all.setSortTarget(target));
            for (RangeRequest.Builder request : List.of(
                    sorted.toBuilder(),
                    sorted.toBuilder().setLimit(1),
                    sorted.toBuilder().setLimit(59),
                    sorted.toBuilder().setLimit(60).setRevision(70),
                    sorted.toBuilder().setKeysOnly(true).setSerializable(true),
                    sorted.toBuilder().setCountOnly(true).setLimit(5),
                    sorted.toBuilder().setKey(ByteString.copyFromUtf8("k07")).clearRangeEnd(),
                    sorted.toBuilder().setKey(ByteString.copyFromUtf8("x")))) {
                assertThat(join(chunks(request.build())))
                        .as("%s", request)
                        .isEqualTo(fresh.api().kv().range(request.build()));
            }
        }
    }

    /** The Kubernetes API server sends this metadata. */
    @Test
    void stream_accepts_require_leader_metadata() {
        fill("a", 30, 10);
        Metadata metadata = new Metadata();
        metadata.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
        metadata.put(Metadata.Key.of("client-api-version", Metadata.ASCII_STRING_MARSHALLER), "3.7.0");
        List<RangeResponse> chunks = new ArrayList<>();
        fresh.api()
                .kv()
                .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(metadata))
                .rangeStream(allKeys(all -> all))
                .forEachRemaining(chunk -> chunks.add(chunk.getRangeResponse()));
        assertThat(join(chunks)).isEqualTo(fresh.api().kv().range(allKeys(all -> all)));
    }

    @Test
    void cancelled_streams_do_not_affect_later_ones() {
        fill("k", 1000, 10_000);
        for (int i = 0; i < 100; i++) {
            try (Context.CancellableContext context = Context.current().withCancellation()) {
                context.run(() -> {
                    KVGrpc.KVBlockingStub kv = fresh.api().kv();
                    assertThat(kv.rangeStream(allKeys(all -> all))
                                    .next()
                                    .getRangeResponse()
                                    .getKvsCount())
                            .isEqualTo(10);
                });
            }
        }
        assertThat(join(chunks(allKeys(all -> all))).getKvsCount()).isEqualTo(1000);
    }

    @Test
    void large_values_after_many_small_ones_do_not_produce_large_chunks() {
        fill("a", 2000, 10);
        for (int i = 0; i < 20; i++) {
            fresh.api().put(ByteString.copyFromUtf8("b%04d".formatted(i)), ByteString.copyFrom(new byte[1_000_000]));
        }
        List<RangeResponse> chunks = chunks(allKeys(all -> all));
        // etcd sizes each chunk from the previous one, so it sends all the large values in one chunk.
        if (fresh.kind().isNightjar()) {
            chunks.forEach(chunk -> assertThat(chunk.getSerializedSize()).isLessThan(4_000_000));
        }
        assertThat(join(chunks).getKvsCount()).isEqualTo(2020);
    }
}
