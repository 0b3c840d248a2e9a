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
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.SupportedCipherSuiteFilter;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.RSAPublicKey;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds TLS contexts from the files named in a {@link TlsConfig}. Thread-safe.
 *
 * <p>BoringSSL needs much less CPU time than the JDK's provider, above all in a new JVM. But it aborts the handshake if
 * the other side's certificate lacks the {@code digitalSignature} key usage or has an Ed25519 or P-521 key, all of
 * which Go accepts. That cannot be configured, and the certificate arrives after the provider has been chosen. A
 * listener that verifies certificates therefore uses BoringSSL only for clients that offer {@link #BORINGSSL_PROTOCOL}.
 */
final class TlsContextFactory {
    private static final Logger LOG = LoggerFactory.getLogger(TlsContextFactory.class);

    /** An ALPN name that is never selected. A member offers it to declare that BoringSSL accepts its certificate. */
    static final String BORINGSSL_PROTOCOL = "nightjar-boringssl";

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

    /** Returns a value that equals an earlier result if no file has changed since. */
    List<?> version() {
        return files.stream().map(TlsContextFactory::fileVersion).toList();
    }

    /** Identifies the content of a file. The file key detects replacement by rename. */
    private static List<?> fileVersion(Path file) {
        try {
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            return Arrays.asList(attributes.lastModifiedTime(), attributes.size(), attributes.fileKey());
        } catch (IOException e) {
            return List.of();
        }
    }

    /**
     * @param standard works with any client or peer
     * @param boringSsl works with most; null if it is unavailable or not needed
     * @param clientTrust verifies clients' certificates; null if they are not required. The JDK does not call it for a
     *     resumed session.
     */
    record Contexts(
            SslContext standard,
            @Nullable SslContext boringSsl,
            @Nullable CertificateTrustManager clientTrust) {}

    /** Builds the contexts for a listener. */
    Contexts serverContexts(TlsEndpoint.Side side) throws TlsFilesException {
        KeyMaterial keyMaterial = keyMaterial(config.certFile(), config.keyFile());
        SslContextBuilder builder = SslContextBuilder.forServer(keyMaterial);
        if (!config.verification().isCertificateRequired()) {
            SslContext boringSsl = boringSsl(builder, keyMaterial, WireTls.alpn());
            return new Contexts(
                    boringSsl != null ? boringSsl : jdkServerContext(keyMaterial, ClientAuth.NONE), null, null);
        }
        var trust = new CertificateTrustManager(config.verification(), "", clock);
        builder.clientAuth(ClientAuth.REQUIRE).trustManager(trust);
        return new Contexts(
                jdkServerContext(keyMaterial, ClientAuth.REQUIRE, trust),
                side == TlsEndpoint.Side.PEER ? boringSsl(builder, keyMaterial, WireTls.alpn()) : null,
                trust);
    }

    /** Avoids Netty's builder, whose first use probes the JDK with a key store, at half a second of CPU time. */
    private SslContext jdkServerContext(KeyMaterial keyMaterial, ClientAuth clientAuth, TrustManager... trust)
            throws TlsFilesException {
        try {
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(new KeyManager[] {keyMaterial}, trust, null);
            context.getServerSessionContext().setSessionTimeout(SESSION_TIMEOUT_SECONDS);
            return new JdkSslContext(
                    context,
                    false,
                    cipherSuites(),
                    SupportedCipherSuiteFilter.INSTANCE,
                    WireTls.alpn(),
                    clientAuth,
                    config.options().protocols().toArray(String[]::new),
                    false);
        } catch (GeneralSecurityException | RuntimeException e) {
            throw unusable(e);
        }
    }

    /**
     * Builds the contexts for connections to peers with the same configuration. They present this member's certificate,
     * if there is one, and verify the peer's by the rules of this member's listener. With auto TLS, certificates are
     * self-signed and not verified.
     *
     * @param serverName the name that the peer's certificate must match; empty for the host being connected to
     * @param protocol the application protocol to offer
     */
    Contexts clientContexts(String serverName, String protocol) throws TlsFilesException {
        SslContextBuilder builder = SslContextBuilder.forClient();
        KeyMaterial keyMaterial = config.hasFiles() ? keyMaterial(config.certFile(), config.keyFile()) : null;
        if (keyMaterial != null) {
            builder.keyManager(keyMaterial);
        }
        if (config.autoTls()) {
            builder.trustManager(InsecureTrustManagerFactory.INSTANCE).endpointIdentificationAlgorithm(null);
        } else {
            builder.trustManager(new CertificateTrustManager(config.verification(), serverName, clock));
        }
        return new Contexts(
                build(builder.sslProvider(SslProvider.JDK), WireTls.alpn(protocol)),
                boringSsl(builder, keyMaterial, WireTls.alpn(protocol, BORINGSSL_PROTOCOL)),
                null);
    }

    /** Returns null if BoringSSL is unavailable or known to be unusable. Other problems appear in a handshake. */
    private @Nullable SslContext boringSsl(
            SslContextBuilder builder, @Nullable KeyMaterial keyMaterial, ApplicationProtocolConfig alpn) {
        if (!EventLoops.isNativeAccessEnabled()
                || (keyMaterial != null && !isSupportedByBoringSsl(keyMaterial.certificate()))
                || !OpenSsl.isAvailable()) {
            return null;
        }
        try {
            return build(builder.sslProvider(SslProvider.OPENSSL), alpn);
        } catch (TlsFilesException e) {
            LOG.debug("BoringSSL does not support the TLS configuration", e);
            return null;
        }
    }

    private static boolean isSupportedByBoringSsl(X509Certificate certificate) {
        boolean[] usage = certificate.getKeyUsage();
        PublicKey key = certificate.getPublicKey();
        return (usage == null || usage[DIGITAL_SIGNATURE])
                && (key instanceof RSAPublicKey
                        || (key instanceof ECPublicKey ec
                                && ec.getParams().getOrder().bitLength() <= 384));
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
