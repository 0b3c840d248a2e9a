/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.seata.config.Configuration;
import org.apache.seata.config.etcd3.EtcdConfiguration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/** Runs Apache Seata's configuration client, whose listener reads only the first event of each watch response. */
@OnEveryServer
@Tag("ecosystem")
class SeataTest {
    @RegisterExtension
    final FreshServer fresh;

    SeataTest(ServerKind kind) {
        fresh = new FreshServer(kind);
    }

    @Test
    void configuration_follows_concurrent_writers(@TempDir Path directory) throws IOException {
        Files.writeString(
                directory.resolve("registry.conf"),
                "config { type = etcd3, etcd3.serverAddr = \"http://"
                        + fresh.server().endpoint() + "\" }");
        List<String> command = List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                directory + File.pathSeparator + System.getProperty("java.class.path"),
                Application.class.getName(),
                fresh.server().endpoint());

        Commands.Result result = Commands.tryRun(directory, Duration.ofMinutes(3), command, Map.of());

        assertThat(result.exitCode()).as(result.output() + result.errors()).isZero();
    }

    /** Has a JVM of its own, because Seata keeps its client in static fields. */
    static final class Application {
        private static final String KEY = "seata.properties";
        private static final Duration TIMEOUT = Duration.ofSeconds(30);

        private Application() {}

        public static void main(String[] args) {
            // Seata's threads would keep the JVM alive.
            Thread.currentThread().setUncaughtExceptionHandler((_, failure) -> {
                LoggerFactory.getLogger(Application.class).error("failed", failure);
                System.exit(1);
            });
            try (ApiClient api = new ApiClient(args[0])) {
                api.put(KEY, "value=initial");
                Configuration seata = EtcdConfiguration.getInstance();
                Await.until("Seata to watch", TIMEOUT, () -> {
                    api.put(KEY, "value=watched");
                    return seata.getLatestConfig("value", "", TIMEOUT.toMillis())
                            .equals("watched");
                });
                for (int round = 0; round < 100; round++) {
                    String prefix = "value=" + round + "-";
                    api.putConcurrently(2, i -> ApiClient.putRequest(KEY, ByteString.copyFrom(prefix + i, UTF_8)));
                    String stored = api.kv()
                            .range(RangeRequest.newBuilder()
                                    .setKey(ByteString.copyFromUtf8(KEY))
                                    .build())
                            .getKvs(0)
                            .getValue()
                            .toStringUtf8();
                    Await.until(
                            "Seata to have " + stored,
                            TIMEOUT,
                            () -> stored.equals("value=" + seata.getLatestConfig("value", "", TIMEOUT.toMillis())));
                }
            }
            System.exit(0);
        }
    }
}
