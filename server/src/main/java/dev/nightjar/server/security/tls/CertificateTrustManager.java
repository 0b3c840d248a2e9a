/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import dev.nightjar.server.config.TlsConfig;
import dev.nightjar.server.security.tls.ChainVerifier.Purpose;
import io.netty.handler.ssl.OpenSslCertificateException;
import io.netty.handler.ssl.ResumableX509ExtendedTrustManager;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/**
 * The trust manager of all ports and outgoing connections. Accepts a certificate that has a valid chain, is not revoked
 * and has an allowed name. Resumed sessions are checked again. Thread-safe; called during handshakes.
 */
final class CertificateTrustManager extends X509ExtendedTrustManager implements ResumableX509ExtendedTrustManager {
    /** OpenSSL's {@code X509_V_ERR_CERT_REJECTED}. Without it, the peer would receive an internal error alert. */
    private static final int REJECTED = 28;

    private static final String VERIFY_FAILED = "tls: failed to verify certificate: ";

    private final ChainVerifier verifier;
    private final Set<BigInteger> revoked;
    private final TlsConfig.Verification rules;
    private final String serverName;

    /**
     * Peers whose address was verified through DNS. Sessions resume on the event loop, where a lookup must not block.
     */
    private final Set<Peer> dnsVerifiedPeers = ConcurrentHashMap.newKeySet();

    private record Peer(X509Certificate certificate, String address) {}

    /**
     * Creates a trust manager.
     *
     * @param authorities trust anchors; empty for those of the Java runtime
     * @param revoked serial numbers to reject
     * @param rules the allowed names, and whether a client's address must match its certificate
     * @param serverName the name that a server's certificate must match; empty for the host being connected to
     */
    CertificateTrustManager(
            List<X509Certificate> authorities,
            Set<BigInteger> revoked,
            TlsConfig.Verification rules,
            String serverName,
            InstantSource clock)
            throws GeneralSecurityException {
        verifier = new ChainVerifier(authorities.isEmpty() ? systemAuthorities() : authorities, clock);
        this.revoked = revoked;
        this.rules = rules;
        this.serverName = serverName;
    }

    private static List<X509Certificate> systemAuthorities() throws GeneralSecurityException {
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init((KeyStore) null);
        return List.of(((X509TrustManager) factory.getTrustManagers()[0]).getAcceptedIssuers());
    }

    private void check(X509Certificate[] chain, Purpose purpose) throws CertificateException {
        X509Certificate leaf = chain[0];
        try {
            verifier.verify(chain, purpose);
        } catch (CertificateException e) {
            throw rejection(VERIFY_FAILED + e.getMessage(), leaf, e);
        }
        for (X509Certificate certificate : chain) {
            BigInteger serial = certificate.getSerialNumber();
            if (revoked.contains(serial)) {
                throw rejection("transport: certificate serial " + serial.toString(16) + " revoked", leaf, null);
            }
        }
        List<String> hostnames = rules.allowedHostnames();
        boolean nameAllowed = (hostnames.isEmpty() && rules.allowedCommonNames().isEmpty())
                || hostnames.stream().anyMatch(name -> CertificateNames.isValidFor(leaf, name))
                || rules.allowedCommonNames().contains(CertificateNames.commonName(leaf));
        if (!nameAllowed) {
            throw rejection("client certificate authentication failed", leaf, null);
        }
    }

    private static CertificateException rejection(
            String message, X509Certificate certificate, @Nullable CertificateException cause) {
        return new OpenSslCertificateException(new CertificateRejectedException(message, certificate, cause), REJECTED);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        check(chain, Purpose.CLIENT_AUTH);
        Peer peer = peerNeedingDns(chain[0], engine);
        if (peer != null) {
            String reason = checkAddress(chain[0], peer.address());
            if (reason != null) {
                dnsVerifiedPeers.remove(peer);
                throw rejection(reason, chain[0], null);
            }
            dnsVerifiedPeers.add(peer);
        }
    }

