/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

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
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.cert.X509CRL;
import java.security.cert.X509CRLEntry;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.EdECPublicKey;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Builds TLS contexts from the files named in a {@link TlsConfig}. Thread-safe. */
final class TlsContextFactory {
    /** How long a session can be resumed. */
    private static final int SESSION_TIMEOUT_SECONDS = 60;

    /** The largest curve that the native TLS library accepts for client signatures. */
    private static final int MAX_NATIVE_CURVE_BITS = 384;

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
        KeyMaterial keyMaterial = keyMaterial();
        List<X509Certificate> authorities = authorities();
        SslContextBuilder builder = SslContextBuilder.forServer(keyMaterial.key(), keyMaterial.chain());
        if (config.verification().isCertificateRequired()) {
            builder.clientAuth(ClientAuth.REQUIRE).trustManager(trustManager(authorities, ""));
        }
        return build(builder, WireTls.alpn(), keyMaterial.chain(), authorities);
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
        SslContextBuilder client = SslContextBuilder.forClient();
        List<X509Certificate> chain = List.of();
        if (config.hasFiles()) {
            KeyMaterial keyMaterial = keyMaterial();
            chain = keyMaterial.chain();
            client.keyManager(keyMaterial.key(), chain);
        }
        List<X509Certificate> authorities = authorities();
        if (config.autoTls()) {
            client.trustManager(InsecureTrustManagerFactory.INSTANCE).endpointIdentificationAlgorithm(null);
        } else {
            client.trustManager(trustManager(authorities, serverName));
        }
        return build(client, protocols, chain, authorities);
    }

    private record KeyMaterial(PrivateKey key, List<X509Certificate> chain) {}

    private KeyMaterial keyMaterial() throws TlsFilesException {
        if (config.certFile().isEmpty() || config.keyFile().isEmpty()) {
            throw new TlsFilesException("KeyFile and CertFile must both be present[key: " + config.keyFile()
                    + ", cert: " + config.certFile() + "]");
        }
        List<X509Certificate> chain = readCertificates(config.certFile());
        PrivateKey key = readPrivateKey(config.keyFile());
        if (!keyMatchesCertificate(key, chain.getFirst())) {
            throw new TlsFilesException("tls: private key does not match public key");
        }
        return new KeyMaterial(key, chain);
    }

    private List<X509Certificate> authorities() throws TlsFilesException {
        String file = config.verification().trustedCaFile();
        return file.isEmpty() ? List.of() : readCertificates(file);
    }

    private SslContext build(
            SslContextBuilder builder,
            ApplicationProtocolConfig alpn,
            List<X509Certificate> chain,
            List<X509Certificate> authorities)
            throws TlsFilesException {
        try {
            builder.applicationProtocolConfig(alpn)
                    .protocols(config.options().protocols())
                    .ciphers(cipherSuites(), SupportedCipherSuiteFilter.INSTANCE)
                    .sessionTimeout(SESSION_TIMEOUT_SECONDS);
            // Peer keys are not known yet, but usually have the same type as their CA's.
            if (!EventLoops.isNativeAccessEnabled()
                    || Stream.concat(chain.stream(), authorities.stream())
                            .anyMatch(TlsContextFactory::requiresJdkProvider)) {
                builder.sslProvider(SslProvider.JDK);
            }
            return builder.build();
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

    private CertificateTrustManager trustManager(List<X509Certificate> authorities, String serverName)
            throws TlsFilesException {
        TlsConfig.Verification rules = config.verification();
        try {
            Set<BigInteger> revoked = rules.crlFile().isEmpty() ? Set.of() : readRevokedSerials(rules.crlFile());
            return new CertificateTrustManager(authorities, revoked, rules, serverName, clock);
        } catch (GeneralSecurityException | RuntimeException e) {
            throw unusable(e);
        }
    }

    private static Set<BigInteger> readRevokedSerials(String file) throws TlsFilesException {
        try {
            X509CRL crl = (X509CRL)
                    CertificateFactory.getInstance("X.509").generateCRL(new ByteArrayInputStream(readFile(file)));
            Set<? extends X509CRLEntry> entries = crl.getRevokedCertificates();
            return entries == null
                    ? Set.of()
                    : entries.stream().map(X509CRLEntry::getSerialNumber).collect(Collectors.toUnmodifiableSet());
        } catch (GeneralSecurityException e) {
            throw new TlsFilesException(file + ": malformed CRL: " + e.getMessage(), e);
        }
    }

    static List<X509Certificate> readCertificates(String file) throws TlsFilesException {
        try {
            return Pem.certificates(readFile(file));
        } catch (GeneralSecurityException e) {
            throw new TlsFilesException(file + ": " + e.getMessage(), e);
        }
    }

    static PrivateKey readPrivateKey(String file) throws TlsFilesException {
        try {
            return Pem.privateKey(readFile(file), null);
        } catch (GeneralSecurityException e) {
            throw new TlsFilesException(file + ": " + e.getMessage(), e);
        }
    }

    private static byte[] readFile(String file) throws TlsFilesException {
        try {
            return Files.readAllBytes(Path.of(file));
        } catch (NoSuchFileException e) {
            throw new TlsFilesException("open " + file + ": no such file or directory", e);
        } catch (IOException e) {
            throw new TlsFilesException("open " + file + ": " + e.getMessage(), e);
        }
    }

    /** Returns whether the key belongs to the certificate, by signing and verifying sample data. */
    static boolean keyMatchesCertificate(PrivateKey key, X509Certificate certificate) {
        try {
            Signature signature = Signature.getInstance(
                    switch (key.getAlgorithm()) {
                        case "RSA" -> "SHA256withRSA";
                        case "EC" -> "SHA256withECDSA";
                        default -> "EdDSA";
                    });
            byte[] sample = certificate.getSignature();
            signature.initSign(key);
            signature.update(sample);
            byte[] signed = signature.sign();
            signature.initVerify(certificate.getPublicKey());
            signature.update(sample);
            return signature.verify(signed);
        } catch (GeneralSecurityException e) {
            return false;
        }
    }

    /** Returns whether the native TLS library lacks full support for the certificate's key: Ed25519 or P-521. */
    private static boolean requiresJdkProvider(X509Certificate certificate) {
        PublicKey key = certificate.getPublicKey();
        return key instanceof EdECPublicKey
                || (key instanceof ECPublicKey ec && ec.getParams().getOrder().bitLength() > MAX_NATIVE_CURVE_BITS);
    }
}
