/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import dev.nightjar.base.tls.KeyMaterial;
import dev.nightjar.base.tls.TlsFiles;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.config.TlsConfig;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.WireTls;
import io.netty.handler.codec.http2.Http2SecurityUtil;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.OpenSslContextOption;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.SupportedCipherSuiteFilter;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.RSAPublicKey;
import java.time.InstantSource;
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
 * which Go accepts. That cannot be configured, and the certificate arrives after the provider has been chosen. The
 * JDK is therefore used if one of this member's own certificates is of that kind, or if the operator selects it.
 */
final class TlsContextFactory {
    private static final Logger LOG = LoggerFactory.getLogger(TlsContextFactory.class);

    /** The JDK's limit for a handshake message. BoringSSL keeps the chain for as long as the connection is open. */
    private static final int MAX_CHAIN_BYTES = 32 << 10;

    /** BoringSSL's cached sessions hold chains that no connection is charged for. TLS 1.3 needs no entry. */
    private static final int MAX_CACHED_SESSIONS = 128;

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
                        config.reverseCertFile(),
                        config.verification().trustedCaFile(),
                        config.verification().crlFile())
                .filter(name -> !name.isEmpty())
                .map(Path::of)
                .toList();
    }

    /** Returns a value that equals an earlier result if no file has changed since. */
    List<?> version() {
        return files.stream().map(TlsFiles::version).toList();
    }

    /**
     * @param clientTrust verifies clients' certificates; null if they are not required. The JDK does not call it for a
     *     resumed session.
     */
    record TlsContext(SslContext ssl, @Nullable CertificateTrustManager clientTrust) {}

    /** Builds the context for a listener. */
    TlsContext serverContext() throws TlsFilesException {
        KeyMaterial keyMaterial = keyMaterial(config.certFile(), config.keyFile());
        SslContextBuilder builder = SslContextBuilder.forServer(keyMaterial);
        if (!config.verification().isCertificateRequired()) {
            SslContext boringSsl = boringSsl(builder, keyMaterial, WireTls.alpn());
            return new TlsContext(boringSsl != null ? boringSsl : jdkServerContext(keyMaterial, ClientAuth.NONE), null);
        }
        var trust = new CertificateTrustManager(config.verification(), "", clock);
        builder.clientAuth(ClientAuth.REQUIRE).trustManager(trust);
        SslContext boringSsl = boringSsl(builder, keyMaterial, WireTls.alpn());
        return new TlsContext(
                boringSsl != null ? boringSsl : jdkServerContext(keyMaterial, ClientAuth.REQUIRE, trust), trust);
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
     * Builds the context for connections to peers with the same configuration. It presents this member's certificate,
     * if there is one, and verifies the peer's by the rules of this member's listener. With auto TLS, certificates are
     * self-signed and not verified.
     *
     * @param serverName the name that the peer's certificate must match; empty for the host being connected to
     */
    TlsContext clientContext(String serverName) throws TlsFilesException {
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
        ApplicationProtocolConfig alpn = WireTls.alpn(ApplicationProtocolNames.HTTP_1_1);
        // A peer that was migrated from etcd keeps the P-521 certificate that etcd generated.
        SslContext boringSsl = config.autoTls() ? null : boringSsl(builder, keyMaterial, alpn);
        return new TlsContext(boringSsl != null ? boringSsl : build(builder.sslProvider(SslProvider.JDK), alpn), null);
    }

    /** Returns null if BoringSSL is unavailable or known to be unusable. Other problems appear in a handshake. */
    private @Nullable SslContext boringSsl(
            SslContextBuilder builder, @Nullable KeyMaterial keyMaterial, ApplicationProtocolConfig alpn) {
        if (config.options().jdkOnly() || !EventLoops.isNativeAccessEnabled() || !OpenSsl.isAvailable()) {
            return null;
        }
        if ((keyMaterial != null && !isSupportedByBoringSsl(keyMaterial.certificate()))
                || reverseCertificateNeedsJdk()) {
            LOG.info("using the JDK's TLS implementation, because BoringSSL cannot use this member's certificate");
            return null;
        }
        builder.option(OpenSslContextOption.MAX_CERTIFICATE_LIST_BYTES, MAX_CHAIN_BYTES)
                .sessionCacheSize(MAX_CACHED_SESSIONS);
        try {
            return build(builder.sslProvider(SslProvider.OPENSSL), alpn);
        } catch (TlsFilesException e) {
            LOG.debug("BoringSSL does not support the TLS configuration", e);
            return null;
        }
    }

    /** Peers are likely to present the same kind of certificate as this member does in their role. */
    private boolean reverseCertificateNeedsJdk() {
        String file = config.reverseCertFile();
        try {
            return !file.isEmpty()
                    && !isSupportedByBoringSsl(
                            TlsFiles.certificates(Path.of(file)).getFirst());
        } catch (TlsFilesException e) {
            return false; // reported by the endpoint that presents it
        }
    }

    /** Netty can select BoringSSL's key by the enabled TLS 1.2 suites, even in TLS 1.3. */
    private boolean hasCipherSuiteFor(PublicKey key) {
        String prefix = key instanceof RSAPublicKey ? "TLS_ECDHE_RSA_" : "TLS_ECDHE_ECDSA_";
        return cipherSuites().stream()
                .anyMatch(suite -> suite.startsWith(prefix) && OpenSsl.isCipherSuiteAvailable(suite));
    }

    private boolean isSupportedByBoringSsl(X509Certificate certificate) {
        boolean[] usage = certificate.getKeyUsage();
        PublicKey key = certificate.getPublicKey();
        return (usage == null || usage[DIGITAL_SIGNATURE])
                && hasCipherSuiteFor(key)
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
