/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MaintenanceGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.SnapshotRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchGrpc;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.server.StartupException;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A member whose store has a flipped bit stops, and never serves or applies the corrupt record. */
@Tag("full")
class CorruptMemberTest {
    private static final ByteString KEY = copyFromUtf8("key");
    private static final String VALUE = "the canary";
    private static final RangeRequest ALL = RangeRequest.newBuilder()
            .setKey(copyFromUtf8("a"))
            .setRangeEnd(copyFromUtf8("z"))
            .build();
    private static final TxnRequest COMPARE = TxnRequest.newBuilder()
            .addCompare(Compare.newBuilder()
                    .setKey(KEY)
                    .setTarget(Compare.CompareTarget.VALUE)
                    .setValue(copyFromUtf8(VALUE)))
            .build();

    enum Read {
        RANGE(channel -> kv(channel).range(RangeRequest.newBuilder().setKey(KEY).build())),
        CHUNKED_RANGE(channel -> kv(channel).range(ALL)),
        RANGE_STREAM(channel -> kv(channel).rangeStream(ALL).forEachRemaining(chunk -> {})),
        TXN(channel -> kv(channel).txn(COMPARE)),
        WATCH(CorruptMemberTest::watchFromTheStart),
        HASH(channel -> maintenance(channel).hashKV(HashKVRequest.getDefaultInstance())),
        SNAPSHOT(channel -> maintenance(channel)
                .snapshot(SnapshotRequest.getDefaultInstance())
                .forEachRemaining(chunk -> {}));

        @SuppressWarnings("ImmutableEnumChecker") // stateless lambdas
        private final Consumer<ManagedChannel> call;

        Read(Consumer<ManagedChannel> call) {
            this.call = call;
        }
    }

    enum Write {
        PREV_KV(channel -> kv(channel)
                .put(PutRequest.newBuilder().setKey(KEY).setPrevKv(true).build())),
        IGNORE_VALUE(channel -> kv(channel)
                .put(PutRequest.newBuilder().setKey(KEY).setIgnoreValue(true).build())),
        DELETE(channel -> kv(channel)
                .deleteRange(DeleteRangeRequest.newBuilder()
                        .setKey(KEY)
                        .setPrevKv(true)
                        .build()));

        @SuppressWarnings("ImmutableEnumChecker") // stateless lambdas
        private final Consumer<ManagedChannel> call;

        Write(Consumer<ManagedChannel> call) {
            this.call = call;
        }
    }

    private static KVGrpc.KVBlockingStub kv(ManagedChannel channel) {
        return KVGrpc.newBlockingStub(channel);
    }

    private static MaintenanceGrpc.MaintenanceBlockingStub maintenance(ManagedChannel channel) {
        return MaintenanceGrpc.newBlockingStub(channel);
    }

    /** Blocks until the first event for the key arrives. */
    private static void watchFromTheStart(ManagedChannel channel) {
        WatchRequest create = WatchRequest.newBuilder()
                .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY).setStartRevision(1))
                .build();
        var responses = ClientCalls.blockingServerStreamingCall(
                channel, WatchGrpc.getWatchMethod(), CallOptions.DEFAULT, create);
        while (responses.next().getEventsCount() == 0) {}
    }

    private static void call(LocalMember member, Consumer<ManagedChannel> call) {
        ManagedChannel channel = NettyChannelBuilder.forTarget(member.endpoint().substring("http://".length()))
                .usePlaintext()
                .build();
        try {
            call.accept(channel);
        } finally {
            channel.shutdownNow();
        }
    }

    private static ClusterSettings withoutScrubbing(int members) {
        return ClusterSettings.of(members).with("scrub-interval", "0");
    }

    /** Writes enough data for a chunked response and an index snapshot, then the key, and seals the segment. */
    private static void write(LocalMember member) {
        try (TextClient client = new TextClient(member)) {
            client.put("b", "x".repeat(700_000));
            client.put("c", "x".repeat(700_000));
            client.put(KEY.toStringUtf8(), VALUE);
        }
        call(member, channel -> maintenance(channel).defragment(DefragmentRequest.getDefaultInstance()));
    }

    /** Flips a bit of the value and returns the name of the file. */
    private static String flip(LocalMember member) throws IOException {
        try (Stream<Path> files = Files.walk(member.dataDirectory().resolve("member/store"))) {
            for (Path file :
                    files.filter(path -> path.toString().endsWith(".seg")).toList()) {
                int offset = Files.readString(file, ISO_8859_1).indexOf(VALUE);
                if (offset >= 0) {
                    try (RandomAccessFile bytes = new RandomAccessFile(file.toFile(), "rw")) {
                        bytes.seek(offset);
                        bytes.write(VALUE.charAt(0) ^ 1);
                    }
                    return String.valueOf(file.getFileName());
                }
            }
        }
        throw new AssertionError("the value is in no segment");
    }

    private static void assertStopsPermanently(LocalMember member, String file) {
        assertThat(member.stopped())
                .succeedsWithin(Duration.ofSeconds(30))
                .satisfies(cause -> assertThat(cause).hasStackTraceContaining(file + ", offset"));
        assertThatThrownBy(member::start)
                .isInstanceOf(StartupException.class)
                .hasMessageContainingAll(file + ", offset", "remove this member");
    }

    @ParameterizedTest
    @EnumSource
    void read_after_a_restart_fails_with_data_loss(Read read) throws Exception {
        try (LocalCluster cluster = LocalCluster.start(withoutScrubbing(1))) {
            LocalMember member = cluster.member(0);
            write(member);
            try (TextClient client = new TextClient(member)) {
                client.put("newest", ""); // a start reads the newest revision for its time
            }
            member.stop();
            String file = flip(member);
            member.start();

            assertThatThrownBy(() -> call(member, read.call)).hasMessage("DATA_LOSS: etcdserver: corrupt cluster");
            assertStopsPermanently(member, file);
        }
    }

    @ParameterizedTest
    @EnumSource
    void write_that_needs_the_record_stops_the_member(Write write) throws Exception {
        try (LocalCluster cluster = LocalCluster.start(withoutScrubbing(1))) {
            LocalMember member = cluster.member(0);
            write(member);
            String file = flip(member);

            assertThatThrownBy(() -> call(member, write.call)).isInstanceOf(StatusRuntimeException.class);
            assertStopsPermanently(member, file);
        }
    }

    @Test
    void follower_stops_on_a_compare_and_the_other_members_keep_serving() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(withoutScrubbing(3))) {
            LocalMember follower = cluster.member((cluster.leader() + 1) % 3);
            LocalMember healthy = cluster.member((follower.index() + 1) % 3);
            write(follower);
            String file = flip(follower);

            TxnRequest txn = COMPARE.toBuilder()
                    .addSuccess(RequestOp.newBuilder()
                            .setRequestPut(PutRequest.newBuilder().setKey(copyFromUtf8("branch"))))
                    .build();
            call(
                    healthy,
                    channel -> assertThat(kv(channel).txn(txn).getSucceeded()).isTrue());

            assertStopsPermanently(follower, file);
            try (TextClient client = new TextClient(healthy)) {
                client.put("later", "value");
                assertThat(client.get("key")).isEqualTo(VALUE);
            }
        }
    }

    @Test
    void scrubber_detects_corruption_without_a_read() throws Exception {
        try (LocalCluster cluster = LocalCluster.start(ClusterSettings.of(1).with("scrub-interval", "50ms"))) {
            LocalMember member = cluster.member(0);
            write(member);

            assertStopsPermanently(member, flip(member));
        }
    }
}
