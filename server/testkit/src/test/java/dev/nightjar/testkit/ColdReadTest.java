/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Named.named;

import com.google.common.collect.Iterators;
import com.google.common.collect.Lists;
import com.google.common.util.concurrent.Futures;
import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.proto.etcdserverpb.LeaseTimeToLiveRequest;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.ResponseOp;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.v1.KeyValue;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.proto.v3electionpb.CampaignRequest;
import dev.nightjar.proto.v3electionpb.ElectionGrpc;
import dev.nightjar.proto.v3electionpb.LeaderRequest;
import dev.nightjar.proto.v3lockpb.LockGrpc;
import dev.nightjar.proto.v3lockpb.LockRequest;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.AbstractStub;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * A read that needs the disk delays only its own caller. The disk is blocked, so a bystander that waited for it would
 * never be served. All calls share one connection, and therefore one event loop. No two tests write the same cold key.
 */
@Timeout(120)
@Tag("faults")
final class ColdReadTest {
    private static final int TIMEOUT_SECONDS = 30;
    private static final int COLD_KEYS = 4000;

    /** Too many to list on the event loop. */
    private static final int HOT_KEYS = 1100;

    /** More than there are reader threads. */
    private static final int CALLERS = 4;

    private static final ByteString VALUE = bytes("v".repeat(2000));
    private static final ByteString LARGE_VALUE = bytes("w".repeat(60_000));
    private static final long LEASE = 7;

    private static LocalCluster cluster;
    private static LocalPageCache cache;
    private static ManagedChannel channel;
    private static ExecutorService clients;
    private static long hotRevision;
    private static long largeRevision;

    @BeforeAll
    static void start() throws Exception {
        clients = Executors.newCachedThreadPool();
        // The scrubber's reads would be counted with those of the callers.
        cluster = LocalCluster.start(ClusterSettings.of(1).with("scrub-interval", "0"));
        cache = cluster.member(0).disk().pageCache();
        channel = connect();
        var _ = LeaseGrpc.newBlockingStub(channel)
                .leaseGrant(
                        LeaseGrantRequest.newBuilder().setID(LEASE).setTTL(3600).build());
        write(List.of(put("large", LARGE_VALUE), put("large-watched", LARGE_VALUE), put("\0", VALUE)));
        write(Stream.of("election/7", "lock/7", "leased/1", "leased/2")
                .map(key -> put(key, VALUE).setLease(LEASE))
                .toList());
        List<PutRequest.Builder> cold = new ArrayList<>(puts("cold/", COLD_KEYS, VALUE));
        Collections.shuffle(cold, new Random(1));
        write(cold);
        write(puts("ordered/", 1500, VALUE));
        largeRevision = kv().put(put("skipped", VALUE).build()).getHeader().getRevision();
        for (int i = 0; i < 10; i++) {
            write(puts("skipped/" + i, 20, LARGE_VALUE));
        }
        write(puts("hot/", HOT_KEYS, bytes("hot")));
        hotRevision = kv().put(put("watched", VALUE).build()).getHeader().getRevision();
        // A restart empties the in-memory history, so that watchers catch up from the files.
        channel.shutdownNow();
        cluster.member(0).stop();
        cluster.member(0).start();
        channel = connect();
    }

    private static ManagedChannel connect() {
        return NettyChannelBuilder.forTarget(cluster.member(0).endpoint().substring("http://".length()))
                .usePlaintext()
                .build();
    }

    @AfterAll
    static void stop() {
        channel.shutdownNow();
        clients.close();
        cluster.close();
    }

    @BeforeEach
    void evictAllButHotKeys() throws Exception {
        cache.evict();
        serveBystander();
    }

    @AfterEach
    void repair() {
        cluster.member(0).disk().repair();
        await(() -> cache.waitingReads() == 0);
    }

