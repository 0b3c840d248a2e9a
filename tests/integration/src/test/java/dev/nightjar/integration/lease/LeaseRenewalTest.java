/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.lease;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.KeepAliveCall;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantResponse;
import dev.nightjar.proto.etcdserverpb.LeaseKeepAliveResponse;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

@OnEveryServer
class LeaseRenewalTest {
    private static final int RACES = 150;

    /** Exceeds the number of responses that the server sends before it has read all requests. */
    private static final int PIPELINED_REQUESTS = 5000;

    /** The herd renews more leases in total than the limit on pending proposals. */
    private static final int HERD_STREAMS = 20;

    private static final int LEASES_PER_STREAM = 1000;
    private static final long HERD_TTL_SECONDS = 1000;

    @RegisterExtension
    final FreshServer fresh;

    LeaseRenewalTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    private void revoke(long lease) {
        var _ = fresh.api()
                .lease()
                .leaseRevoke(LeaseRevokeRequest.newBuilder().setID(lease).build());
    }

    @Test
    void responses_arrive_in_request_order() {
        long live = fresh.api().grant(100);
        long revokedLease = fresh.api().grant(100);
        revoke(revokedLease);
        try (KeepAliveCall call = KeepAliveCall.open(fresh.api())) {
            List<Long> requested = new ArrayList<>();
            for (int i = 0; i < PIPELINED_REQUESTS; i++) {
                requested.add(i % 7 == 0 ? revokedLease : live);
                call.send(requested.getLast());
            }
            for (long id : requested) {
                LeaseKeepAliveResponse response = call.next();
                assertThat(response.getID()).isEqualTo(id);
                assertThat(response.getTTL()).isEqualTo(id == live ? 100 : 0);
            }
        }
    }

    @Test
    void stream_completes_with_ok_after_half_close() {
        long lease = fresh.api().grant(100);
        try (KeepAliveCall call = KeepAliveCall.open(fresh.api())) {
            call.send(lease);
            call.halfClose();
            assertThat(call.next().getTTL()).isEqualTo(100);
            assertThat(call.awaitEnd().getCode()).isEqualTo(Status.Code.OK);
        }
    }

    @Test
    void revoked_lease_is_never_renewed() {
        for (int race = 0; race < RACES; race++) {
            long lease = fresh.api().grant(100);
            try (KeepAliveCall racing = KeepAliveCall.open(fresh.api());
                    KeepAliveCall after = KeepAliveCall.open(fresh.api())) {
                CompletableFuture<Void> revoked = CompletableFuture.runAsync(() -> revoke(lease));
                while (!revoked.isDone()) {
                    assertThat(racing.renew(lease)).isIn(0L, 100L);
                }
                revoked.join();
                assertThat(after.renew(lease)).isZero();
            }
        }
    }

    @Test
    @Tag("overload")
    void renewal_burst_is_served_without_blocking_writes() {
        grantHerd();
        long first = 1;
        Await.until(
                "part of the TTL has elapsed",
                Duration.ofMinutes(1),
                () -> fresh.api().timeToLive(first) < HERD_TTL_SECONDS - 2);
        List<KeepAliveCall> calls = new ArrayList<>();
        for (int stream = 0; stream < HERD_STREAMS; stream++) {
            KeepAliveCall call = KeepAliveCall.open(fresh.api());
            calls.add(call);
            for (int i = 0; i < LEASES_PER_STREAM; i++) {
                call.send(1 + stream * LEASES_PER_STREAM + i);
            }
        }
        fresh.api().put("a", "1");
        for (KeepAliveCall call : calls) {
            for (int i = 0; i < LEASES_PER_STREAM; i++) {
                assertThat(call.next().getTTL()).isEqualTo(HERD_TTL_SECONDS);
            }
            call.close();
        }
    }

    private void grantHerd() {
        ArrayDeque<ListenableFuture<LeaseGrantResponse>> responses = new ArrayDeque<>();
        for (int id = 1; id <= HERD_STREAMS * LEASES_PER_STREAM; id++) {
            responses.add(fresh.api()
                    .asyncLease()
                    .leaseGrant(LeaseGrantRequest.newBuilder()
                            .setID(id)
                            .setTTL(HERD_TTL_SECONDS)
                            .build()));
            if (responses.size() == 1000) {
                var _ = Futures.getUnchecked(responses.remove());
            }
        }
        responses.forEach(Futures::getUnchecked);
    }
}
