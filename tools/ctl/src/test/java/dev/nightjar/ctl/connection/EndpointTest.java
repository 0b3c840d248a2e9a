/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.nightjar.ctl.connection.Endpoint.Security;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class EndpointTest {

    @ParameterizedTest
    @CsvSource({
        "localhost:2379, localhost, 2379, UNSPECIFIED, localhost:2379",
        "http://10.0.0.1:1, 10.0.0.1, 1, PLAIN, 10.0.0.1:1",
        "https://a.example:65535, a.example, 65535, TLS, a.example:65535",
        "https://a.example:2379/, a.example, 2379, TLS, a.example:2379",
        "[::1]:2379, ::1, 2379, UNSPECIFIED, [::1]:2379",
        "http://[fe80::1%eth0]:2379, fe80::1%eth0, 2379, PLAIN, [fe80::1%eth0]:2379"
    })
    void parses_valid_endpoints(String text, String host, int port, Security security, String authority) {
        Endpoint endpoint = Endpoint.parse(text);

        assertThat(endpoint).isEqualTo(new Endpoint(text, host, port, security));
        assertThat(endpoint.address(false).authority()).isEqualTo(authority);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "localhost",
                ":2379",
                "localhost:",
                "localhost:65536",
                "a:b:1",
                "ftp://a:1",
                "a:1/path",
                "::1:2379"
            })
    void rejects_malformed_endpoints(String text) {
        assertThatExceptionOfType(CtlException.class)
                .isThrownBy(() -> Endpoint.parse(text))
                .withMessageContaining(text)
                .matches(e -> e.code() == ExitCode.BAD_ARGUMENTS.code());
    }
}
