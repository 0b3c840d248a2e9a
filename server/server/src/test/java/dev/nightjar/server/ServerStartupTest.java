/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import com.google.protobuf.ByteString;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Tests the settings that apply only during startup. */
@Timeout(300)
final class ServerStartupTest {
    @TempDir
    Path directory;

    private final Logger logger = (Logger) LoggerFactory.getLogger("dev.nightjar");
    private final BlockingQueue<String> messages = new LinkedBlockingQueue<>();
    private final AppenderBase<ILoggingEvent> appender = new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
            messages.add(event.getMessage());
        }
    };

    @BeforeEach
    void listen() {
        appender.start();
        logger.setLevel(Level.INFO);
        logger.addAppender(appender);
    }

    @AfterEach
    void stopListening() {
        logger.detachAppender(appender);
        logger.setLevel(null);
    }

    private NightjarServer start(Map<String, String> flags) throws Exception {
        Map<String, String> all = new HashMap<>(Map.of(
                "data-dir", directory.resolve("data").toString(),
                "listen-peer-urls", "http://127.0.0.1:0",
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:0"));
        all.putAll(flags);
        return NightjarServer.start(ServerConfig.of(all));
    }

    private void awaitMessage(String message) throws InterruptedException {
        String next = messages.poll(1, TimeUnit.MINUTES);
        while (next != null && !next.equals(message)) {
            next = messages.poll(1, TimeUnit.MINUTES);
        }
        assertThat(next).isEqualTo(message);
    }

    @Test
    void startup_defragments_only_above_the_threshold() throws Exception {
        try (NightjarServer server = start(Map.of())) {
            ManagedChannel channel = NettyChannelBuilder.forAddress(
                            server.clientAddresses().getFirst())
                    .usePlaintext()
                    .build();
            KVGrpc.KVBlockingStub keys = KVGrpc.newBlockingStub(channel);
            long revision = 0;
            for (int i = 0; i < 3; i++) {
                revision = keys.put(PutRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8("k"))
                                .setValue(ByteString.copyFrom(new byte[1 << 20]))
                                .build())
                        .getHeader()
                        .getRevision();
            }
            var _ = keys.compact(CompactionRequest.newBuilder()
                    .setRevision(revision)
                    .setPhysical(true)
                    .build());
            channel.shutdownNow();
        }

        try (NightjarServer _ = start(Map.of("bootstrap-defrag-threshold-megabytes", "1000"))) {
            awaitMessage("Skipping defragmentation");
        }
        try (NightjarServer _ = start(Map.of("bootstrap-defrag-threshold-megabytes", "1"))) {
            awaitMessage("finished defragmenting directory");
        }
    }

    @Test
    void servers_share_a_port_if_both_set_reuse_port() throws Exception {
        try (NightjarServer first = start(Map.of("socket-reuse-port", "true"))) {
            String url = "http://127.0.0.1:"
                    + ((InetSocketAddress) first.clientAddresses().getFirst()).getPort();
            Map<String, String> same = new HashMap<>(Map.of(
                    "data-dir", directory.resolve("second").toString(),
                    "listen-client-urls", url,
                    "advertise-client-urls", url));
            assertThatThrownBy(() -> start(same)).hasMessageContaining("address already in use");

            same.put("socket-reuse-port", "true");
            try (NightjarServer second = start(same)) {
                assertThat(second.clientAddresses()).isEqualTo(first.clientAddresses());
            }
        }
    }

    @Test
    void failed_join_creates_no_data_directory() throws Exception {
        assertThatThrownBy(() -> start(Map.of("initial-cluster-state", "existing")))
                .isInstanceOf(StartupException.class)
                .hasMessageStartingWith("cannot fetch cluster info from peer urls: could not retrieve cluster"
                        + " information from the given URLs");
        assertThat(Files.exists(directory.resolve("data"))).isFalse();

        start(Map.of()).close();
        start(Map.of("discovery-srv", "example.com")).close(); // ignored once there is data
    }

    @Test
    void initial_cluster_is_validated_only_on_the_first_start() throws Exception {
        Map<String, String> wrong = Map.of("initial-cluster", "other=http://h:1");
        assertThatThrownBy(() -> start(wrong))
                .isInstanceOf(StartupException.class)
                .hasMessage("couldn't find local name \"default\" in the initial cluster configuration");
        assertThat(Files.exists(directory.resolve("data"))).isFalse();

        start(Map.of()).close();
        start(wrong).close();
    }
}
