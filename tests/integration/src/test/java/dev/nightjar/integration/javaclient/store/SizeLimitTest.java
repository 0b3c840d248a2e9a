/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Bytes;
import dev.nightjar.CompactedException;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.KeyRange;
import dev.nightjar.LocalCache;
import dev.nightjar.Op;
import dev.nightjar.ResponseTooLargeException;
import dev.nightjar.Store;
import dev.nightjar.Subscription;
import dev.nightjar.Watch;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What can never fit fails with a permanent error that names the remedy, and what just fits works. */
@Tag("java-client")
@Timeout(120)
class SizeLimitTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    private static final String BUDGET = "memory-budget-bytes=" + (40 << 20);
    private static final int LIMIT_BYTES = (40 << 20) / 6;
    private static final KeyRange KEYS = KeyRange.prefix("a/");

    /** Fills {@link #KEYS} to within a kilobyte of the limit. */
    private static void fill(Store store) {
        IntStream.range(0, 7).forEach(i -> store.put("a/" + i, "x".repeat((LIMIT_BYTES - 1000) / 7)));
    }

    private static void assertTooLarge(ThrowingCallable request, String... texts) {
        assertThatThrownBy(request)
                .isInstanceOf(ResponseTooLargeException.class)
                .hasMessageContainingAll(texts);
    }

    @Test
    void embedded_read_above_the_limit_fails_for_good_and_can_be_scanned_or_cached() {
        try (Backend server = new Backend(Backend.Kind.EMBEDDED, BUDGET)) {
            Store store = server.store();
            fill(store);
            assertThat(store.range(KEYS).entries()).hasSize(7);

            store.put("a/last", "x".repeat(1000));

            assertTooLarge(() -> store.range(KEYS), "" + LIMIT_BYTES, "memory budget", "scan");
            assertThatThrownBy(() -> store.txn(Op.when().then(Op.range(KEYS))))
                    .isInstanceOf(ResponseTooLargeException.class)
                    .hasMessageNotContaining("executed");
            assertThatThrownBy(store.async().range(Op.range(KEYS))::join)
                    .hasCauseInstanceOf(ResponseTooLargeException.class);
            assertThat(store.scan(KEYS)).hasSize(8);
            assertThat(store.cache(Subscription.of(KEYS)).asMap()).hasSize(8);
        }
    }

    @Test
    void embedded_write_with_too_large_a_result_says_that_it_was_executed() {
        try (Backend server = new Backend(Backend.Kind.EMBEDDED, BUDGET)) {
            Store store = server.store();
            fill(store);
            assertThat(store.delete(Op.delete(KEYS).withPrevious()).previous()).hasSize(7);
            fill(store);
            Recorder watch =
                    Recorder.subscribe(store, Watch.of(KEYS).withPrevious()).request(Long.MAX_VALUE);

            assertTooLarge(
                    () -> store.txn(Op.when().then(Op.put("a/last", "x".repeat(1000)), Op.range(KEYS))), "executed");
            assertThat(store.get("a/last")).isPresent();
            assertTooLarge(() -> store.delete(Op.delete(KEYS).withPrevious()), "executed");
            assertThat(store.range(KEYS).entries()).isEmpty();

            assertThat(watch.error.join())
                    .isInstanceOf(CompactedException.class)
                    .hasMessageContainingAll("memory budget", "read the keys again");
        }
    }

    @Test
    void value_above_the_limit_ends_an_embedded_cache_and_reaches_a_client() {
        try (Backend server = new Backend(Backend.Kind.EMBEDDED, BUDGET, "max-request-bytes=" + (30 << 20))) {
            Store store = server.store();
            Store remote = server.connect(server.client()).store();
            LocalCache cache = store.cache(Subscription.of(KEYS));
            long revision = store.put("a/1", "x".repeat(LIMIT_BYTES - 1000)).revision();
            assertThat(cache.awaitRevision(revision).get("a/1")).isPresent();

            store.put("a/1", "x".repeat(20 << 20));
            remote.put("a/1", "y".repeat(20 << 20));

            assertTooLarge(() -> store.cache(Subscription.of(KEYS)), "memory budget");
            assertTooLarge(() -> store.scan(KEYS), "memory budget");
            Await.until("the cache fails", TIMEOUT, () -> cache.state() == LocalCache.State.FAILED);
            assertThat(remote.get("a/1")).isPresent();
        }
    }

    @Test
    void asynchronous_request_above_the_limit_for_all_requests_is_invalid() {
        try (Backend server = new Backend(Backend.Kind.EMBEDDED)) {
            Op.Put huge = Op.put(Bytes.of("a"), Bytes.of(new byte[128 << 20]));

            assertThatThrownBy(server.store().async().put(huge)::join)
                    .hasCauseInstanceOf(InvalidRequestException.class);
        }
    }

    @Test
    void response_above_half_of_a_clients_heap_fails_for_good(@TempDir Path directory) {
        try (Backend server = new Backend(Backend.Kind.CLIENT)) {
            IntStream.range(0, 40).forEach(i -> server.store().put("a/" + i, "x".repeat(1_000_000)));

            run(directory, "-Xmx64m", SmallClient.class.getName(), server.clientUrl());
        }
    }

    @Test
    void sort_above_the_servers_heap_fails_for_good(@TempDir Path directory) {
        run(directory, "-Xmx44m", SmallServer.class.getName());
    }

    private static void run(Path directory, String... arguments) {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        List<String> command =
                new ArrayList<>(List.of(java, "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path")));
        command.addAll(List.of(arguments));
        Commands.Result result = Commands.tryRun(directory, TIMEOUT, command, Map.of());
        assertThat(result.exitCode()).as(result.errors()).isZero();
    }

    /** Has no memory budget, under which the key index would be full before a sort is too large. */
    static final class SmallServer {
        private SmallServer() {}

        static void main() {
            try (Backend server = new Backend(Backend.Kind.EMBEDDED, "max-txn-ops=1000")) {
                Store store = server.store();
                for (int first = 0; first < 270_000; first += 1000) {
                    List<Op> puts = IntStream.range(first, first + 1000)
                            .<Op>mapToObj(i -> Op.put("a/" + i, ""))
                            .toList();
                    store.txn(new Op.Txn(List.of(), puts, List.of()));
                }
                Op.Range sorted = Op.range(KEYS).withAscending(Op.Range.Sort.VERSION);

                assertTooLarge(() -> store.range(sorted), "sorting", "limit");
                assertTooLarge(() -> store.txn(Op.when().then(Op.put("b", ""), sorted)), "sorting", "executed");
                assertThat(store.get("b")).isPresent();
                assertThat(store.range(sorted.withLimit(10)).entries()).hasSize(10);
            }
        }
    }

    /** Exits with an error if an assertion fails. */
    static final class SmallClient {
        private SmallClient() {}

        static void main(String[] arguments) {
            try (NightjarClient client = NightjarClient.builder()
                    .endpoints(arguments[0])
                    .failoverTimeout(TIMEOUT)
                    .build()) {
                Store store = client.store().withTimeout(TIMEOUT);
                assertThat(store.range(Op.range(KEYS).withLimit(10)).entries()).hasSize(10);
                assertTooLarge(() -> store.range(KEYS), "half of the heap", "scan");
                assertThat(store.scan(KEYS)).hasSize(40);
                assertTooLarge(() -> store.delete(Op.delete(KEYS).withPrevious()), "executed");
                assertThat(store.range(KEYS).entries()).isEmpty();
            }
        }
    }
}
