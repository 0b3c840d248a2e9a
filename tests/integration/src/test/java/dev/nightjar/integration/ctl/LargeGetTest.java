/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.ctl.Ctl;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** {@code ctl get} prints the same bytes as etcdctl, for a range that is larger than its heap. */
@Tag("operations")
class LargeGetTest {
    private static final List<String> CTL = List.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-Xmx32m",
            "--enable-native-access=ALL-UNNAMED",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Ctl.class.getName());

    @TempDir
    Path directory;

    @ParameterizedTest
    @EnumSource(names = {"ETCD", "NIGHTJAR"})
    void every_format_prints_a_large_range(ServerKind kind) throws IOException {
        try (ServerUnderTest server = kind.newServer(directory.resolve("server"), List.of())) {
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                ByteString value = ByteString.copyFromUtf8("v".repeat(256));
                var _ = api.fill(100_000, i -> ApiClient.putRequest("k/" + i, value));
                for (int i = 0; i < 12; i++) { // too large for a page of the usual length
                    var _ = api.put("k/5/" + i, "v".repeat(1_000_000));
                }
            }
            for (String flags : kind == ServerKind.ETCD
                    ? List.of("-w json --min-mod-rev=100")
                    : List.of("-w json", "-w simple --stream --rev=500", "-w fields --limit=90000", "-w protobuf")) {
                Path expected = directory.resolve("expected");
                Path actual = directory.resolve("actual");
                Commands.Result reference = get(List.of(EtcdBinaries.etcdctl().toString()), server, flags, expected);
                Commands.Result result = get(CTL, server, flags, actual);

                assertThat(reference.exitCode()).as(reference.errors()).isZero();
                assertThat(result.exitCode()).as(result.errors()).isZero();
                assertThat(Files.size(expected)).isGreaterThan(10_000_000);
                assertThat(Files.mismatch(actual, expected)).as(flags).isEqualTo(-1);
            }
            if (kind == ServerKind.NIGHTJAR) {
                assertThat(get(CTL, server, "--sort-by=MODIFY", directory.resolve("sorted"))
                                .errors())
                        .startsWith("Error: the response does not fit into the memory of ctl")
                        .hasLineCount(1);
            }
        }
    }

    private Commands.Result get(List<String> client, ServerUnderTest server, String flags, Path output) {
        String arguments = "--dial-timeout=60s --command-timeout=60s --endpoints=" + server.endpoint()
                + " get --prefix k/ " + flags;
        List<String> command = Stream.of(
                        List.of("sh", "-c", "exec \"$@\" > \"$0\"", output.toString()),
                        client,
                        List.of(arguments.split(" ")))
                .flatMap(List::stream)
                .toList();
        return Commands.tryRun(directory, Duration.ofMinutes(5), command, Map.of());
    }
}
