/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What has run within a memory limit is verified and restored within it, whatever the server has seen and compacted. */
@Tag("backup")
class RestoreMemoryTest {
    private static final int LIMIT_MIB = 192;
    private static final int ROUNDS = 18;
    private static final int KEYS_PER_ROUND = 25_000;

    @Test
    void store_with_many_deleted_keys_is_verified_and_restored_in_its_own_memory(@TempDir Path directory)
            throws IOException {
        String url = Files.createDirectory(directory.resolve("archive")).toUri().toString();
        List<String> flags = List.of("--backup-url=" + url, "--backup-interval=500ms", "--backup-restore=if-exists");
        try (LimitedServer limited = new LimitedServer(directory, LIMIT_MIB, flags)) {
            ServerUnderTest server = limited.server;
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                api.put("live", "1");
                for (int round = 0; round < ROUNDS; round++) {
                    String prefix = "locks/" + round + "/";
                    api.fill(
                            KEYS_PER_ROUND, i -> ApiClient.putRequest(prefix + "%080d".formatted(i), ByteString.EMPTY));
                    var deletion = DeleteRangeRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("locks/"))
                            .setRangeEnd(ByteString.copyFromUtf8("locks0"));
                    api.compact(
                            api.kv().deleteRange(deletion.build()).getHeader().getRevision());
                }
            }
            assertThat(server.terminate()).isIn(0, 143);

            Path restored = directory.resolve("restored");
            for (Commands.Result result : List.of(
                    limited.run("backup", "verify", url),
                    limited.run("backup", "restore", url, "--data-dir=" + restored),
                    limited.run("store", "verify", "--data-dir=" + restored))) {
                assertThat(result.exitCode()).as("%s", result).isZero();
            }
            Files.move(server.dataDirectory(), directory.resolve("lost"));
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                assertThat(api.put("live", "2")).isGreaterThan(1_000_000_000);
            }
        }
    }
}
