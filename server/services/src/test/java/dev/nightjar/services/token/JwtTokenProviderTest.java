/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.services.token;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.services.token.JwtAlgorithm.KeyType;
import dev.nightjar.state.ApiError;
import dev.nightjar.state.auth.Caller;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.KeyPair;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class JwtTokenProviderTest {
    private static final Path RECORDED = Path.of("src", "test", "resources", "jwt");

    @TempDir
    private Path directory;

    private final ManualClock clock = new ManualClock();

    private TokenProvider open(String flag) throws ConfigException {
        return TokenProvider.create(
                new ServerConfig.Auth(flag, Duration.ofMinutes(5), 10, null, false),
                SecureRandom::new,
                clock::nanoTime,
                clock);
    }

    private TokenProvider signing(JwtAlgorithm algorithm) throws IOException, ConfigException {
        return open(new KeyFiles(directory).forSigning(algorithm));
    }

    @ParameterizedTest
    @EnumSource
    void token_is_valid_until_it_expires(JwtAlgorithm algorithm) throws IOException, ConfigException {
        TokenProvider tokens = signing(algorithm);
        assertThat(tokens.checkCanIssue()).isNull();
        assertThat(tokens.newPrefix()).isEmpty();
        String token = tokens.issue("ü", 7, "");
        assertThat(tokens.verify(token, 9)).isEqualTo(new Caller("ü", 7));
        tokens.onUserInvalidated("ü");
        tokens.onAllInvalidated();
        clock.advance(Duration.ofMinutes(5).minusNanos(1));
        assertThat(tokens.verify(token, 9)).as("members do not track it").isNotNull();
        clock.advance(Duration.ofNanos(1));
        assertThat(tokens.verify(token, 9)).isNull();
        assertThat(signing(algorithm).verify(token, 9)).isNull();
    }

    @ParameterizedTest
    @EnumSource
    @Tag("full")
    void signed_token_with_missing_or_invalid_claims_is_rejected(JwtAlgorithm algorithm) throws Exception {
        TokenProvider tokens = signing(algorithm);
        long now = clock.instant().getEpochSecond();
        for (String valid : List.of(
                "{'username':'u','revision':7}",
                "{'username':'u','revision':7.0,'more':{'a':[1]}}",
                "{'username':'u','revision':7,'exp':" + (now + 1) + ",'nbf':" + now + "}")) {
            assertThat(tokens.verify(sign(algorithm, algorithm.label(), valid), 9))
                    .as(valid)
                    .isEqualTo(new Caller("u", 7));
        }
        for (String invalid : List.of(
                "{'revision':7}",
                "{'username':'u'}",
                "{'username':1,'revision':7}",
                "{'username':null,'revision':7}",
                "{'username':'u','revision':'7'}",
                "{'username':'u','revision':true}",
                "{'username':'u','revision':-1}",
                "{'username':'u','revision':7,'exp':" + now + "}",
                "{'username':'u','revision':7,'exp':'" + (now + 1) + "'}",
                "{'username':'u','revision':7,'nbf':" + (now + 1) + "}",
                "[]",
                "text",
                "")) {
            assertThat(tokens.verify(sign(algorithm, algorithm.label(), invalid), 9))
                    .as(invalid)
                    .isNull();
        }
    }

    @ParameterizedTest
    @EnumSource
    void token_not_signed_with_the_configured_algorithm_is_rejected(JwtAlgorithm algorithm) throws Exception {
        TokenProvider tokens = signing(algorithm);
        String claims = "{'username':'root','revision':7}";
        String valid = sign(algorithm, algorithm.label(), claims);
        assertThat(tokens.verify(valid, 9)).isNotNull();
        String unsigned = valid.substring(0, valid.lastIndexOf('.') + 1);
        String none = sign(algorithm, "none", claims);
        for (String invalid : List.of(
                none,
                none.substring(0, none.lastIndexOf('.') + 1),
                sign(algorithm, "NONE", claims),
                sign(algorithm, "", claims),
                sign(algorithm, algorithm == JwtAlgorithm.HS256 ? "HS384" : "HS256", claims),
                unsigned,
                unsigned + "AAAA",
                unsigned
                        + sign(algorithm, algorithm.label(), "{'username':'u','revision':7}")
                                .substring(unsigned.length()),
                valid + ".x",
                "." + valid,
                "",
                ".",
                "..",
                "...",
                "garbage",
                "a.b.c",
                "abcdefghijklmnop.12")) {
            assertThat(tokens.verify(invalid, 9)).as(invalid).isNull();
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"HS256", "RS256", "PS256", "ES256", "EDDSA"})
    @Tag("full")
    @Tag("heavy")
    void modified_token_is_rejected(JwtAlgorithm algorithm) throws IOException, ConfigException {
        TokenProvider tokens = signing(algorithm);
        char[] token = tokens.issue("u", 7, "").toCharArray();
        assertThat(tokens.verify(new String(token) + "=", 9)).isNull();
        assertThat(tokens.verify(new String(token) + "==", 9)).isNull();
        long seed = Long.getLong("nightjar.seed", 1);
        Random random = new Random(seed);
        int changes = Boolean.getBoolean("nightjar.fullSize") ? 500 : 50;
        for (int i = 0; i < changes; i++) {
            char[] changed = token.clone();
            // The last character has unused bits.
            changed[random.nextInt(token.length - 1)] = (char) random.nextInt(' ', 0x7f);
            if (!new String(changed).equals(new String(token))) {
                assertThat(tokens.verify(new String(changed), 9))
                        .as("%s, -Dnightjar.seed=%d", new String(changed), seed)
                        .isNull();
            }
        }
    }

    @Test
    void public_key_is_not_accepted_as_an_hmac_secret() throws Exception {
        KeyPair pair = KeyFiles.pair(KeyType.RSA);
        Path file = new KeyFiles(directory)
                .write("pub-key", "PUBLIC KEY", pair.getPublic().getEncoded());
        TokenProvider tokens = open("jwt,sign-method=RS256,pub-key=" + file);
        String input = input("HS256", "{'username':'root','revision':7}");
        Key publicKeyAsSecret = new SecretKeySpec(Files.readAllBytes(file), "HS256");
        assertThat(tokens.verify(
                        input + "." + base64(JwtAlgorithm.HS256.sign(publicKeyAsSecret, input.getBytes(UTF_8))), 9))
                .isNull();
    }

    @Test
    void public_key_alone_verifies_tokens_but_cannot_issue_them() throws Exception {
        KeyFiles files = new KeyFiles(directory);
        KeyPair pair = KeyFiles.pair(KeyType.P256);
        Path file = files.write("pub-key", "PUBLIC KEY", pair.getPublic().getEncoded());
        TokenProvider tokens = open("jwt,sign-method=ES256,pub-key=" + file);
        assertThat(tokens.checkCanIssue()).isEqualTo(ApiError.VERIFY_ONLY_KEY);
        assertThat(tokens.verify(signing(JwtAlgorithm.ES256).issue("u", 7, ""), 9))
                .isEqualTo(new Caller("u", 7));
    }

    /** The tokens were issued by etcd 3.7.3 with a TTL of 100 years; the private keys were discarded. */
    @Test
    void tokens_issued_by_etcd_are_accepted() throws IOException, ConfigException {
        List<String> recorded = Files.readAllLines(RECORDED.resolve("tokens.txt"));
        assertThat(recorded).hasSize(JwtAlgorithm.values().length);
        for (String line : recorded) {
            String label = line.substring(0, line.indexOf(' '));
            String key = switch (JwtAlgorithm.of(label)) {
                case HS256, HS384, HS512 -> "priv-key=" + RECORDED.resolve("secret");
                case RS256, RS384, RS512, PS256, PS384, PS512 -> "pub-key=" + RECORDED.resolve("rs.pub");
                case ES256, ES384, ES512 -> "pub-key=" + RECORDED.resolve("es" + label.substring(2) + ".pub");
                case EDDSA -> "pub-key=" + RECORDED.resolve("ed.pub");
                case null -> throw new AssertionError(label);
            };
            assertThat(open("jwt,sign-method=" + label + "," + key).verify(line.substring(line.indexOf(' ') + 1), 9))
                    .as(label)
                    .isEqualTo(new Caller("root", 3));
        }
    }

    @Test
    void keys_are_reloaded_when_the_files_change() throws IOException, ConfigException {
        KeyFiles files = new KeyFiles(directory);
        TokenProvider tokens = signing(JwtAlgorithm.ES256);
        String old = tokens.issue("u", 7, "");
        tokens.maintain();
        assertThat(tokens.verify(old, 9)).isNotNull();

        for (byte[] invalid : List.of(new byte[0], "-----BEGIN PRIV".getBytes(ISO_8859_1))) {
            files.write("priv-key", invalid);
            tokens.maintain();
            assertThat(tokens.verify(old, 9)).isNotNull();
            assertThat(tokens.checkCanIssue()).isNull();
        }
        Files.delete(directory.resolve("priv-key"));
        tokens.maintain();
        assertThat(tokens.verify(old, 9)).isNotNull();

        files.write(
                "priv-key",
                "PRIVATE KEY",
                KeyFiles.newPair(KeyType.P256).getPrivate().getEncoded());
        tokens.maintain();
        assertThat(tokens.verify(old, 9)).isNull();
        assertThat(tokens.verify(tokens.issue("u", 7, ""), 9)).isNotNull();
    }

    @Test
    void tokens_stay_valid_after_the_cache_overflows() throws IOException, ConfigException {
        TokenProvider tokens = signing(JwtAlgorithm.HS256);
        String first = tokens.issue("u", 0, "");
        for (int i = 0; i <= JwtTokenProvider.MAX_CACHED_TOKENS; i++) {
            assertThat(tokens.verify(tokens.issue("u", i, ""), 9)).isNotNull();
        }
        assertThat(tokens.verify(first, 9)).isNotNull();
    }

    private static String sign(JwtAlgorithm algorithm, String label, String claims) throws GeneralSecurityException {
        Key key = algorithm.keyType() == KeyType.SECRET
                ? new SecretKeySpec(KeyFiles.SECRET.getBytes(ISO_8859_1), "any")
                : KeyFiles.pair(algorithm.keyType()).getPrivate();
        String input = input(label, claims);
        return input + "." + base64(algorithm.sign(key, input.getBytes(UTF_8)));
    }

    private static String input(String label, String claims) {
        String header = "{'alg':'" + label + "','typ':'JWT'}";
        return base64(header.replace('\'', '"').getBytes(UTF_8)) + "."
                + base64(claims.replace('\'', '"').getBytes(UTF_8));
    }

    private static String base64(byte[] bytes) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }
}
