/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.KVGrpc;
import dev.nightjar.api.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.api.etcdserverpb.LeaseGrpc;
import dev.nightjar.api.etcdserverpb.PutRequest;
import dev.nightjar.api.etcdserverpb.PutResponse;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Counts round trips between members. The delay is long enough to outweigh the CPU time on a busy machine. */
@Tag("full")
@Timeout(120)
class DistanceTest {
    private static final Duration ONE_WAY_DELAY = Duration.ofMillis(150);

    private final List<ManagedChannel> channels = new ArrayList<>();
    private LocalCluster cluster;
    private int leader;

    @BeforeEach
    void start() throws Exception {
        cluster = LocalCluster.start(ClusterSettings.of(3).with("election-timeout", "3000"));
        leader = cluster.leader();
    }

    @AfterEach
    void stop() {
        channels.forEach(ManagedChannel::shutdownNow);
        cluster.close();
    }

    private ManagedChannel connect(int member) throws Exception {
        String target = cluster.member(member).endpoint().substring("http://".length());
        ManagedChannel channel =
                NettyChannelBuilder.forTarget(target).usePlaintext().build();
        channels.add(channel);
        var _ = put(channel, ByteString.EMPTY).get();
        return channel;
    }

    private void addLatency(int member) {
        for (int other = 0; other < 3; other++) {
            cluster.firewall().delay(member, other, ONE_WAY_DELAY);
            cluster.firewall().delay(other, member, ONE_WAY_DELAY);
        }
    }

    private static ListenableFuture<PutResponse> put(ManagedChannel channel, ByteString value) {
        return KVGrpc.newFutureStub(channel)
                .withDeadlineAfter(60, TimeUnit.SECONDS)
                .put(PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("key"))
                        .setValue(value)
                        .build());
    }

    /** Returns the median put latency in round trips, for writers whose starts are staggered within one round trip. */
    private static double roundTripsPerPut(ManagedChannel channel) throws Exception {
        int writers = 10;
        var starts = Executors.newScheduledThreadPool(writers);
        try (ExecutorService _ = starts) {
            Callable<Long> timedPut = () -> {
                long start = System.nanoTime();
                var _ = put(channel, ByteString.EMPTY).get();
                return System.nanoTime() - start;
            };
            List<Future<Long>> puts = new ArrayList<>();
            for (int i = 0; i < writers; i++) {
                puts.add(starts.schedule(timedPut, i * ONE_WAY_DELAY.toNanos() / writers, TimeUnit.NANOSECONDS));
            }
            List<Long> nanos = new ArrayList<>();
            for (Future<Long> put : puts) {
                nanos.add(put.get());
            }
            nanos.sort(null);
            return nanos.get(writers / 2) / (2.0 * ONE_WAY_DELAY.toNanos());
        }
    }

    /** Takes the best of three runs, because load on the machine can only add latency. */
    private static void assertRoundTrips(ManagedChannel channel, int expected) throws Exception {
        double best = Double.MAX_VALUE;
        for (int run = 0; run < 3 && best > expected + 0.4; run++) {
            best = Math.min(best, roundTripsPerPut(channel));
        }
        assertThat(best).isBetween((double) expected, expected + 0.4);
    }

    @Test
    void concurrent_puts_take_as_many_round_trips_as_on_etcd() throws Exception {
        int follower = (leader + 1) % 3;
        ManagedChannel toLeader = connect(leader);
        ManagedChannel toFollower = connect(follower);

        addLatency(follower);
        assertRoundTrips(toFollower, 1); // the leader commits with its nearby follower

        addLatency(leader);
        assertRoundTrips(toLeader, 1);
        assertRoundTrips(toFollower, 2);
    }

    @Test
    void lease_command_overtakes_a_burst_of_puts() throws Exception {
        ManagedChannel channel = connect(leader);
        RangeRequest read = RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("key"))
                .setSerializable(true)
                .build();
        Runnable awaitArrival = () -> KVGrpc.newBlockingStub(channel).range(read);
        // Nothing commits, so the congestion window stays at 1 MiB and the other puts queue up.
        cluster.member((leader + 1) % 3).disk().freeze();
        cluster.member((leader + 2) % 3).disk().freeze();
        List<Future<PutResponse>> puts = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            puts.add(put(channel, ByteString.copyFrom(new byte[40_000])));
            awaitArrival.run();
        }

        var grant = LeaseGrpc.newFutureStub(channel)
                .leaseGrant(LeaseGrantRequest.newBuilder().setTTL(60).build());
        awaitArrival.run();
        cluster.members().forEach(member -> member.disk().repair());

        assertThat(grant.get().getHeader().getRevision())
                .isLessThan(puts.get(40).get().getHeader().getRevision());
    }

    @Test
    void burst_of_puts_completes_within_the_request_timeout() throws Exception {
        ManagedChannel channel = connect(leader);
        addLatency(leader);
        ByteString value = ByteString.copyFrom(new byte[40_000]);
        List<ListenableFuture<PutResponse>> puts =
                IntStream.range(0, 500).mapToObj(_ -> put(channel, value)).toList();
        for (Future<PutResponse> put : puts) {
            var _ = put.get(); // at four entries per round trip they would time out
        }
    }
}