    static Stream<Named<Callable<ByteString>>> reads() {
        return Stream.of(
                named("get", () -> kv().range(get("cold/0001")).getKvs(0).getValue()),
                named(
                        "small range",
                        () -> kv().range(list("cold/", 400)).getKvs(399).getValue()),
                named(
                        "large range",
                        () -> kv().range(list("cold/", 1500)).getKvs(1499).getValue()),
                named(
                        "range stream",
                        () -> Iterators.getLast(kv().rangeStream(list("cold/", 5)))
                                .getRangeResponse()
                                .getKvs(0)
                                .getValue()),
                named("read-only transaction", () -> firstValue(txn(op(get("cold/0002"))))),
                named(
                        "range in a write transaction",
                        () -> firstValue(txn(op(list("cold/", 5)), op(put("other", VALUE))))),
                named(
                        "range of two keys in a write transaction",
                        () -> firstValue(txn(
                                op(get("cold/0003").toBuilder()
                                        .setRangeEnd(bytes("cold/0005"))
                                        .build()),
                                op(put("other", VALUE))))),
                named("subscription", () -> snapshot("cold/0100", "cold/0400")),
                named(
                        "catch-up",
                        () -> firstEvent(watch("cold/0006").setStartRevision(2), () -> {})
                                .getKv()
                                .getValue()),
                named("campaign", ColdReadTest::campaign));
    }

    @ParameterizedTest
    @MethodSource("reads")
    void cold_reads_delay_no_bystander(Callable<ByteString> read) throws Exception {
        assertThat(whileDiskIsBlocked(CALLERS, read)).containsOnly(VALUE);
    }

    static Stream<Named<Callable<ByteString>>> previousValues() {
        return Stream.of(
                named(
                        "put",
                        () -> kv().put(put("cold/3000", bytes("new"))
                                        .setPrevKv(true)
                                        .build())
                                .getPrevKv()
                                .getValue()),
                named(
                        "delete",
                        () -> kv().deleteRange(
                                        delete("cold/3001").setPrevKv(true).build())
                                .getPrevKvs(0)
                                .getValue()),
                named(
                        "put in a transaction",
                        () -> txn(op(put("cold/3002", bytes("new")).setPrevKv(true)))
                                .getResponsePut()
                                .getPrevKv()
                                .getValue()),
                named(
                        "delete in a transaction",
                        () -> txn(RequestOp.newBuilder()
                                        .setRequestDeleteRange(
                                                delete("cold/3003").setPrevKv(true))
                                        .build())
                                .getResponseDeleteRange()
                                .getPrevKvs(0)
                                .getValue()),
                named("synced watcher", () -> overwriteWatched("cold/3004")),
                named("recent watcher", () -> {
                    long revision = kv().put(put("cold/3005", bytes("new")).build())
                            .getHeader()
                            .getRevision();
                    return firstEvent(watch("cold/3005").setPrevKv(true).setStartRevision(revision), () -> {})
                            .getPrevKv()
                            .getValue();
                }));
    }

    @ParameterizedTest
    @MethodSource("previousValues")
    void cold_previous_value_delays_no_bystander(Callable<ByteString> write) throws Exception {
        assertThat(whileDiskIsBlocked(1, write)).containsOnly(VALUE);
    }

    @Test
    void large_previous_value_of_a_watcher_delays_no_bystander() throws Exception {
        assertThat(whileDiskIsBlocked(1, () -> overwriteWatched("large-watched")))
                .containsOnly(LARGE_VALUE);
    }

    @Test
    void cold_value_behind_a_cached_header_delays_no_bystander() throws Exception {
        var _ = kv().range(get("large").toBuilder().setKeysOnly(true).build());

        assertThat(whileDiskIsBlocked(
                        1, () -> kv().range(get("large")).getKvs(0).getValue()))
                .containsOnly(LARGE_VALUE);
    }

    @Test
    void lock_with_a_cold_key_delays_no_bystander() throws Exception {
        LockRequest request =
                LockRequest.newBuilder().setName(bytes("lock")).setLease(LEASE).build();

        assertThat(whileDiskIsBlocked(
                        1,
                        () -> timed(LockGrpc.newBlockingStub(channel))
                                .lock(request)
                                .getKey()))
                .containsOnly(bytes("lock/7"));
    }

    @Test
    void revisions_and_versions_are_compared_without_the_disk() {
        long revision = kv().range(get("cold/3006")).getKvs(0).getModRevision();
        cache.evict();
        cache.freezeReads();
        Compare key = Compare.newBuilder().setKey(bytes("cold/3006")).build();
        TxnRequest update = TxnRequest.newBuilder()
                .addCompare(key.toBuilder().setTarget(Compare.CompareTarget.MOD).setModRevision(revision))
                .addCompare(
                        key.toBuilder().setTarget(Compare.CompareTarget.CREATE).setCreateRevision(revision))
                .addCompare(key.toBuilder().setRangeEnd(bytes("cold0")).setVersion(1))
                .addSuccess(op(put("cold/3006", VALUE)))
                .addFailure(op(get("cold/3006")))
                .build();

        assertThat(kv().txn(update).getSucceeded()).isTrue();
        assertThat(kv().txn(update).getSucceeded()).isFalse();
    }

