/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup.objectstore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.URI;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HttpProxyTest {
    private static final URI TARGET = URI.create("https://s3.example.com:9000/bucket");

    @ParameterizedTest
    @CsvSource({
        "'', proxy",
        "*, ''",
        "'other, Example.com', ''",
        ".example.com, ''",
        "s3.example.com:9000, ''",
        "s3.example.com:9001, proxy",
        "ample.com, proxy"
    })
    void no_proxy_matches_hosts_and_their_subdomains(String exceptions, String expected) {
        assertThat(new HttpProxy(Map.of("HTTPS_PROXY", "proxy", "NO_PROXY", exceptions)).select(TARGET))
                .isEqualTo(expected);
    }

    @Test
    void variable_depends_on_the_scheme_and_lowercase_wins() {
        assertThat(new HttpProxy(Map.of("http_proxy", "a")).select(TARGET)).isEmpty();
        assertThat(new HttpProxy(Map.of("https_proxy", "a", "HTTPS_PROXY", "b")).select(TARGET))
                .isEqualTo("a");
    }

    @Test
    void unsupported_proxy_is_rejected_without_its_password() {
        assertThatThrownBy(() -> new HttpProxy(Map.of("https_proxy", "socks5://user:secret@host")).open(TARGET))
                .hasMessage("https_proxy must have the form http://[user:password@]host[:port]");
    }
}
