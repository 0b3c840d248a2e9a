/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.nightjar.bootstrap.datadir.MemberDisk;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.WatchCreateRequest;
import dev.nightjar.proto.etcdserverpb.WatchRequest;
import dev.nightjar.replication.testing.ServerThreads;
import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.inprocess.InProcessResponses;
import io.netty.channel.EventLoop;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Injects errors into the threads of a server. */
@SuppressWarnings("NullAway.Init")
class ThreadFailureTest {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final ByteString KEY = ByteString.copyFromUtf8("acknowledged");

    private final Error error = new OutOfMemoryError("Cannot reserve 1 bytes of direct buffer memory");
    private final CompletableFuture<EventLoop> loop = new CompletableFuture<>();
    private volatile @Nullable String failingWriter;
    private volatile @Nullable Error handlerError;
    private ServerConfig config;
    private NightjarServer server;
    private InProcessResponses watch;

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        String url = "http://127.0.0.1:0";
        config = ServerConfig.of(Map.of(
                "data-dir",
                directory.toString(),
                "listen-client-urls",
                url,
                "advertise-client-urls",
                url,
                "listen-peer-urls",
                url));
        var environment = new ServerEnvironment(
                _ -> newLoops(),
                (_, network) -> network,
                new FailingDisk(),
                (_, handler) -> (call, headers) -> {
                    if (handlerError != null) {
                        throw handlerError;
                    }
                    return handler.start(call, headers);
                },
                null,
                InstantSource.system(),
                List.of());
        server = NightjarServer.start(config, new Metrics(), environment);
        assertThat(put(KEY).take(TIMEOUT_NANOS)).isNotNull();
        watch = call(
                "Watch/Watch",
                WatchRequest.newBuilder()
                        .setCreateRequest(WatchCreateRequest.newBuilder().setKey(KEY))
                        .build());
        assertThat(watch.take(TIMEOUT_NANOS)).isNotNull();
    }

    @AfterEach
    void stop() {
        server.abort();
    }

    @ParameterizedTest
    @ValueSource(strings = {"immediate", "delayed", "periodic"})
    void error_in_an_event_loop_task_stops_the_server(String kind) throws Exception {
        Runnable task = () -> {
            throw error;
        };
        switch (kind) {
            case "delayed" -> {
                var _ = loop.join().schedule(task, 1, TimeUnit.MILLISECONDS);
            }
            case "periodic" -> {
                var _ = loop.join().scheduleWithFixedDelay(task, 1, 1, TimeUnit.MILLISECONDS);
            }
            default -> loop.join().execute(task);
        }
        assertThat(awaitStopAndRestart()).isSameAs(error);
    }

    @ParameterizedTest
    @ValueSource(strings = {"logmanager", "fsmcaller"})
    void error_on_the_log_or_apply_thread_stops_the_server(String thread) throws Exception {
        failingWriter = thread;
        InProcessResponses pending = put(ByteString.copyFromUtf8("pending"));

        assertThat(awaitStopAndRestart()).isSameAs(error);
        assertThat(pending.take(TIMEOUT_NANOS)).isNull();
    }

    @ParameterizedTest
    @ValueSource(strings = {"nodeimpl", "readonlyservice", "fsmcaller"})
    @Tag("full")
    void death_of_a_jraft_thread_stops_the_server(String queue) throws Exception {
        Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> thread.getName().contains(queue + "-disruptor"))
                .forEach(Thread::interrupt);

        assertThat(awaitStopAndRestart()).isNotNull();
    }

    @Test
    void failed_class_initializer_in_a_call_stops_the_server() throws Exception {
        handlerError = new ExceptionInInitializerError();
        assertThat(put(KEY).take(TIMEOUT_NANOS)).isNull();

        assertThat(awaitStopAndRestart()).isSameAs(handlerError);
    }

    @Test
    void lack_of_direct_memory_in_a_call_fails_only_that_call() throws Exception {
        handlerError = error;
        assertThat(put(KEY).take(TIMEOUT_NANOS)).isNull();
        handlerError = null;

        assertThat(put(KEY).take(TIMEOUT_NANOS)).isNotNull();
        assertThat(server.leaderTerm()).isPositive();
    }

    private Throwable awaitStopAndRestart() throws Exception {
        Throwable cause = server.stopped().get(TIMEOUT_NANOS, TimeUnit.NANOSECONDS);
        assertThat(server.leaderTerm()).isZero();
        server.close();
        assertThat(watch.status()).isNotNull();
        assertThatThrownBy(() ->
                        SocketChannel.open(server.clientAddresses().getFirst()).close())
                .isInstanceOf(ConnectException.class);
        ServerThreads.awaitExit();

        server = NightjarServer.start(config);
        byte[] range =
                call("KV/Range", RangeRequest.newBuilder().setKey(KEY).build()).take(TIMEOUT_NANOS);
        assertThat(RangeResponse.parseFrom(range).getCount()).isOne();
        return cause;
    }

    private InProcessResponses put(ByteString key) {
        return call("KV/Put", PutRequest.newBuilder().setKey(key).build());
    }

    private InProcessResponses call(String method, Message request) {
        return server.inProcess().call("etcdserverpb." + method, Map.of(), request.toByteArray());
    }

    private EventLoops newLoops() {
        EventLoops loops = EventLoops.create(1);
        loop.complete(loops.all().getFirst());
        return loops;
    }

    private final class FailingDisk implements MemberDisk {
        @Override
        public FileSystem log(Predicate<IOException> reclaimer) {
            return new ForwardingFileSystem(FileSystem.real(reclaimer)) {
                @Override
                protected void beforeChange(Path path) {
                    String writer = failingWriter;
                    if (writer != null && Thread.currentThread().getName().contains(writer)) {
                        throw error;
                    }
                }
            };
        }

        @Override
        public FileSystem store(Predicate<IOException> reclaimer) {
            return log(reclaimer);
        }
    }
}