    @Override
    public void resumeClientTrusted(X509Certificate[] chain, SSLEngine engine) throws CertificateException {
        check(chain, Purpose.CLIENT_AUTH);
        Peer peer = peerNeedingDns(chain[0], engine);
        if (peer != null && !dnsVerifiedPeers.contains(peer)) {
            throw rejection("tls: session cannot be resumed from " + peer.address(), chain[0], null);
        }
    }

    /**
     * Returns the peer if verifying its address requires DNS; null if the check is disabled or the certificate alone
     * passes it.
     */
    private @Nullable Peer peerNeedingDns(X509Certificate leaf, SSLEngine engine) {
        String address = engine.getPeerHost();
        return rules.verifyRemoteAddress() && address != null && !matchesWithoutDns(leaf, address)
                ? new Peer(leaf, address)
                : null;
    }

    /**
     * Verifies that a peer's address matches its certificate. The certificate must list no names at all, the address
     * itself, a DNS name that resolves to it, or a wildcard that matches its reverse lookup. May block on DNS.
     *
     * @param literal the peer's IP address
     * @return the reason for rejection, or null if the address matches
     */
    static @Nullable String checkAddress(X509Certificate certificate, String literal) {
        if (matchesWithoutDns(certificate, literal)) {
            return null;
        }
        List<String> addresses = CertificateNames.ipAddresses(certificate);
        List<String> hosts = CertificateNames.dnsNames(certificate);
        if (hosts.isEmpty()) {
            return "x509: certificate is valid for " + String.join(", ", addresses) + ", not " + literal;
        }
        InetAddress address = InetAddress.ofLiteral(literal);
        boolean resolves = hosts.stream()
                .anyMatch(host -> host.startsWith("*")
                        ? CertificateNames.isValidFor(certificate, address.getCanonicalHostName())
                        : resolvesTo(host, address));
        return resolves
                ? null
                : "tls: \"" + literal + "\" does not match any of DNSNames "
                        + hosts.stream().collect(Collectors.joining("\" \"", "[\"", "\"]"));
    }

    /** Returns whether the certificate permits the address without a DNS lookup. */
    private static boolean matchesWithoutDns(X509Certificate certificate, String literal) {
        return (CertificateNames.ipAddresses(certificate).isEmpty()
                        && CertificateNames.dnsNames(certificate).isEmpty())
                || CertificateNames.isValidFor(certificate, literal);
    }

    private static boolean resolvesTo(String host, InetAddress address) {
        try {
            return List.of(InetAddress.getAllByName(host)).contains(address);
        } catch (UnknownHostException e) {
            return false;
        }
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        resumeServerTrusted(chain, engine);
    }

    @Override
    public void resumeServerTrusted(X509Certificate[] chain, SSLEngine engine) throws CertificateException {
        check(chain, Purpose.SERVER_AUTH);
        X509Certificate leaf = chain[0];
        String host = serverName.isEmpty() ? engine.getPeerHost() : serverName;
        if (host == null || !CertificateNames.isValidFor(leaf, host)) {
            List<String> names = Stream.concat(
                            CertificateNames.dnsNames(leaf).stream(), CertificateNames.ipAddresses(leaf).stream())
                    .toList();
            String reason = names.isEmpty()
                    ? "x509: certificate is not valid for any names, but wanted to match " + host
                    : "x509: certificate is valid for " + String.join(", ", names) + ", not " + host;
            throw rejection(VERIFY_FAILED + reason, leaf, null);
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        throw engineRequired();
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        throw engineRequired();
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        throw engineRequired();
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        throw engineRequired();
    }

    private static CertificateException engineRequired() {
        return new CertificateException("the peer's name can be checked only with an SSLEngine");
    }

    /** Sent to clients, so that they can choose a certificate. */
    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return verifier.anchors();
    }

    /** A rejected certificate, kept so that its names can be logged. */
    static final class CertificateRejectedException extends CertificateException {
        private static final long serialVersionUID = 1;

        private final X509Certificate certificate;

        CertificateRejectedException(
                String message, X509Certificate certificate, @Nullable CertificateException cause) {
            super(message, cause);
            this.certificate = certificate;
        }

        X509Certificate certificate() {
            return certificate;
        }
    }
}
