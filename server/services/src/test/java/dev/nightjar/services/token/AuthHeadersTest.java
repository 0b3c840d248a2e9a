/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import static org.assertj.core.api.Assertions.assertThat;

import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AuthHeadersTest {
    @ParameterizedTest
    @CsvSource(
            nullValues = "-",
            value = {
                "-, -, -",
                "a, -, a",
                "a, b, a",
                "'', b, ''",
                "-, b, b",
                "Bearer a, -, a",
                "-, Bearer b, b",
                "-, bearer b, bearer b",
                "-, Bearer  b, ' b'",
                "-, Bearer, Bearer",
                "-, Basic b, Basic b"
            })
    void token_header_takes_precedence_and_bearer_scheme_is_stripped(
            @Nullable String token, @Nullable String authorization, @Nullable String expected) {
        assertThat(AuthHeaders.token(token, authorization)).isEqualTo(expected);
    }

    @Test
    void fingerprint_is_a_truncated_sha256() {
        assertThat(AuthHeaders.fingerprint("abc")).isEqualTo("ba7816bf8f01");
    }
}
