/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import dev.nightjar.base.tls.ChainTrustManager;
import dev.nightjar.base.tls.Pem;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares our verdict on random certificate chains with that of Go's {@code crypto/x509}. The program in {@code
 * clients/x509} generates them. Set {@code -Dnightjar.rounds=20} for a longer run.
 */
@Tag("fuzz")
class ChainFuzzTest {
    private static final int ROUNDS = Integer.getInteger("nightjar.rounds", 1);
    private static final int CHAINS_PER_ROUND = 2000;
    private static final Duration TIMEOUT = Duration.ofMinutes(5);
    private static final InstantSource CLOCK = InstantSource.fixed(Instant.parse("2030-01-01T00:00:00Z"));

    @TempDir
    Path directory = Path.of("");

    /** A line of the generator's output. Certificates are in base64, and the error is empty if Go accepts them. */
    private record Chain(List<String> roots, List<String> presented, String host, boolean lenient, String error) {}

    @Test
    void random_chains_get_the_same_verdict_as_in_go() throws IOException {
        for (long seed = Seeds.seed(); seed < Seeds.seed() + ROUNDS; seed++) {
            List<Chain> chains = generate(seed);
            List<String> disagreements = new ArrayList<>();
            int accepted = 0;
            int unreadable = 0;
            for (Chain chain : chains) {
                try {
                    String error = verify(chain);
                    accepted += error.isEmpty() ? 1 : 0;
                    // We may be stricter only where the generator marks a documented difference.
                    if (error.isEmpty() != chain.error().isEmpty() && (error.isEmpty() || !chain.lenient())) {
                        disagreements.add("%nours: [%s], Go's: [%s] for %s".formatted(error, chain.error(), chain));
                    }
                } catch (GeneralSecurityException | TlsFilesException e) {
                    unreadable += chain.error().isEmpty() ? 1 : 0;
                }
            }
            String replay = Seeds.replayCommand(ChainFuzzTest.class, seed);
            assertThat(disagreements.stream().limit(5))
                    .as("%d disagreements; %s", disagreements.size(), replay)
                    .isEmpty();
            assertThat(accepted)
                    .as("valid chains; %s", replay)
                    .isBetween(CHAINS_PER_ROUND / 4, CHAINS_PER_ROUND * 3 / 4);
            assertThat(unreadable)
                    .as("valid chains that the JDK cannot parse; %s", replay)
                    .isLessThan(CHAINS_PER_ROUND / 50);
        }
    }

    private static List<Chain> generate(long seed) {
        List<String> command = List.of("go", "run", "-trimpath", ".", "" + seed, "" + CHAINS_PER_ROUND);
        Gson gson = new Gson();
        return Commands.run(ToolCache.clients().resolve("x509"), TIMEOUT, command)
                .lines()
                .map(line -> gson.fromJson(line, Chain.class))
                .toList();
    }

    /**
     * Returns our error, or an empty string. Throws if the JDK cannot parse a certificate, which ends a handshake
     * before our code runs; {@code docs/reference/differences.md} lists such certificates.
     */
    private String verify(Chain chain) throws IOException, GeneralSecurityException, TlsFilesException {
        Path roots = directory.resolve("roots.pem");
        Files.deleteIfExists(roots); // truncating would wait for the disk
        var trust = new ChainTrustManager(Files.write(roots, pem(chain.roots())), chain.host(), CLOCK);
        X509Certificate[] presented = Pem.certificates(pem(chain.presented())).toArray(X509Certificate[]::new);
        try {
            if (chain.host().isEmpty()) {
                trust.checkClientTrusted(presented, "UNKNOWN");
            } else {
                trust.checkServerTrusted(presented, "UNKNOWN");
            }
            return "";
        } catch (CertificateException e) {
            return String.valueOf(e.getMessage());
        }
    }

    private static byte[] pem(List<String> certificates) {
        return certificates.stream()
                .map(base64 -> "-----BEGIN CERTIFICATE-----\n" + base64 + "\n-----END CERTIFICATE-----\n")
                .collect(Collectors.joining())
                .getBytes(StandardCharsets.US_ASCII);
    }
}
