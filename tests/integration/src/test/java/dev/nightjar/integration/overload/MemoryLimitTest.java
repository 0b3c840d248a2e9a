/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.integration.support.memory.ServerMemory;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The start script sizes the JVM from the memory limit, and the server stays within it. */
@EnabledOnOs(OS.LINUX)
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("memory")
class MemoryLimitTest {
    private static final long MIB = 1 << 20;

    /** For the kernel's own memory and the page cache. */
    private static final long HEADROOM_BYTES = 8 * MIB;

    private final Path directory;

    MemoryLimitTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # /proc/self/cgroup     | files in /sys/fs/cgroup                                   | MiB
            0::/                    | memory.max=201326592                                      | 192
            0::/                    | memory.max=max                                            | 4096
            0::/                    | memory.max=68719476736                                    | 4096
            0::/a.slice/b.service   | a.slice/memory.max=268435456 a.slice/b.service/memory.max=max | 256
            0::/a                   | a/memory.max=536870912 a/memory.high=268435456            | 256
            4:memory:/docker/1f     | memory/memory.limit_in_bytes=201326592                    | 192
            4:cpu,memory:/a;0::/    | memory/a/memory.limit_in_bytes=200000000                  | 190
            4:memory:/              | memory/memory.limit_in_bytes=9223372036854771712          | 4096
            3:cpu:/a                | memory/a/memory.limit_in_bytes=201326592                  | 4096
            """)
    void limit_is_the_smallest_of_the_machine_and_the_enclosing_cgroups(
            String cgroups, String files, String expectedMib) throws IOException {
        write("proc/meminfo", "MemTotal:        4194304 kB\nMemFree:         1024 kB");
        write("proc/self/cgroup", cgroups.replace(';', '\n'));
        for (String file : files.split(" ", -1)) {
            String[] nameAndContent = file.split("=", 2);
            write("sys/fs/cgroup/" + nameAndContent[0], nameAndContent[1]);
        }

        assertThat(LimitedServer.runScript(directory, "find_memory_limit .; echo $limit_mib", "")
                        .output()
                        .strip())
                .isEqualTo(expectedMib);
    }

    @Test
    void limit_that_cannot_work_is_reported_at_start() {
        Commands.Result result = sizeMemory(128, "");

        assertThat(result.exitCode()).isEqualTo(1);
        assertThat(result.errors()).contains("the memory limit is 128 MiB", "at least 176 MiB");
    }

    @ParameterizedTest
    @ValueSource(strings = {"-Xmx100m", "-Xms1g", "-XX:MaxHeapSize=100m", "-XX:MaxRAMPercentage=30"})
    void heap_size_of_the_operator_is_kept(String option) {
        assertThat(sizeMemory(1024, "").output()).contains("-Xmx440m");
        assertThat(sizeMemory(1024, option).output()).isBlank();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # MiB | percent | JVM option | exit code | output or error
            3072  | ''      | ''     | 0 | -Xmx1464m -XX:MaxDirectMemorySize=1464m -Dnightjar.maxOffHeapBytes=1493172224
            3072  | 90      | ''     | 0 | -Xmx2635m -XX:MaxDirectMemorySize=2635m -Dnightjar.maxOffHeapBytes=265289728
            3072  | 91      | ''     | 1 | a number from 50 to 90
            3072  | 49      | ''     | 1 | a number from 50 to 90
            3072  | 80%     | ''     | 1 | a number from 50 to 90
            3072  | 80      | -Xmx1g | 1 | no effect if a JVM option sets the heap size
            176   | 51      | ''     | 0 | -Xmx56m
            176   | 52      | ''     | 1 | less than 16 MiB for network buffers and keys
            """)
    void heap_percent_divides_the_same_total_or_stops_the_start(
            int limitMib, String percent, String option, int exitCode, String expected) {
        String commands = "NIGHTJAR_HEAP_PERCENT=%s limit_mib=%d memory_options=; size_memory; echo $memory_options"
                .formatted(percent, limitMib);
        Commands.Result result = LimitedServer.runScript(directory, commands, option);

        assertThat(result.exitCode()).isEqualTo(exitCode);
        assertThat(result.output() + result.errors()).contains(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # MiB | set by the caller  | arenas and mmap threshold
            176   | :                  | 1 131072
            512   | :                  | 4 131072
            512   | MALLOC_ARENA_MAX=9 | 9 131072
            2048  | :                  | default default
            """)
    void malloc_is_restricted_in_a_small_limit(int limitMib, String assignment, String expected) {
        String commands = "unset MALLOC_ARENA_MAX MALLOC_MMAP_THRESHOLD_; %s; limit_mib=%d; limit_malloc; "
                        .formatted(assignment, limitMib)
                + "sh -c 'echo ${MALLOC_ARENA_MAX:-default} ${MALLOC_MMAP_THRESHOLD_:-default}'";

        assertThat(LimitedServer.runScript(directory, commands, "").output().strip())
                .isEqualTo(expected);
    }

    /** The whole heap is resident from the start, so only the pool can still grow after the load. */
    @ParameterizedTest
    @ValueSource(ints = {176, 192, 384, 512})
    void jvm_with_a_full_heap_leaves_space_for_all_that_the_pool_admits(int limitMib) throws IOException {
        String options = sizeMemory(limitMib, "").output().strip().replaceFirst("-Xms\\S+ -Xmx(\\S+)", "-Xms$1 -Xmx$1");
        List<String> flags = new ArrayList<>(List.of(options.split(" ", -1)));
        flags.add("-XX:+AlwaysPreTouch");
        flags.add("--backup-url="
                + Files.createDirectory(directory.resolve("archive")).toUri());
        try (LimitedServer limited = new LimitedServer(directory, limitMib, flags);
                ApiClient api = new ApiClient(limited.server.endpoint(), 64 << 20)) {
            limited.server.start();
            writeReadAndWatch(api);

            long freeBytes = (long) (offHeapMetric(limited.server, "nightjar_resource_limit")
                    - offHeapMetric(limited.server, "nightjar_resource_used"));
            assertThat(ServerMemory.of(limited.server).anonymousBytes() + freeBytes)
                    .isLessThan(limitMib * MIB - HEADROOM_BYTES);
        }
    }

    @Test
    void server_stays_within_192_mib_under_writes_reads_and_watches() throws IOException {
        try (LimitedServer limited = new LimitedServer(directory, 192, List.of());
                ApiClient api = new ApiClient(limited.server.endpoint(), 64 << 20)) {
            limited.server.start();
            writeReadAndWatch(api);

            assertThat(ServerMemory.of(limited.server).anonymousBytes()).isLessThan(176 * MIB);
        }
    }

    @Test
    void delete_with_more_tombstones_than_memory_succeeds_within_192_mib() throws IOException {
        // The index stores the common prefix once per page, but every tombstone repeats it.
        String prefix = ManyKeys.PREFIX + "x".repeat(900);
        int keys = 80_000;
        try (LimitedServer limited = new LimitedServer(directory, 192, List.of());
                ApiClient api = new ApiClient(limited.server.endpoint())) {
            limited.server.start();
            for (int first = 0; first < keys; first += 100) {
                TxnRequest.Builder txn = TxnRequest.newBuilder();
                for (int i = first; i < first + 100; i++) {
                    txn.addSuccessBuilder().getRequestPutBuilder().setKey(ByteString.copyFromUtf8(prefix + (keys + i)));
                }
                var _ = api.kv().txn(txn.build());
            }

            assertThat(api.kv().deleteRange(ManyKeys.deleteRequest().build()).getDeleted())
                    .isEqualTo(keys);

            compact(api);
            var _ = api.maintenance().defragment(DefragmentRequest.getDefaultInstance());
            api.put("after", "");
        }
    }

    @Test
    void full_key_index_rejects_only_new_keys_until_a_compaction_makes_space() {
        List<String> flags = List.of("-Dnightjar.maxOffHeapBytes=" + 8 * MIB, ManyKeys.MAX_TXN_OPS_FLAG);
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, flags);
                ApiClient api = new ApiClient(server.endpoint())) {
            server.start();

            api.put("spare", "");
            assertThatThrownBy(() -> ManyKeys.write(api, 1_000_000))
                    .hasStackTraceContaining("RESOURCE_EXHAUSTED")
                    .hasStackTraceContaining("memory");
            server.output().await("the replicated state has reached its memory limit", Duration.ofMinutes(1));
            api.put("spare", "overwritten");
            assertThat(api.maintenance()
                            .alarm(AlarmRequest.getDefaultInstance())
                            .getAlarmsList())
                    .isEmpty();

            var _ = api.kv().deleteRange(ManyKeys.deleteRequest().build());
            var _ = api.delete("spare"); // a later revision, so that the compaction drops the tombstones
            compact(api);
            var _ = api.fill(1000, i -> ApiClient.putRequest("after/" + i, ManyKeys.VALUE));
            assertThat(ServerHttp.metric(server, "nightjar_store_index_bytes"))
                    .isPositive()
                    .isLessThan(MIB / 2.0);
        }
    }

    private static void writeReadAndWatch(ApiClient api) {
        ByteString small = ByteString.copyFrom(new byte[2000]);
        ByteString large = ByteString.copyFrom(new byte[1_400_000]);

        var _ = api.fill(25_000, i -> ApiClient.putRequest("k/" + i % 2500, small));
        for (int i = 0; i < 20; i++) {
            api.put(ByteString.copyFromUtf8("k/large" + i % 5), large);
        }
        RangeRequest all = RangeRequest.newBuilder()
                .setKey(ManyKeys.rangeStart())
                .setRangeEnd(ManyKeys.rangeEnd())
                .build();
        assertThat(api.kv().range(all).getKvsCount()).isEqualTo(2505);
        try (WatchCall watch = WatchCall.open(api)) {
            var _ = watch.createAndAwait(WatchCall.key("k/7").setStartRevision(1));
            for (int events = 0; events < 10; ) {
                events += watch.next().getEventsCount();
            }
        }
    }

    private static double offHeapMetric(ServerUnderTest server, String name) {
        return ServerHttp.metricSum(server.endpoint(), name, "resource=\"off_heap\"");
    }

    private static void compact(ApiClient api) {
        var _ = api.kv()
                .compact(CompactionRequest.newBuilder()
                        .setRevision(api.revision())
                        .setPhysical(true)
                        .build());
    }

    private void write(String name, String content) throws IOException {
        Path file = directory.resolve(name);
        Files.createDirectories(file.getParent());
        Files.writeString(file, content + "\n");
    }

    private Commands.Result sizeMemory(int limitMib, String javaOptions) {
        return LimitedServer.sizeMemory(directory, limitMib, javaOptions);
    }
}