    @Test
    void keys_are_detached_from_their_lease_without_the_disk() {
        cache.freezeReads();

        write(List.of(put("leased/1", VALUE)));
        var _ = kv().deleteRange(delete("leased/2").build());

        var request =
                LeaseTimeToLiveRequest.newBuilder().setID(LEASE).setKeys(true).build();
        assertThat(LeaseGrpc.newBlockingStub(channel).leaseTimeToLive(request).getKeysList())
                .containsOnly(bytes("election/7"), bytes("lock/7"));
    }

    @Test
    void liveness_check_does_not_need_the_disk() throws Exception {
        cache.freezeReads();
        HttpRequest request = HttpRequest.newBuilder(
                        URI.create(cluster.member(0).endpoint() + "/livez"))
                .version(HttpClient.Version.HTTP_1_1)
                .timeout(Duration.ofSeconds(TIMEOUT_SECONDS))
                .build();

        try (HttpClient http = HttpClient.newHttpClient()) {
            assertThat(http.send(request, BodyHandlers.discarding()).statusCode())
                    .isEqualTo(200);
        }
    }

    @Test
    void random_reads_load_only_the_pages_around_their_records() {
        long before = cache.readBytes();

        var _ = kv().range(list("cold/", 100));

        assertThat(cache.readBytes() - before).isBetween(100 * 2000L, 100 * 9000L);
    }

    static Stream<Named<Callable<?>>> scans() {
        return Stream.of(
                named("range in write order", () -> kv().range(list("ordered/", 1500))),
                named("catch-up", () -> firstEvent(watch("watched").setStartRevision(2), () -> {})),
                named(
                        "catch-up past large values",
                        () -> firstEvent(watch("watched").setStartRevision(largeRevision), () -> {})),
                named(
                        "hash",
                        () -> MaintenanceGrpc.newBlockingStub(channel).hashKV(HashKVRequest.getDefaultInstance())),
                named(
                        "backup",
                        () -> Iterators.size(MaintenanceGrpc.newBlockingStub(channel)
                                .snapshot(SnapshotRequest.getDefaultInstance()))));
    }

    @ParameterizedTest
    @MethodSource("scans")
    void sequential_reads_are_large(Callable<?> scan) throws Exception {
        long reads = cache.reads();
        long bytes = cache.readBytes();

        scan.call();

        assertThat((cache.readBytes() - bytes) / (cache.reads() - reads)).isGreaterThan(200_000);
    }

    /** Serves a bystander while the callers wait for the disk, and returns their results. */
    private static List<ByteString> whileDiskIsBlocked(int callers, Callable<ByteString> call) throws Exception {
        cache.freezeReads();
        List<Future<ByteString>> calls = new ArrayList<>();
        while (calls.size() < callers) {
            calls.add(clients.submit(call));
            await(() -> cache.waitingReads() == calls.size());
        }
        serveBystander();
        assertThat(calls).noneMatch(Future::isDone);
        cache.thawReads();
        return calls.stream().map(Futures::getUnchecked).toList();
    }

    /** Needs the event loop, the apply thread, a reader thread and a history reader, but only hot keys. */
    private static void serveBystander() throws Exception {
        write(List.of(put("bystander", VALUE)));
        assertThat(kv().range(get("hot/0000")).getCount()).isOne();
        assertThat(kv().range(list("hot/", HOT_KEYS)).getKvsCount()).isEqualTo(HOT_KEYS);
        assertThat(snapshot("hot/", "hot0")).isEqualTo(bytes("hot"));
        assertThat(overwriteWatched("bystander")).isEqualTo(VALUE);
        assertThat(firstEvent(watch("watched").setStartRevision(hotRevision), () -> {})
                        .getKv()
                        .getValue())
                .isEqualTo(VALUE);
    }

