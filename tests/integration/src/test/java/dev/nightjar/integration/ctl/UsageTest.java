/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.ctl.RevertTest.Run;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UsageTest {
    private static final String VALUE = "x".repeat(100_000);

    @Test
    void usage_shows_what_raised_nospace_and_what_a_compaction_frees(@TempDir Path directory) {
        try (ServerUnderTest server =
                ServerKind.NIGHTJAR.newServer(directory, List.of("--quota-backend-bytes=4000000"))) {
            server.start();
            try (ApiClient api = new ApiClient(server.endpoint())) {
                api.put("/config/a", "");
                api.put("/logs/old", VALUE);
                api.delete("/logs/old");
                assertThatThrownBy(() -> {
                            for (int i = 0; i < 1000; i++) {
                                api.put("/logs/hot", VALUE);
                            }
                        })
                        .hasMessageContaining("database space exceeded");
                Await.until(
                        "the alarm is raised",
                        Duration.ofMinutes(1),
                        () -> ctl(server, "alarm list").out().contains("NOSPACE"));

                assertThat(ctl(server, "usage").out())
                        .containsPattern("quota 4.0 MB\n(.*\n){3}│ /logs/ +│ +1 │ 100 kB │ +\\d.\\d MB │")
                        .containsPattern("│ /logs/hot .*\n│ /logs/old \\(deleted\\) │ +0 │ +0 B │ +100 kB │ +2 │");

                api.compact(api.revision());
                assertThat(ctl(server, "usage /logs/ -w json").out())
                        .containsPattern("\"total\":\\{\"keys\":1,\"live_bytes\":1000\\d\\d,\"revisions\":1}");
            }
        }
    }

    @Test
    @Tag("operations")
    void usage_says_that_etcd_lacks_it(@TempDir Path directory) {
        try (ServerUnderTest server = ServerKind.ETCD.newServer(directory, List.of())) {
            server.start();
            Run run = ctl(server, "usage");
            assertThat(run.code()).isEqualTo(1);
            assertThat(run.err()).contains("the server cannot report usage", "etcd lacks");
        }
    }

    private static Run ctl(ServerUnderTest server, String command) {
        return RevertTest.ctl(server, InputStream.nullInputStream(), command);
    }
}
