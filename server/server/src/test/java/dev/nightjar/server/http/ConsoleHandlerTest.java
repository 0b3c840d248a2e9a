/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.server.metrics.Metrics;
import dev.nightjar.wire.HttpHandler;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConsoleHandlerTest {
    private static final Path SOURCES = Path.of("../console/src/main/resources/dev/nightjar/console");
    private static final Pattern RELATIVE_IMPORT = Pattern.compile("(?:from|import) ?['\"](\\.[^'\"]+)['\"]");

    private final HttpHandler handler = TestHandlers.of(new FakeHealth(), new Metrics(), Runnable::run, false);

    @Test
    void every_source_file_is_served() throws IOException {
        try (Stream<Path> paths = Files.walk(SOURCES)) {
            for (Path file : paths.filter(Files::isRegularFile).toList()) {
                if (!file.endsWith("files.properties")) {
                    assertThat(get("/console/" + SOURCES.relativize(file)).body())
                            .as("%s", file)
                            .isEqualTo(Files.readAllBytes(file));
                }
            }
        }
    }

    @Test
    void every_imported_module_is_served() {
        ConsoleFile.loadAll().forEach((name, file) -> {
            Matcher imports = RELATIVE_IMPORT.matcher(new String(file.content(), StandardCharsets.UTF_8));
            while (imports.find()) {
                String path =
                        URI.create("/console/" + name).resolve(imports.group(1)).getPath();
                assertThat(get(path).contentType()).as("%s in %s", path, name).startsWith("text/javascript");
            }
        });
    }

    @Test
    void page_forbids_inline_code_and_framing() {
        FakeExchange page = get("/console/");

        assertThat(page.contentType()).isEqualTo("text/html; charset=utf-8");
        assertThat(page.headers())
                .containsEntry("X-Content-Type-Options", "nosniff")
                .containsEntry("Referrer-Policy", "no-referrer");
        assertThat(page.headers().get("Content-Security-Policy"))
                .contains("default-src 'none'", "frame-ancestors 'none'", "require-trusted-types-for 'script'")
                .doesNotContain("unsafe");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "/console/files.properties",
                "/console/keys",
                "/console/lib/",
                "/console/%2e%2e/console/index.html",
                "/console/..%2fMETA-INF/MANIFEST.MF",
                "/consoles"
            })
    void nothing_else_is_served(String path) {
        assertThat(get(path).status()).isEqualTo(404);
    }

    @Test
    void unchanged_file_is_not_sent_again() {
        String tag = Objects.requireNonNull(get("/console/shell.js").headers().get("ETag"));

        assertThat(get("/console/shell.js", "if-none-match", "W/" + tag).status())
                .isEqualTo(304);
        assertThat(get("/console/api.js", "if-none-match", tag).status()).isEqualTo(200);
    }

    @Test
    void only_a_browser_is_redirected_from_the_root() {
        assertThat(get("/", "accept", "text/html,*/*;q=0.8").headers()).containsEntry("Location", "console/");
        assertThat(get("/").status()).isEqualTo(404);
        assertThat(get("/console").headers()).containsEntry("Location", "console/");
    }

    @Test
    void origin_is_offered_for_grpc_unless_a_proxy_has_forwarded_the_request() {
        assertThat(get("/console/grpc-origin", "host", "localhost:1").body())
                .asString(StandardCharsets.UTF_8)
                .isEqualTo("http://localhost:1");
        assertThat(get("/console/grpc-origin", "host", "localhost:1", "x-forwarded-for", "127.0.0.1")
                        .body())
                .isEmpty();
    }

    @Test
    void files_are_loaded_once_by_the_executor_on_the_first_request() {
        List<Runnable> tasks = new ArrayList<>();
        ConsoleHandler console = new ConsoleHandler(tasks::add, true);
        assertThat(tasks).isEmpty();
        FakeExchange first = new FakeExchange("GET", "/console/");
        FakeExchange second = new FakeExchange("GET", "/console/console.css");

        console.handle(first);
        console.handle(second);
        assertThat(tasks).hasSize(1);
        tasks.getFirst().run();

        assertThat(List.of(first.status(), second.status())).containsOnly(200);
    }

    private FakeExchange get(String target) {
        return get(target, "accept", "*/*");
    }

    private FakeExchange get(String target, String... headersAndValues) {
        FakeExchange exchange = new FakeExchange("GET", target);
        for (int i = 0; i < headersAndValues.length; i += 2) {
            exchange.requestHeader(headersAndValues[i], headersAndValues[i + 1]);
        }
        handler.handle(exchange);
        return exchange;
    }
}
