/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConsoleUrlTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        enable-console          | true                            | http://localhost:2379/console/
        enable-console          | false                           |
        enable-grpc-gateway     | false                           |
        listen-client-http-urls | http://127.0.0.1:8080           | http://127.0.0.1:8080/console/
        listen-client-urls      | http://0.0.0.0:2379             | http://localhost:2379/console/
        listen-client-urls      | http://[::]:2379                | http://localhost:2379/console/
        listen-client-urls      | unix://socket:1,https://[::1]:2 | https://[::1]:2/console/
        listen-client-urls      | unix://socket:1                 |
        """)
    void url_names_the_listener_that_serves_the_console(String flag, String value, @Nullable String expected)
            throws ConfigException {
        ServerConfig config = ServerConfig.of(Map.of(flag, value, "advertise-client-urls", "http://example.com:2379"));

        assertThat(ConsoleUrl.of(
                        config, config.client().listenUrls(), config.http().listenUrls()))
                .isEqualTo(expected);
    }
}
