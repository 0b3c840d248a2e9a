/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.v1.AdminGrpc;
import dev.nightjar.proto.v1.DescribeStandbyRequest;
import dev.nightjar.proto.v1.HistoryGrpc;
import dev.nightjar.proto.v1.KeyRange;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.LogRequest;
import dev.nightjar.proto.v1.PromoteStandbyRequest;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A standby of another Nightjar server in this JVM. The suite {@code standby} has etcd as the source, and the faults. */
@Timeout(120)
final class StandbyTest {

    private static final ByteString ZERO = ByteString.copyFrom(new byte[1]);

    private final Path directory;
    private final Deque<Runnable> cleanup = new ArrayDeque<>();

    private record Server(NightjarServer server, ManagedChannel channel) {

        String url() {
            return server.clientUrls().getFirst().toString();
        }

        long put(String key, int bytes) {
            var request = PutRequest.newBuilder()
                    .setKey(ByteString.copyFromUtf8(key))
                    .setValue(ByteString.copyFrom(new byte[bytes]));
            return KVGrpc.newBlockingStub(channel)
                    .put(request.build())
                    .getHeader()
                    .getRevision();
        }

        long revision(boolean serializable) {
            var request = RangeRequest.newBuilder().setKey(ZERO).setSerializable(serializable);
            return KVGrpc.newBlockingStub(channel)
                    .range(request.build())
                    .getHeader()
                    .getRevision();
        }

        void compact(long revision) {
            var _ = KVGrpc.newBlockingStub(channel)
                    .compact(
                            CompactionRequest.newBuilder().setRevision(revision).build());
        }

        List<LogEntry> log() {
            var request = LogRequest.newBuilder()
                    .setRange(KeyRange.newBuilder().setKey(ZERO).setRangeEnd(ZERO));
            return HistoryGrpc.newBlockingStub(channel).log(request.build()).getEntriesList();
        }

        StandbyStatus status() {
            return AdminGrpc.newBlockingStub(channel)
                    .describeStandby(DescribeStandbyRequest.getDefaultInstance())
                    .getStandby();
        }

        StandbyStatus promote(boolean force) {
            return AdminGrpc.newBlockingStub(channel)
                    .promoteStandby(
                            PromoteStandbyRequest.newBuilder().setForce(force).build())
                    .getStandby();
        }
    }

    StandbyTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @AfterEach
    void close() {
        cleanup.forEach(Runnable::run);
    }

    private ServerConfig config(String name, String... settings) throws ConfigException {
        Map<String, String> flags = new HashMap<>(Map.of(
                "data-dir", directory.resolve(name).toString(),
                "listen-peer-urls", "http://127.0.0.1:0",
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:0"));
        for (String setting : settings) {
            flags.put(setting.split("=", 2)[0], setting.split("=", 2)[1]);
        }
        return ServerConfig.of(flags);
    }

    private Server start(String name, String... settings) throws Exception {
        NightjarServer server = NightjarServer.start(config(name, settings));
        cleanup.push(server::close);
        ManagedChannel channel = NettyChannelBuilder.forAddress(
                        server.clientAddresses().getFirst())
                .usePlaintext()
                .build();
        cleanup.push(channel::shutdownNow);
        return new Server(server, channel);
    }

    private static ConditionFactory eventually() {
        return await().atMost(Duration.ofSeconds(90));
    }

    @Test
    void keeps_times_and_authors_and_takes_over() throws Exception {
        Server source = start("source");
        var _ = source.put("in the snapshot", 1);
        Server standby = start("standby", "standby-of=" + source.url());
        eventually().until(() -> standby.status().getVerifiedRevision() > 0);

        assertThat(source.put("in the stream", 1)).isEqualTo(standby.revision(false));
        assertThat(standby.log()).hasSize(2).isEqualTo(source.log());
        assertThatThrownBy(() -> standby.put("k", 1))
                .hasMessage("FAILED_PRECONDITION: nightjar: this cluster is a read-only standby of " + source.url());
        assertThatThrownBy(() -> standby.promote(true)).hasMessageContaining("the source is available");
        assertThatThrownBy(() -> source.promote(false)).hasMessageContaining("not a standby");

        assertThat(standby.promote(false).getWaitingFor(0)).isEqualTo(source.url());
        assertThatThrownBy(() -> source.put("k", 1)).hasMessageContaining("corrupt cluster");
        assertThat(standby.put("k", 1)).isEqualTo(4);
        assertThatThrownBy(() -> standby.promote(true)).hasMessageContaining("still running");

        source.server.abort();
        assertThat(standby.promote(true).getState()).isEqualTo(State.DETACHED);
        assertThat(standby.promote(false).getState()).isEqualTo(State.DETACHED);
        assertThat(standby.revision(false)).isEqualTo(4);
    }

    @Test
    @Tag("full")
    void waits_at_its_quota_until_the_source_has_compacted() throws Exception {
        Server source = start("source");
        Server standby = start("standby", "standby-of=" + source.url(), "quota-backend-bytes=" + (2 << 20));
        eventually().until(() -> standby.status().getVerifiedRevision() > 0);

        eventually()
                .until(() -> source.put("k", 1 << 20) > 0
                        && standby.status().getError().contains("--quota-backend-bytes"));
        var _ = source.put("k", 1 << 20);
        long revision = source.put("k", 1);
        assertThat(standby.revision(true)).isLessThan(revision);
        assertThatThrownBy(() -> standby.revision(false)).hasMessageContaining("not following");

        source.compact(revision);
        eventually().until(() -> standby.status().getVerifiedRevision() == revision);
        assertThat(standby.server.compactedRevision()).isEqualTo(revision);
    }

    @Test
    void serves_only_its_status_until_it_has_the_data() throws Exception {
        Server source = start("source");
        var _ = source.put("k", 1 << 20);
        Server standby = start("standby", "standby-of=" + source.url(), "quota-backend-bytes=" + (1 << 20));

        eventually().until(() -> standby.status().getError().contains("does not fit"));
        assertThatThrownBy(() -> standby.revision(true)).hasMessageContaining("has not copied its source yet");
        assertThatThrownBy(() -> standby.promote(true)).hasMessageContaining("has not copied its source yet");
    }

    @ParameterizedTest
    @CsvSource({
        "standby-user=root, --standby-user requires --standby-of",
        "standby-of=etcd, invalid --standby-of: bad endpoint",
        "standby-of=http://root:secret@etcd:1, must not contain a user or password",
        "standby-of=etcd:1 standby-cert=c, both --standby-cert and --standby-key",
        "standby-of=etcd:1 standby-user=root, both --standby-user and --standby-password-file",
        "standby-of=etcd:1 root-password-file=f, cannot be combined with --root-password-file",
        "standby-of=etcd:1 backup-url=file:///backup backup-restore=always, cannot be combined with --backup-restore"
    })
    void invalid_flags_are_rejected(String settings, String message) {
        assertThatThrownBy(() -> config("data", settings.split(" ", -1)))
                .hasMessageContaining(message)
                .hasMessageNotContaining("secret");
    }
}
