/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.admin;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.mvcc.MvccStore;
import dev.nightjar.mvcc.WriteTxn;
import dev.nightjar.mvcc.scan.UsageScan;
import dev.nightjar.proto.v1.DescribeUsageRequest;
import dev.nightjar.proto.v1.DescribeUsageResponse;
import dev.nightjar.proto.v1.KeyUsage;
import dev.nightjar.proto.v1.PrefixUsage;
import dev.nightjar.proto.v1.Usage;
import dev.nightjar.replication.testing.TestStore;
import dev.nightjar.services.FakeCall;
import dev.nightjar.services.UnaryCall;
import dev.nightjar.wire.memory.ResourcePool;
import io.grpc.Status;
import io.netty.channel.DefaultEventLoop;
import io.netty.util.concurrent.GlobalEventExecutor;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.function.ToLongFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
final class UsageServerTest {
    /** Too many for a few slices, on any machine. */
    private static final int MANY_KEYS = 100_000;

    private static final DescribeUsageRequest ALL = DescribeUsageRequest.getDefaultInstance();

    @TempDir
    Path directory;

    private final Queue<Runnable> readers = new ArrayDeque<>();
    private final List<Long> delaysNanos = new ArrayList<>();

    /** Runs its tasks at once, on the test's thread. */
    private final DefaultEventLoop loop = new DefaultEventLoop() {
        @Override
        public void execute(Runnable task) {
            task.run();
        }

        @Override
        public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
            delaysNanos.add(unit.toNanos(delay));
            task.run();
            return GlobalEventExecutor.INSTANCE.schedule(() -> {}, 0, unit);
        }
    };

    private MvccStore store;
    private UsageServer server;

    @BeforeEach
    void open() throws IOException {
        store = TestStore.open(directory);
        server = new UsageServer(1, store, ResourcePool.unlimited(), -1, readers::add, Duration.ofHours(1));
    }

    @AfterEach
    void close() throws IOException {
        store.close();
    }

    @Test
    void report_matches_a_model_that_keeps_all_prefixes() throws IOException {
        Random random = new Random(Long.getLong("nightjar.seed", 1));
        for (int i = 0; i < 3000; i++) {
            StringBuilder key = new StringBuilder();
            random.ints(1 + random.nextInt(7), 0, 7).forEach(index -> key.append("ab//:\0\u00ff".charAt(index)));
            WriteTxn txn = store.begin();
            if (random.nextInt(5) == 0) {
                var _ = txn.delete(key.toString().getBytes(ISO_8859_1), new byte[0]);
            } else {
                txn.put(key.toString().getBytes(ISO_8859_1), ByteBuffer.allocate(random.nextInt(3) * 100), 0);
            }
            txn.end();
        }
        TestStore.commit(store);
        for (int i = 0; i < 40; i++) {
            check(
                    List.of("", "", "/", "a", "a/", "\u00ff").get(random.nextInt(6)),
                    1 + random.nextInt(4),
                    1 + random.nextInt(random.nextBoolean() ? 10 : UsageReport.MAX_LIMIT),
                    random.nextBoolean() ? "/" : ":");
        }
    }

    private void check(String prefix, int depth, int limit, String separator) throws IOException {
        Map<String, Usage> keys = keySizes(prefix);
        Map<String, Usage> prefixes = new TreeMap<>();
        keys.forEach((key, usage) -> {
            int end = key.indexOf(separator, prefix.length() + 1);
            for (int level = 0; level < depth && end >= 0; level++, end = key.indexOf(separator, end + 1)) {
                prefixes.merge(key.substring(0, end + 1), usage, UsageServerTest::sum);
            }
        });
        List<Map.Entry<String, Usage>> largest = top(prefixes, UsageServerTest::size, limit);

        DescribeUsageResponse response = describe(DescribeUsageRequest.newBuilder()
                .setPrefix(ByteString.copyFrom(prefix, ISO_8859_1))
                .setDepth(depth)
                .setLimit(limit)
                .setSeparator(ByteString.copyFromUtf8(separator)));

        assertThat(response.getPrefixesList())
                .map(row -> Map.entry(row.getPrefix().toString(ISO_8859_1), row.getUsage()))
                .containsExactlyInAnyOrderElementsOf(largest);
        assertThat(response.getOmittedPrefixes()).isEqualTo(prefixes.size() - largest.size());
        assertThat(response.getTotal())
                .isEqualTo(keys.values().stream().reduce(Usage.getDefaultInstance(), UsageServerTest::sum));
        assertThat(response.getOther())
                .isEqualTo(keys.entrySet().stream()
                        .filter(key ->
                                largest.stream().noneMatch(row -> key.getKey().startsWith(row.getKey())))
                        .map(Map.Entry::getValue)
                        .reduce(Usage.getDefaultInstance(), UsageServerTest::sum));
        assertThat(entries(response.getLargestKeysList())).isEqualTo(top(keys, UsageServerTest::size, limit));
        keys.values().removeIf(usage -> usage.getRevisions() == 1);
        assertThat(entries(response.getMostRewrittenKeysList())).isEqualTo(top(keys, Usage::getRevisions, limit));
    }

    @Test
    void largest_prefixes_are_found_among_many_small_ones() throws IOException {
        put(MANY_KEYS, i -> "/jobs/" + i + "/state");
        put(2, i -> "/jobs/77777/" + i);
        put(3, i -> "/last/a/" + i);
        put(2, i -> "flat" + i);

        DescribeUsageResponse response = describe(ALL.toBuilder().setLimit(4));

        assertThat(response.getPrefixesList())
                .map(row -> row.getDepth() + " " + row.getPrefix().toStringUtf8() + " "
                        + row.getUsage().getKeys())
                .containsExactly("1 /jobs/ 100002", "2 /jobs/77777/ 3", "1 /last/ 3", "2 /last/a/ 3");
        assertThat(response.getOmittedPrefixes()).isEqualTo(MANY_KEYS - 1);
        assertThat(response.getOther().getKeys()).isEqualTo(2);
    }

    @Test
    void response_is_bounded_for_long_keys() throws IOException {
        for (int i = 0; i < 2; i++) {
            put(600, number -> "%0511d/".formatted(number) + "x/".repeat(2000));
        }
        DescribeUsageRequest.Builder request =
                ALL.toBuilder().setDepth(UsageReport.MAX_DEPTH).setLimit(UsageReport.MAX_LIMIT);

        DescribeUsageResponse response = describe(request);

        assertThat(response.getSerializedSize()).isLessThan(new UsageReport(request.build()).maxResponseBytes());
        assertThat(response.getPrefixesList()).map(PrefixUsage::getDepth).containsOnly(1);
        assertThat(response.getOmittedPrefixes()).isEqualTo(100);
        assertThat(response.getMostRewrittenKeysList())
                .hasSize(UsageReport.MAX_LIMIT)
                .allMatch(key -> key.getTruncated() && key.getKey().size() == UsageReport.MAX_NAME_BYTES);
    }

    @Test
    void invalid_requests_are_rejected() {
        for (DescribeUsageRequest.Builder request : List.of(
                ALL.toBuilder().setDepth(-1),
                ALL.toBuilder().setDepth(UsageReport.MAX_DEPTH + 1),
                ALL.toBuilder().setLimit(UsageReport.MAX_LIMIT + 1),
                ALL.toBuilder().setPrefix(ByteString.copyFrom(new byte[UsageReport.MAX_NAME_BYTES + 1])),
                ALL.toBuilder().setSeparator(ByteString.copyFromUtf8("::")))) {
            assertThat(start(request.build()).status().getCode()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        }
    }

    @Test
    void further_scans_wait_and_a_canceled_one_stops_after_its_slice() {
        TestStore.fill(store, MANY_KEYS, "");
        List<UnaryCall> calls = new ArrayList<>();
        for (int i = 0; i < ThrottledScans.MAX_CONCURRENT_SCANS; i++) {
            calls.add(new FakeCall(loop).newUnaryCall());
            server.describeUsage(calls.getLast(), ALL);
            readers.remove().run();
        }
        int running = readers.size();
        FakeCall waiting = start(ALL);
        assertThat(readers).hasSize(running);

        calls.forEach(call -> call.onCancel(Status.CANCELLED));
        calls.forEach(_ -> readers.remove().run());

        assertThat(readers).hasSize(1);
        while (!readers.isEmpty()) {
            readers.remove().run();
        }
        assertThat(waiting.status().isOk()).isTrue();
    }

    @Test
    void failed_scans_release_their_permits() throws IOException {
        store.close();
        for (int i = 0; i <= ThrottledScans.MAX_CONCURRENT_SCANS; i++) {
            FakeCall call = start(ALL);
            readers.remove().run();
            assertThat(call.status().isOk()).isFalse();
        }
        store = TestStore.open(directory);
    }

    @Test
    void slices_are_delayed_while_clients_write() {
        TestStore.fill(store, MANY_KEYS, "");
        FakeCall call = start(ALL);
        while (call.finalStatus == null) {
            put(1, _ -> "key");
            readers.remove().run();
        }
        assertThat(delaysNanos).anyMatch(nanos -> nanos > 0);
    }

    private FakeCall start(DescribeUsageRequest request) {
        FakeCall call = new FakeCall(loop);
        server.describeUsage(call.newUnaryCall(), request);
        return call;
    }

    private DescribeUsageResponse describe(DescribeUsageRequest.Builder request) throws IOException {
        FakeCall call = start(request.build());
        while (call.finalStatus == null) {
            readers.remove().run();
        }
        return DescribeUsageResponse.parseFrom(call.messages.getFirst());
    }

    private void put(int count, IntFunction<String> keys) {
        WriteTxn txn = store.begin();
        for (int i = 0; i < count; i++) {
            txn.put(keys.apply(i).getBytes(ISO_8859_1), ByteBuffer.allocate(1), 0);
        }
        txn.end();
        TestStore.commit(store);
    }

    /** UsageScanTest checks these sizes. */
    private Map<String, Usage> keySizes(String prefix) {
        Map<String, Usage> keys = new TreeMap<>();
        UsageScan scan = new UsageScan(store, prefix.getBytes(ISO_8859_1));
        boolean more = true;
        while (more) {
            more = scan.step(size -> keys.put(
                    new String(size.key(), ISO_8859_1),
                    usage(Long.signum(size.liveBytes()), size.liveBytes(), size.historyBytes(), size.revisions())));
        }
        return keys;
    }

    /** The sort is stable, so ties stay in key order. */
    private static List<Map.Entry<String, Usage>> top(Map<String, Usage> rows, ToLongFunction<Usage> score, int limit) {
        return rows.entrySet().stream()
                .sorted(Map.Entry.comparingByValue(
                        Comparator.comparingLong(score).reversed()))
                .limit(limit)
                .toList();
    }

    private static List<Map.Entry<String, Usage>> entries(List<KeyUsage> keys) {
        return keys.stream()
                .map(key -> Map.entry(key.getKey().toString(ISO_8859_1), key.getUsage()))
                .toList();
    }

    private static long size(Usage usage) {
        return usage.getLiveBytes() + usage.getHistoryBytes();
    }

    private static Usage sum(Usage a, Usage b) {
        return usage(
                a.getKeys() + b.getKeys(),
                a.getLiveBytes() + b.getLiveBytes(),
                a.getHistoryBytes() + b.getHistoryBytes(),
                a.getRevisions() + b.getRevisions());
    }

    private static Usage usage(long keys, long liveBytes, long historyBytes, long revisions) {
        return Usage.newBuilder()
                .setKeys(keys)
                .setLiveBytes(liveBytes)
                .setHistoryBytes(historyBytes)
                .setRevisions(revisions)
                .build();
    }
}
