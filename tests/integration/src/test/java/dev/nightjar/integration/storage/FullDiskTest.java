/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.AlarmRequest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.CompactionRequest;
import dev.nightjar.proto.etcdserverpb.DefragmentRequest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Fills a real file system, first with puts and then with an unrelated file, and kills the server while it is full.
 * Mounts a tmpfs, so the test is skipped unless it runs as root on Linux.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("faults")
class FullDiskTest {
    private static final String MOUNT_OPTIONS = "size=64m";
    private static final int VALUE_BYTES = 100_000;
    private static final int MAX_KEYS = 1000;
    private static final int MIN_KEYS = 50;
    private static final int KILLS = 2;
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(60);
    /** Raft snapshots keep hard links to deleted segments until the server has taken new ones. */
    private static final Duration RECLAIM_TIMEOUT = Duration.ofMinutes(3);

    private static final String NO_SPACE = "RESOURCE_EXHAUSTED: etcdserver: mvcc: database space exceeded";

    private final Path directory = FreshServer.newDirectory();
    private final ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, List.of());
    private final Path disk = server.dataDirectory();
    private final Map<ByteString, ByteString> acknowledged = new HashMap<>();

    FullDiskTest() throws IOException {}

    @BeforeEach
    void mount() throws IOException {
        assumeTrue(
                System.getProperty("os.name").equals("Linux")
                        && System.getProperty("user.name").equals("root"),
                "only root on Linux can mount a small disk");
        Files.createDirectories(disk);
        Commands.Result mounted = Commands.tryRun(
                directory,
                COMMAND_TIMEOUT,
                List.of("mount", "-t", "tmpfs", "-o", MOUNT_OPTIONS, "tmpfs", disk + ""),
                Map.of());
        assumeTrue(mounted.exitCode() == 0, "cannot mount a small disk: " + mounted.errors());
    }

    @AfterEach
    void unmount() {
        server.close();
        if (Files.isDirectory(disk)) {
            var _ = Commands.tryRun(directory, COMMAND_TIMEOUT, List.of("umount", disk + ""), Map.of());
        }
        FreshServer.deleteTree(directory);
    }

    @Test
    void full_disk_rejects_puts_and_recovers_without_data_loss() throws IOException {
        server.start();
        try (ApiClient api = new ApiClient(server.endpoint())) {
            putUntilFull(api);
            assertAcknowledgedWritesPresent(api);
        }
        Path filler = disk.resolve("filler");
        for (int i = 0; i < KILLS; i++) {
            server.kill();
            fillDiskWith(filler);
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                assertThatThrownBy(() -> put(api, "one more")).hasMessage(NO_SPACE);
                assertAcknowledgedWritesPresent(api);
            }
        }
        try (ApiClient api = new ApiClient(server.endpoint())) {
            freeSpace(api);
            assertAcknowledgedWritesPresent(api);
            Files.delete(filler);
            Await.until("a successful put", RECLAIM_TIMEOUT, () -> disarmAndTryPut(api));
            assertAcknowledgedWritesPresent(api);
        }
        server.kill();
        Commands.Result verified = NightjarProcess.run(COMMAND_TIMEOUT, "store", "verify", "--data-dir=" + disk);
        assertThat(verified.exitCode()).as(verified.output()).isZero();
        server.start();
        try (ApiClient api = new ApiClient(server.endpoint())) {
            assertAcknowledgedWritesPresent(api);
        }
        assertThat(server.terminate()).isEqualTo(143);
    }

    private void putUntilFull(ApiClient api) {
        try {
            for (int i = 0; i < MAX_KEYS; i++) {
                put(api, "%d/%d".formatted(i % 4, i));
            }
            throw new AssertionError("the disk is not full after " + MAX_KEYS + " values");
        } catch (StatusRuntimeException e) {
            assertThat(e).hasMessage(NO_SPACE);
        }
        assertThat(acknowledged).hasSizeGreaterThan(MIN_KEYS);
    }

    private void put(ApiClient api, String name) {
        ByteString key = ByteString.copyFromUtf8(name);
        byte[] value = new byte[VALUE_BYTES];
        Arrays.fill(value, (byte) name.hashCode());
        ByteString bytes = key.concat(ByteString.copyFrom(value));
        assertThat(api.put(key, bytes)).isPositive();
        acknowledged.put(key, bytes);
    }

    private void assertAcknowledgedWritesPresent(ApiClient api) {
        RangeRequest all = RangeRequest.newBuilder()
                .setKey(ApiClient.ZERO)
                .setRangeEnd(ApiClient.ZERO)
                .build();
        Map<ByteString, ByteString> stored = new HashMap<>();
        for (KeyValue kv : api.kv().range(all).getKvsList()) {
            stored.put(kv.getKey(), kv.getValue());
        }
        assertThat(stored.keySet()).isEqualTo(acknowledged.keySet());
        assertThat(stored.equals(acknowledged))
                .as("stored values match the acknowledged puts")
                .isTrue();
    }

    private static void fillDiskWith(Path file) {
        try (OutputStream out = Files.newOutputStream(file)) {
            byte[] chunk = new byte[1 << 16];
            while (file.toFile().length() < 1L << 40) {
                out.write(chunk);
            }
        } catch (IOException e) {
            assertThat(e).hasMessageContaining("No space left on device");
        }
    }

    /**
     * Frees space with the operations that work on a full disk: deletes three quarters of the keys, compacts and
     * defragments.
     */
    private void freeSpace(ApiClient api) {
        DeleteRangeRequest delete = DeleteRangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8("1"))
                .setRangeEnd(ApiClient.ZERO)
                .build();
        long revision = api.kv().deleteRange(delete).getHeader().getRevision();
        acknowledged.keySet().removeIf(key -> key.byteAt(0) != '0');
        CompactionRequest compaction = CompactionRequest.newBuilder()
                .setRevision(revision)
                .setPhysical(true)
                .build();
        assertThat(api.kv().compact(compaction).getHeader().getRevision()).isEqualTo(revision);
        var _ = api.maintenance().defragment(DefragmentRequest.getDefaultInstance());
    }

    private boolean disarmAndTryPut(ApiClient api) {
        var _ = api.maintenance()
                .alarm(AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                        .setAlarm(AlarmType.NOSPACE)
                        .setMemberID(memberId(api))
                        .build());
        try {
            put(api, "0/again");
            return true;
        } catch (StatusRuntimeException e) {
            // The second error means that space has been freed, but the reserve is not restored yet.
            assertThat(e.getMessage()).isIn(NO_SPACE, "RESOURCE_EXHAUSTED: etcdserver: too many requests");
            return false;
        }
    }

    private static long memberId(ApiClient api) {
        return api.maintenance()
                .alarm(AlarmRequest.getDefaultInstance())
                .getHeader()
                .getMemberId();
    }
}
