/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.TxnResponse;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.wire.testing.Polling;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Verifies that a running server releases deleted files, and a stopped server all files. */
@Timeout(180)
@Tag("full")
final class DataFileLifetimeTest {
    private static final Logger LOG = LoggerFactory.getLogger(DataFileLifetimeTest.class);
    private static final ByteString ALL = ByteString.copyFrom(new byte[] {0});
    private static final RangeRequest EVERYTHING =
            RangeRequest.newBuilder().setKey(ALL).setRangeEnd(ALL).build();

    /** Enough for a full range response to need several chunks. */
    private static final int KEYS = 100;

    @TempDir
    Path directory;

    private NightjarServer server;
    private ManagedChannel channel;

    @BeforeEach
    void start() throws Exception {
        server = NightjarServer.start(ServerConfig.of(Map.of(
                "data-dir", directory.resolve("data").toString(),
                "listen-peer-urls", "http://127.0.0.1:0",
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:0")));
        channel = NettyChannelBuilder.forAddress(server.clientAddresses().getFirst())
                .usePlaintext()
                .flowControlWindow(64 << 10)
                .maxInboundMessageSize(Integer.MAX_VALUE)
                .build();
    }

    @AfterEach
    void stop() {
        channel.shutdownNow();
        server.close();
    }

    private KVGrpc.KVBlockingStub kv() {
        return KVGrpc.newBlockingStub(channel);
    }

    private static ByteString key(int number) {
        return ByteString.copyFromUtf8("key" + number);
    }

    /** Returns a value filled with its revision. Sizes below and above a page take different code paths. */
    private static ByteString value(ByteString key, long revision) {
        byte[] value = new byte[key.byteAt(key.size() - 1) % 2 == 0 ? 100 : 25_000];
        Arrays.fill(value, (byte) revision);
        return ByteString.copyFrom(value);
    }

    private long write() {
        long revision = revision() + 1;
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int i = 0; i < KEYS; i++) {
            txn.addSuccessBuilder().getRequestPutBuilder().setKey(key(i)).setValue(value(key(i), revision));
        }
        return kv().txn(txn.build()).getHeader().getRevision();
    }

    private long revision() {
        return kv().range(EVERYTHING.toBuilder().setCountOnly(true).build())
                .getHeader()
                .getRevision();
    }

    private void compactAndDefragment(long revision) {
        compact(revision);
        defragment();
    }

    private void compact(long revision) {
        var _ = kv().compact(CompactionRequest.newBuilder()
                .setRevision(revision)
                .setPhysical(true)
                .build());
    }

    private void defragment() {
        var _ = MaintenanceGrpc.newBlockingStub(channel).defragment(DefragmentRequest.getDefaultInstance());
    }

    @Test
    void defragment_frees_the_disk_space_before_it_responds() throws IOException {
        write();
        Random random = new Random(1);
        for (int kind = 0; kind < 6; kind++) {
            read(kind, random);
        }
        List<String> before =
                filesInUse().stream().filter(line -> line.endsWith(".seg")).toList();

        compactAndDefragment(write());

        assertThat(before).isNotEmpty();
        assertThat(filesInUse()).doesNotContainAnyElementsOf(before);
        assertThat(deletedFilesInUse()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void stopped_server_has_no_file_mapped_or_open(boolean abort) throws IOException, InterruptedException {
        defragmentUnderStalledClients();

        if (abort) {
            server.abort();
        } else {
            channel.shutdownNow();
            server.close();
        }

        assertThat(filesInUse()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"wal", "store"})
    void failed_start_leaves_no_file_mapped_or_open(String damaged) throws IOException {
        write();
        compactAndDefragment(write());
        stop();
        try (Stream<Path> files = Files.walk(directory.resolve("data/member").resolve(damaged))) {
            // Without its segments the store fails late, after it has mapped other files.
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                if (damaged.equals("wal") || file.toString().endsWith(".seg")) {
                    Files.delete(file);
                }
            }
        }

        assertThatThrownBy(this::start).isInstanceOf(StartupException.class);

        assertThat(filesInUse()).isEmpty();
    }

    @Test
    void stalled_clients_release_deleted_files_when_they_disconnect() throws IOException, InterruptedException {
        defragmentUnderStalledClients();
        channel.shutdownNow();
        awaitNoDeletedFiles();
    }

    /** Starts a large range, a snapshot download and a watch that are never read, then defragments. */
    private void defragmentUnderStalledClients() throws IOException, InterruptedException {
        write();
        long revision = write();
        compact(revision);
        CountDownLatch started = new CountDownLatch(3);
        stall(KVGrpc.getRangeMethod(), EVERYTHING, started);
        stall(MaintenanceGrpc.getSnapshotMethod(), SnapshotRequest.getDefaultInstance(), started);
        stall(WatchGrpc.getWatchMethod(), watchFrom(revision, false), started);
        started.await();
        defragment();
        assertThat(deletedFilesInUse()).isNotEmpty();
    }

    private <Q, R> void stall(MethodDescriptor<Q, R> method, Q request, CountDownLatch started) {
        ClientCall<Q, R> call = channel.newCall(method, CallOptions.DEFAULT);
        call.start(
                new ClientCall.Listener<>() {
                    @Override
                    public void onHeaders(Metadata headers) {
                        started.countDown();
                    }
                },
                new Metadata());
        call.sendMessage(request);
        if (method.getType().clientSendsOneMessage()) {
            call.halfClose();
        }
    }

    @Test
    @Tag("faults")
    void clients_see_no_error_and_lose_no_event_while_files_are_unmapped() throws Exception {
        long seed = Long.getLong("nightjar.seed", 1);
        LOG.info("seed {}", seed);
        Random random = new Random(seed);
        write();
        AtomicBoolean stop = new AtomicBoolean();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            List<Future<?>> readers = new ArrayList<>();
            for (int i = 0; i < 3; i++) {
                Random readerRandom = new Random(random.nextLong());
                readers.add(threads.submit(() -> {
                    while (!stop.get()) {
                        read(readerRandom.nextInt(9), readerRandom);
                    }
                }));
            }
            try {
                for (int i = Integer.getInteger("nightjar.rounds", 8); i > 0; i--) {
                    write();
                    write();
                    long revision = write() - random.nextInt(3);
                    if (i % 2 == 0) {
                        compactAndDefragment(revision);
                    }
                }
            } finally {
                stop.set(true);
            }
            for (Future<?> reader : readers) {
                reader.get();
            }
        }
        compactAndDefragment(write());
        awaitNoDeletedFiles();
    }

    private void read(int kind, Random random) {
        switch (kind) {
            case 0 ->
                assertValues(
                        kv().range(RangeRequest.newBuilder()
                                .setKey(key(random.nextInt(KEYS)))
                                .build()),
                        1);
            case 1 -> assertValues(kv().range(EVERYTHING), KEYS);
            case 2 -> {
                TxnRequest.Builder txn = TxnRequest.newBuilder();
                txn.addSuccessBuilder().getRequestRangeBuilder().setKey(key(random.nextInt(KEYS)));
                txn.addSuccessBuilder().setRequestRange(EVERYTHING);
                TxnResponse response = kv().txn(txn.build());
                assertValues(response.getResponses(0).getResponseRange(), 1);
                assertValues(response.getResponses(1).getResponseRange(), KEYS);
            }
            case 3 -> {
                RangeRequest oneChunk = EVERYTHING.toBuilder().setLimit(3).build();
                kv().rangeStream(oneChunk).forEachRemaining(chunk -> assertValues(chunk.getRangeResponse(), 3));
            }
            case 4 -> {
                var maintenance = MaintenanceGrpc.newBlockingStub(channel);
                maintenance.snapshot(SnapshotRequest.getDefaultInstance()).forEachRemaining(_ -> {});
                var _ = maintenance.hashKV(HashKVRequest.getDefaultInstance());
            }
            case 5 -> abandonRange();
            default -> catchUp(random);
        }
    }

    private void abandonRange() {
        var _ = KVGrpc.newFutureStub(channel).range(EVERYTHING).cancel(true);
    }

    private static void assertValues(RangeResponse response, int count) {
        assertThat(response.getKvsList()).hasSize(count).allMatch(DataFileLifetimeTest::isIntact);
    }

    private static boolean isIntact(KeyValue kv) {
        return kv.getValue().equals(value(kv.getKey(), kv.getModRevision()));
    }

    private static WatchRequest watchFrom(long revision, boolean fragment) {
        WatchRequest.Builder request = WatchRequest.newBuilder();
        request.getCreateRequestBuilder()
                .setKey(ALL)
                .setRangeEnd(ALL)
                .setStartRevision(revision)
                .setFragment(fragment);
        return request.build();
    }

    /** Expects every event up to the current revision, or a prefix followed by a compaction cancel. */
    private void catchUp(Random random) {
        long last = revision();
        long first = Math.max(2, last - random.nextInt(4));
        var call = WatchGrpc.newBlockingV2Stub(channel).watch();
        try {
            call.write(watchFrom(first, random.nextBoolean()));
            for (long events = 0; events < (last - first + 1) * KEYS; ) {
                WatchResponse response = call.read();
                if (response.getCanceled()) {
                    assertThat(response.getCompactRevision()).isGreaterThan(first + events / KEYS);
                    return;
                }
                for (var event : response.getEventsList()) {
                    assertThat(event.getKv().getModRevision()).isEqualTo(first + events++ / KEYS);
                    assertThat(isIntact(event.getKv())).isTrue();
                }
            }
        } catch (InterruptedException | io.grpc.StatusException e) {
            throw new AssertionError(e);
        } finally {
            call.cancel("done", null);
        }
    }

    private void awaitNoDeletedFiles() {
        Polling.await()
                .pollInterval(Duration.ofMillis(50))
                .untilAsserted(() -> assertThat(deletedFilesInUse()).isEmpty());
    }

    /** Returns the files in the test directory that this process has mapped or open, according to {@code /proc}. */
    private List<String> filesInUse() throws IOException {
        assumeTrue(Files.exists(Path.of("/proc/self/maps")), "needs Linux");
        List<String> all = new ArrayList<>(Files.readAllLines(Path.of("/proc/self/maps")));
        try (DirectoryStream<Path> descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
            for (Path descriptor : descriptors) {
                try {
                    all.add(Files.readSymbolicLink(descriptor).toString());
                } catch (NoSuchFileException e) {
                    LOG.debug("{} was closed meanwhile", descriptor);
                }
            }
        }
        String prefix = directory.toRealPath() + "/";
        return all.stream().filter(line -> line.contains(prefix)).toList();
    }

    private List<String> deletedFilesInUse() throws IOException {
        return filesInUse().stream().filter(line -> line.endsWith("(deleted)")).toList();
    }
}
