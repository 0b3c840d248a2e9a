/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.services.token.JwtAlgorithm.KeyType;
import dev.nightjar.state.ApiError;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TokenProviderTest {
    private final ManualClock clock = new ManualClock();

    private TokenProvider open(String flag) throws ConfigException {
        return TokenProvider.create(
                new ServerConfig.Auth(flag, Duration.ofSeconds(2), 10, null, false),
                SecureRandom::new,
                clock::nanoTime,
                clock);
    }

    @Test
    void simple_tokens_expire_after_the_configured_ttl() throws ConfigException {
        TokenProvider tokens = open("simple");
        tokens.onLogin("u", "t.1");
        clock.advance(Duration.ofSeconds(2));
        assertThat(tokens.verify("t.1", 1)).isNotNull();
        clock.advance(Duration.ofSeconds(3));
        assertThat(tokens.verify("t.1", 1)).isNull();
    }

    @Test
    void empty_token_type_disables_logins() throws ConfigException {
        TokenProvider tokens = open("");
        assertThat(tokens.checkCanIssue()).isEqualTo(ApiError.AUTH_FAILED);
        tokens.onLogin("u", "t.1");
        assertThat(tokens.verify("t.1", 1)).isNull();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "foo",
                "Simple",
                "simple,a",
                "simple,a=b=c",
                "simple,a=b,a=b",
                "jwt",
                "jwt,",
                "jwt,sign-method=none",
                "jwt,sign-method=hs256,priv-key=pom.xml",
                "jwt,sign-method=HS256,priv-key=no such file",
                "jwt,sign-method=HS256,priv-key=pom.xml,ttl=5"
            })
    void invalid_options_fail_startup(String flag) {
        assertThatThrownBy(() -> open(flag))
                .isInstanceOf(ConfigException.class)
                .hasMessage("auth: invalid auth options");
    }

    @Test
    void unknown_options_are_ignored() throws ConfigException {
        assertThat(open("simple,a=b")).isInstanceOf(SimpleTokenProvider.class);
        assertThat(open("jwt,a=b,sign-method=HS256,priv-key=pom.xml,ttl=1h")).isInstanceOf(JwtTokenProvider.class);
    }

    @Test
    void missing_or_invalid_keys_fail_startup(@TempDir Path directory) throws IOException {
        KeyFiles files = new KeyFiles(directory);
        Path privateKey = files.write(
                "own", "PRIVATE KEY", KeyFiles.pair(KeyType.P256).getPrivate().getEncoded());
        Path publicKey = files.write(
                "other",
                "PUBLIC KEY",
                KeyFiles.newPair(KeyType.P256).getPublic().getEncoded());
        Path empty = files.write("empty", new byte[0]);
        Path text = files.write("text", "hush-hush".getBytes(ISO_8859_1));
        assertRejected("ES256", "auth: missing key data");
        assertRejected("HS256", "auth: missing key data");
        assertRejected("HS256,pub-key=" + publicKey, "auth: missing key data");
        assertRejected("HS256,priv-key=" + empty, "auth: missing key data");
        assertRejected(
                "ES256,priv-key=" + privateKey + ",pub-key=" + publicKey, "auth: public and private keys don't match");
        assertRejected(
                "ES384,priv-key=" + privateKey,
                "invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key, in ASCII or UTF-8");
        assertRejected(
                "RS256,priv-key=" + text,
                "invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key, in ASCII or UTF-8");
    }

    private void assertRejected(String options, String message) {
        assertThatThrownBy(() -> open("jwt,sign-method=" + options))
                .isInstanceOf(ConfigException.class)
                .hasMessage(message)
                .hasNoCause();
    }
}
