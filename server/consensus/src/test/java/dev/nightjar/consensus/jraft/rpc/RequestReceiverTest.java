/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.ErrorResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.rpc.RpcResponseClosure;
import com.google.protobuf.Message;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.Transport.Channel;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class RequestReceiverTest {
    private static final MemberId SENDER = new MemberId(2);

    private final BlockingService service = new BlockingService();
    private final RequestReceiver receiver = new RequestReceiver(
            ConsensusConfig.of(new MemberId(1), List.of(), Path.of("wal"), Path.of("snap"), System::nanoTime),
            task -> Thread.ofVirtual().start(task),
            task -> Thread.ofVirtual().start(task),
            () -> 0,
            () -> 0,
            _ -> true,
            _ -> true,
            _ -> {});

    @BeforeEach
    void open() {
        receiver.open(service, service, _ -> {});
    }

    private static ByteBuffer append(long index, MemberId sender) {
        return PeerMessages.encode(AppendEntriesRequest.newBuilder()
                .setGroupId("g")
                .setServerId(PeerIds.peerOf(sender).toString())
                .setPeerId("m1:1")
                .setTerm(1)
                .setPrevLogIndex(index)
                .setPrevLogTerm(1)
                .setCommittedIndex(0)
                .build());
    }

    private static ByteBuffer vote() {
        return PeerMessages.encode(RequestVoteRequest.newBuilder()
                .setGroupId("g")
                .setServerId(PeerIds.peerOf(SENDER).toString())
                .setPeerId("m1:1")
                .setTerm(1)
                .setLastLogIndex(1)
                .setLastLogTerm(1)
                .setPreVote(false)
                .build());
    }

    private static Message awaitResponse(CompletableFuture<ByteBuffer> future) throws Exception {
        return PeerMessages.decode(future.get(60, TimeUnit.SECONDS));
    }

    private static int errorOf(CompletableFuture<ByteBuffer> future) throws Exception {
        return ((ErrorResponse) awaitResponse(future)).getErrorCode();
    }

    @Test
    void log_requests_are_handled_in_order_and_bounded() throws Exception {
        List<CompletableFuture<ByteBuffer>> responses = new ArrayList<>();
        int sent = RequestReceiver.MAX_LOG_REQUESTS + 50;
        for (int i = 0; i < sent; i++) {
            responses.add(receiver.receive(SENDER, Channel.LOG, append(i, SENDER)));
        }
        assertThat(errorOf(responses.getLast())).isEqualTo(RaftError.EBUSY.getNumber());
        CompletableFuture<ByteBuffer> other =
                receiver.receive(new MemberId(3), Channel.LOG, append(1000, new MemberId(3)));
        service.release.countDown();
        assertThat(awaitResponse(other)).isInstanceOf(AppendEntriesResponse.class);
        int handled = 0;
        for (CompletableFuture<ByteBuffer> future : responses) {
            handled += awaitResponse(future) instanceof AppendEntriesResponse ? 1 : 0;
        }
        assertThat(handled).isBetween(RequestReceiver.MAX_LOG_REQUESTS, sent - 1);
        synchronized (service.appended) {
            assertThat(service.appended.stream().filter(index -> index < 1000))
                    .isSorted()
                    .hasSize(handled);
        }
    }

    @Test
    void control_requests_over_the_limit_are_rejected_until_capacity_is_released() throws Exception {
        List<CompletableFuture<ByteBuffer>> responses = new ArrayList<>();
        for (int i = 0; i < RequestReceiver.MAX_CONTROL_REQUESTS; i++) {
            responses.add(receiver.receive(SENDER, Channel.CONTROL, vote()));
        }
        assertThat(errorOf(receiver.receive(SENDER, Channel.CONTROL, vote()))).isEqualTo(RaftError.EBUSY.getNumber());
        service.release.countDown();
        for (CompletableFuture<ByteBuffer> future : responses) {
            assertThat(awaitResponse(future)).isInstanceOf(RequestVoteResponse.class);
        }
        assertThat(awaitResponse(receiver.receive(SENDER, Channel.CONTROL, vote())))
                .isInstanceOf(RequestVoteResponse.class);
    }

    @Test
    void blocked_heartbeats_leave_capacity_for_votes() throws Exception {
        for (int i = 0; i < RequestReceiver.MAX_CONTROL_REQUESTS; i++) {
            var _ = receiver.receive(SENDER, Channel.CONTROL, append(0, SENDER));
        }
        CompletableFuture<ByteBuffer> vote = receiver.receive(SENDER, Channel.CONTROL, vote());
        service.release.countDown();
        assertThat(awaitResponse(vote)).isInstanceOf(RequestVoteResponse.class);
    }

    @Test
    void spoofed_sender_is_rejected() throws Exception {
        service.release.countDown();
        assertThat(errorOf(receiver.receive(SENDER, Channel.LOG, append(1, new MemberId(3)))))
                .isEqualTo(RaftError.EINTERNAL.getNumber());
        synchronized (service.appended) {
            assertThat(service.appended).isEmpty();
        }
    }

    @Test
    void malformed_request_is_rejected() throws Exception {
        assertThat(errorOf(receiver.receive(SENDER, Channel.LOG, ByteBuffer.allocate(100))))
                .isEqualTo(RaftError.EREQUEST.getNumber());
        ByteBuffer notARequest = PeerMessages.encode(
                AppendEntriesResponse.newBuilder().setTerm(1).setSuccess(true).build());
        assertThat(errorOf(receiver.receive(SENDER, Channel.LOG, notARequest)))
                .isEqualTo(RaftError.EINTERNAL.getNumber());
    }

    @Test
    void malformed_requests_do_not_flood_the_log() throws Exception {
        Logger logger = (Logger) LoggerFactory.getLogger(RequestReceiver.class);
        ListAppender<ILoggingEvent> lines = new ListAppender<>();
        lines.start();
        logger.addAppender(lines);
        logger.setLevel(Level.WARN);
        try {
            for (int i = 0; i < 200; i++) {
                var _ = awaitResponse(receiver.receive(SENDER, Channel.CONTROL, ByteBuffer.allocate(100)));
                var _ = awaitResponse(receiver.receive(SENDER, Channel.LOG, append(1, new MemberId(3))));
            }
        } finally {
            logger.setLevel(null);
            logger.detachAppender(lines);
        }
        assertThat(lines.list).as("the 1st, 2nd, 4th ... 128th of each error").hasSize(16);
    }

    @Test
    void closed_receiver_rejects_requests() throws Exception {
        receiver.close();
        assertThat(errorOf(receiver.receive(SENDER, Channel.CONTROL, vote())))
                .isEqualTo(RaftError.EHOSTDOWN.getNumber());
    }

    /** A service that blocks every request until it is released. */
    private static final class BlockingService implements RaftServerService, BarrierRpc.Handler {
        private final CountDownLatch release = new CountDownLatch(1);
        private final List<Long> appended = new ArrayList<>();

        private void await() {
            try {
                release.await();
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }

        @Override
        public Message handlePreVoteRequest(RequestVoteRequest request) {
            return handleRequestVoteRequest(request);
        }

        @Override
        public Message handleRequestVoteRequest(RequestVoteRequest request) {
            await();
            return RequestVoteResponse.newBuilder().setTerm(1).setGranted(true).build();
        }

        @Override
        public Message handleAppendEntriesRequest(AppendEntriesRequest request, RpcRequestClosure done) {
            await();
            synchronized (appended) {
                appended.add(request.getPrevLogIndex());
            }
            return AppendEntriesResponse.newBuilder()
                    .setTerm(1)
                    .setSuccess(true)
                    .build();
        }

        @Override
        public Message handleInstallSnapshot(InstallSnapshotRequest request, RpcRequestClosure done) {
            throw new UnsupportedOperationException();
        }

        @Override
        public Message handleTimeoutNowRequest(TimeoutNowRequest request, RpcRequestClosure done) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void handleReadIndexRequest(ReadIndexRequest request, RpcResponseClosure<ReadIndexResponse> done) {
            throw new UnsupportedOperationException();
        }

        @Override
        public long term() {
            return 3;
        }

        @Override
        public CompletableFuture<Long> readIndex(MemberId requester, long requesterTerm) {
            return CompletableFuture.completedFuture(7L);
        }
    }
}
