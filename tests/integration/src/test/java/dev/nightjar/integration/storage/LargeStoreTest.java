/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A store with many keys must recover completely and quickly after a kill. */
@OnEveryServer(ClusterSize.ONE)
@Tag("faults")
class LargeStoreTest {
    private static final Logger LOG = LoggerFactory.getLogger(LargeStoreTest.class);
    private static final int KEYS = 200_000;

    /** One of these attempts must be fast enough. */
    private static final int MAX_ATTEMPTS = 3;

    /** Several times the usual duration, to allow for a busy machine. The measured time is logged. */
    private static final Duration MAX_RECOVERY_TIME = Duration.ofSeconds(20);

    @RegisterExtension
    final FreshServer fresh;

    LargeStoreTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    @Test
    @Timeout(value = 10, unit = TimeUnit.MINUTES)
    void two_hundred_thousand_keys_are_served_soon_after_a_kill() {
        long revision = fresh.api()
                .fill(KEYS, i -> ApiClient.putRequest("key %09d".formatted(i), ByteString.copyFromUtf8("value " + i)));
        Duration recoveryTime = killAndStart(revision);
        for (int i = 1; i < MAX_ATTEMPTS && recoveryTime.compareTo(MAX_RECOVERY_TIME) >= 0; i++) {
            recoveryTime = killAndStart(revision);
        }
        assertThat(recoveryTime).as("time to the first response").isLessThan(MAX_RECOVERY_TIME);
    }

    private Duration killAndStart(long revision) {
        fresh.server().kill();
        long startNanos = System.nanoTime();
        fresh.server().start();
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            RangeRequest.Builder all =
                    RangeRequest.newBuilder().setKey(ApiClient.ZERO).setRangeEnd(ApiClient.ZERO);
            long count = api.kv().range(all.setCountOnly(true).build()).getCount();
            Duration elapsed = Duration.ofNanos(System.nanoTime() - startNanos);
            LOG.info("{}: {} keys served {} ms after launch", fresh.kind(), count, elapsed.toMillis());
            assertThat(count).isEqualTo(KEYS);
            assertThat(api.revision()).isEqualTo(revision);
            return elapsed;
        }
    }
}
