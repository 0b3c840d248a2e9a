/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.SimpleFileServer;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Builds the site as the release workflow does. It uses a copy of the sources, because it runs Maven. */
@Tag("ecosystem")
@Timeout(value = 15, unit = TimeUnit.MINUTES)
class SiteTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(10);
    private static final String BASE = "/nightjar";

    @TempDir
    static Path sources;

    @BeforeAll
    static void copySources() {
        String copy =
                "set -o pipefail; git ls-files -zco --exclude-standard | tar --null -cf - -T - | tar -xf - -C \"$1\"";
        var _ = Commands.run(
                ToolCache.module().resolve("../.."), TIMEOUT, List.of("bash", "-c", copy, "-", sources.toString()));
    }

    @Test
    void reader_finds_the_common_tasks() throws IOException {
        assertSuccess(build());
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext(BASE + "/", SimpleFileServer.createFileHandler(sources.resolve("site/target/html")));
        server.start();
        try {
            assertSuccess(Commands.tryRun(
                    ToolCache.clients().resolve("console"),
                    TIMEOUT,
                    List.of(
                            "node",
                            "site.mjs",
                            "127.0.0.1:" + server.getAddress().getPort()),
                    Map.of("NODE_PATH", ToolCache.nodeModules("console").toString())));
        } finally {
            server.stop(0);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"no-such-page.md", "performance.md#no-such-heading"})
    void broken_link_fails_the_build(String link) throws IOException {
        Path page = Files.writeString(sources.resolve("docs/broken.md"), "# Broken\n\n[A link](" + link + ")\n");
        try {
            Commands.Result result = build();

            assertThat(result.exitCode()).isNotZero();
            assertThat(result.output() + result.errors()).contains("no-such-");
        } finally {
            Files.delete(page);
        }
    }

    private static Commands.Result build() {
        return Commands.tryRun(
                sources,
                TIMEOUT,
                List.of(sources.resolve("site/run").toString(), "--build"),
                Map.of("SITE_BASE", BASE, "SITE_SOURCE_URL", "https://example.com/blob/v1"));
    }

    private static void assertSuccess(Commands.Result result) {
        assertThat(result.exitCode())
                .as("%s%n%s", result.output(), result.errors())
                .isZero();
    }
}
