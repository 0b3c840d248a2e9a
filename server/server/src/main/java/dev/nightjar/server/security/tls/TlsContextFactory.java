/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import dev.nightjar.common.tls.KeyMaterial;
import dev.nightjar.common.tls.TlsFilesException;
import dev.nightjar.server.config.TlsConfig;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.WireTls;
import io.netty.handler.codec.http2.Http2SecurityUtil;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.SupportedCipherSuiteFilter;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.security.cert.X509Certificate;
import java.security.interfaces.EdECPublicKey;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Builds TLS contexts from the files named in a {@link TlsConfig}. Thread-safe.
 *
 * <p>Contexts that receive certificates use the JDK provider. BoringSSL is faster, but aborts the handshake if the
 * other side's certificate lacks the {@code digitalSignature} key usage or has an Ed25519 or P-521 key, all of which Go
 * accepts. That cannot be configured, and the certificate arrives after the provider has been chosen.
 */
final class TlsContextFactory {
    /** How long a session can be resumed. */
    private static final int SESSION_TIMEOUT_SECONDS = 60;

    /** The index of {@code digitalSignature} among a certificate's key usages. */
    private static final int DIGITAL_SIGNATURE = 0;

    private static final List<String> TLS13_CIPHER_SUITES =
            List.of("TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256");

    private final TlsConfig config;
    private final InstantSource clock;
    private final List<Path> files;

    TlsContextFactory(TlsConfig config, InstantSource clock) {
        this.clock = clock;
        this.config = config;
        files = Stream.of(
                        config.certFile(),
                        config.keyFile(),
                        config.verification().trustedCaFile(),
                        config.verification().crlFile())
                .filter(name -> !name.isEmpty())
                .map(Path::of)
                .toList();
    }

    /** Identifies the content of a file. The file key detects replacement by rename. */
    private record FileVersion(
            FileTime modified, long size, @Nullable Object fileKey) {}

    /** Returns a value that equals an earlier result if no file has changed since. */
    List<?> version() {
        return files.stream().map(TlsContextFactory::fileVersion).toList();
    }

    private static Optional<FileVersion> fileVersion(Path file) {
        try {
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            return Optional.of(new FileVersion(attributes.lastModifiedTime(), attributes.size(), attributes.fileKey()));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /** Builds the context for a listener. */
    SslContext serverContext() throws TlsFilesException {
        KeyMaterial keyMaterial = keyMaterial(config.certFile(), config.keyFile());
        SslContextBuilder builder = SslContextBuilder.forServer(keyMaterial);
        if (config.verification().isCertificateRequired()) {
            builder.sslProvider(SslProvider.JDK)
                    .clientAuth(ClientAuth.REQUIRE)
                    .trustManager(new CertificateTrustManager(config.verification(), "", clock));
        } else if (!EventLoops.isNativeAccessEnabled() || !canBoringSslPresent(keyMaterial.certificate())) {
            builder.sslProvider(SslProvider.JDK);
        }
        return build(builder, WireTls.alpn());
    }

    private static boolean canBoringSslPresent(X509Certificate certificate) {
        boolean[] usage = certificate.getKeyUsage();
        return !(certificate.getPublicKey() instanceof EdECPublicKey) && (usage == null || usage[DIGITAL_SIGNATURE]);
    }

    /**
     * Builds the context for connections to peers with the same configuration. It presents this member's certificate,
     * if there is one, and verifies the peer's by the rules of this member's listener. With auto TLS, certificates are
     * self-signed and not verified.
     *
     * @param serverName the name that the peer's certificate must match; empty for the host being connected to
     * @param protocols the ALPN protocols to offer
     */
    SslContext clientContext(String serverName, ApplicationProtocolConfig protocols) throws TlsFilesException {
        SslContextBuilder client = SslContextBuilder.forClient().sslProvider(SslProvider.JDK);
        if (config.hasFiles()) {
            client.keyManager(keyMaterial(config.certFile(), config.keyFile()));
        }
        if (config.autoTls()) {
            client.trustManager(InsecureTrustManagerFactory.INSTANCE).endpointIdentificationAlgorithm(null);
        } else {
            client.trustManager(new CertificateTrustManager(config.verification(), serverName, clock));
        }
        return build(client, protocols);
    }

    static KeyMaterial keyMaterial(String certFile, String keyFile) throws TlsFilesException {
        if (certFile.isEmpty() || keyFile.isEmpty()) {
            throw new TlsFilesException(
                    "KeyFile and CertFile must both be present[key: " + keyFile + ", cert: " + certFile + "]");
        }
        return KeyMaterial.load(Path.of(certFile), Path.of(keyFile));
    }

    private SslContext build(SslContextBuilder builder, ApplicationProtocolConfig alpn) throws TlsFilesException {
        try {
            return builder.applicationProtocolConfig(alpn)
                    .protocols(config.options().protocols())
                    .ciphers(cipherSuites(), SupportedCipherSuiteFilter.INSTANCE)
                    .sessionTimeout(SESSION_TIMEOUT_SECONDS)
                    .build();
        } catch (IOException | RuntimeException e) {
            throw unusable(e);
        }
    }

    /** Also wraps unchecked exceptions: a bad file must not fail connections that can use the previous context. */
    static TlsFilesException unusable(Exception cause) {
        return new TlsFilesException("certificate or key cannot be used: " + cause.getMessage(), cause);
    }

    private List<String> cipherSuites() {
        List<String> configured = config.options().cipherSuites();
        return configured.isEmpty()
                ? Http2SecurityUtil.CIPHERS
                : Stream.concat(TLS13_CIPHER_SUITES.stream(), configured.stream())
                        .distinct()
                        .toList();
    }
}
