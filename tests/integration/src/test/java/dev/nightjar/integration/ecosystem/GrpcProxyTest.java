/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ProxyProcess;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.WatchResponse;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Watches through {@code etcd grpc-proxy}. The proxy coalesces two watchers of a range, and cancels the upstream watch
 * of one of them, as soon as header revisions indicate that it has caught up with the other.
 */
@OnEveryServer
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class GrpcProxyTest {
    @RegisterExtension
    final FreshServer fresh;

    GrpcProxyTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @ParameterizedTest
    @CsvSource({"200, 1000", "900, 1000", "1500, 1000", "20, 1000000"})
    void coalesced_watcher_receives_every_event(int events, int valueBytes, @TempDir Path directory)
            throws IOException {
        assumeTrue(events <= 1000 || fresh.kind().isNightjar(), "etcd loses events beyond 1,000 revisions");
        ByteString value = ByteString.copyFrom(new byte[valueBytes]);
        fresh.api().putConcurrently(events, i -> ApiClient.putRequest("k/" + i, value));
        try (ProxyProcess proxy = ProxyProcess.grpcProxy(fresh.server().endpoint(), directory);
                ApiClient api = new ApiClient(proxy.endpoint());
                WatchCall existing = WatchCall.open(api);
                WatchCall joining = WatchCall.open(api)) {
            existing.createAndAwait(WatchCall.prefix("k/"));
            joining.createAndAwait(WatchCall.prefix("k/").setStartRevision(1));
            List<Long> first = revisions(List.of(joining.next()));
            long last = fresh.api().put("k/last", "");

            assertThat(revisionsUpTo(last, existing)).containsExactly(last);
            assertThat(revisionsUpTo(last, joining)).isEqualTo(range(first.getLast() + 1, last));
            assertThat(first).isEqualTo(range(2, first.getLast()));
        }
    }

    private static List<Long> revisionsUpTo(long last, WatchCall call) {
        return revisions(call.until(response -> revisions(List.of(response)).contains(last)));
    }

    private static List<Long> revisions(List<WatchResponse> responses) {
        return responses.stream()
                .flatMap(response -> response.getEventsList().stream())
                .map(event -> event.getKv().getModRevision())
                .toList();
    }

    private static List<Long> range(long first, long last) {
        return LongStream.rangeClosed(first, last).boxed().toList();
    }
}