    private static ByteString campaign() {
        var election = timed(ElectionGrpc.newBlockingStub(channel));
        var _ = election.campaign(CampaignRequest.newBuilder()
                .setName(bytes("election"))
                .setLease(LEASE)
                .setValue(VALUE)
                .build());
        return election.leader(
                        LeaderRequest.newBuilder().setName(bytes("election")).build())
                .getKv()
                .getValue();
    }

    /** Checks that a subscription's snapshot has every key once, and returns its first value. */
    private static ByteString snapshot(String from, String end) throws Exception {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder();
        request.addRangesBuilder().setKey(bytes(from)).setRangeEnd(bytes(end));
        var call = timed(SubscriptionGrpc.newBlockingV2Stub(channel)).subscribe(request.build());
        List<KeyValue> kvs = new ArrayList<>();
        for (var response = call.read(); !response.hasSynced(); response = call.read()) {
            kvs.addAll(response.getSnapshot().getKvsList());
        }
        call.cancel("done", null);
        long count = kv().range(get(from).toBuilder()
                        .setRangeEnd(bytes(end))
                        .setCountOnly(true)
                        .build())
                .getCount();
        assertThat(kvs).hasSize((int) count);
        return kvs.getFirst().getValue();
    }

    /** Returns the previous value that a synced watcher receives. */
    private static ByteString overwriteWatched(String key) throws Exception {
        return firstEvent(watch(key).setPrevKv(true), () -> write(List.of(put(key, bytes("new")))))
                .getPrevKv()
                .getValue();
    }

    private static Event firstEvent(WatchCreateRequest.Builder watcher, Runnable onCreated) throws Exception {
        var call = timed(WatchGrpc.newBlockingV2Stub(channel)).watch();
        try {
            call.write(WatchRequest.newBuilder().setCreateRequest(watcher).build());
            assertThat(call.read().getCreated()).isTrue();
            onCreated.run();
            return call.read().getEvents(0);
        } finally {
            call.cancel("done", null);
        }
    }

    private static void await(Callable<Boolean> condition) {
        Awaitility.await()
                .pollInterval(Duration.ofMillis(5))
                .atMost(Duration.ofSeconds(TIMEOUT_SECONDS))
                .until(condition);
    }

    private static void write(List<PutRequest.Builder> puts) {
        Lists.partition(puts, 50)
                .forEach(part -> txn(part.stream().map(ColdReadTest::op).toArray(RequestOp[]::new)));
    }

    /** Returns the response to the first operation. */
    private static ResponseOp txn(RequestOp... ops) {
        return kv().txn(TxnRequest.newBuilder().addAllSuccess(List.of(ops)).build())
                .getResponses(0);
    }

    private static ByteString firstValue(ResponseOp range) {
        return range.getResponseRange().getKvs(0).getValue();
    }

    private static RequestOp op(RangeRequest range) {
        return RequestOp.newBuilder().setRequestRange(range).build();
    }

    private static RequestOp op(PutRequest.Builder put) {
        return RequestOp.newBuilder().setRequestPut(put).build();
    }

    private static List<PutRequest.Builder> puts(String prefix, int count, ByteString value) {
        return IntStream.range(0, count)
                .mapToObj(i -> put(String.format(Locale.ROOT, "%s%04d", prefix, i), value))
                .toList();
    }

    private static PutRequest.Builder put(String key, ByteString value) {
        return PutRequest.newBuilder().setKey(bytes(key)).setValue(value);
    }

    private static DeleteRangeRequest.Builder delete(String key) {
        return DeleteRangeRequest.newBuilder().setKey(bytes(key));
    }

    private static RangeRequest get(String key) {
        return RangeRequest.newBuilder().setKey(bytes(key)).build();
    }

    private static RangeRequest list(String prefix, int limit) {
        return get(prefix).toBuilder()
                .setRangeEnd(bytes(prefix + "~"))
                .setLimit(limit)
                .build();
    }

    private static WatchCreateRequest.Builder watch(String key) {
        return WatchCreateRequest.newBuilder().setKey(bytes(key));
    }

    private static KVGrpc.KVBlockingStub kv() {
        return timed(KVGrpc.newBlockingStub(channel));
    }

    private static <S extends AbstractStub<S>> S timed(S stub) {
        return stub.withDeadlineAfter(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    private static ByteString bytes(String text) {
        return ByteString.copyFromUtf8(text);
    }
}
