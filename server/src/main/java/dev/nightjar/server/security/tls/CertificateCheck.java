/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import dev.nightjar.server.config.TlsConfig;
import dev.nightjar.server.security.tls.PathValidator.Purpose;
import io.netty.handler.ssl.OpenSslCertificateException;
import io.netty.handler.ssl.ResumableX509ExtendedTrustManager;
import java.math.BigInteger;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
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
final class CertificateCheck extends X509ExtendedTrustManager implements ResumableX509ExtendedTrustManager {
    /** By this number the client is told that its certificate is bad; else it would hear of an internal error. */
    private static final int REJECTED = 28;

    private static final String UNVERIFIED = "tls: failed to verify certificate: ";

    private final ChainVerifier verifier;
    private final Set<BigInteger> revoked;
    private final TlsConfig.Clients rules;
    private final String serverName;

    /** Members whose address was confirmed by DNS. Sessions resume on the event loop, where a lookup must not block. */
    private final Set<Holder> resolved = ConcurrentHashMap.newKeySet();

    private record Holder(X509Certificate certificate, String address) {}

    /**
     * @param authorities trust anchors; empty for those of the Java runtime
     * @param revoked serial numbers that are refused
     * @param rules say which names are allowed, and whether clients have to come from where their certificates are for
     * @param serverName whom a server's certificate has to be for; empty for the host that was called
     */
    CertificateCheck(
            List<X509Certificate> authorities,
            Set<BigInteger> revoked,
            TlsConfig.Clients rules,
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
            throw refusal(UNVERIFIED + e.getMessage(), leaf, e);
        }
        for (X509Certificate certificate : chain) {
            BigInteger serial = certificate.getSerialNumber();
            if (revoked.contains(serial)) {
                throw refusal("transport: certificate serial " + serial.toString(16) + " revoked", leaf, null);
            }
        }
        List<String> hostnames = rules.allowedHostnames();
        boolean named = (hostnames.isEmpty() && rules.allowedCommonNames().isEmpty())
                || hostnames.stream().anyMatch(name -> CertificateNames.isValidFor(leaf, name))
                || rules.allowedCommonNames().contains(CertificateNames.commonName(leaf));
        if (!named) {
            throw refusal("client certificate authentication failed", leaf, null);
        }
    }

    private static CertificateException refusal(
            String message, X509Certificate certificate, @Nullable CertificateException cause) {
        return new OpenSslCertificateException(new CertificateRefusedException(message, certificate, cause), REJECTED);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String kind, SSLEngine engine) throws CertificateException {
        check(chain, Purpose.CLIENT_AUTH);
        Holder holder = unlistedHolder(chain[0], engine);
        if (holder != null) {
            String problem = HolderAddress.problem(chain[0], holder.address());
            if (problem != null) {
                resolved.remove(holder);
                throw refusal(problem, chain[0], null);
            }
            resolved.add(holder);
        }
    }

    @Override
    public void resumeClientTrusted(X509Certificate[] chain, SSLEngine engine) throws CertificateException {
        check(chain, Purpose.CLIENT_AUTH);
        Holder holder = unlistedHolder(chain[0], engine);
        if (holder != null && !resolved.contains(holder)) {
            throw refusal("tls: session cannot be resumed from " + holder.address(), chain[0], null);
        }
    }

    /** Null if the client's address need not be checked, or if the certificate alone permits it. */
    private @Nullable Holder unlistedHolder(X509Certificate leaf, SSLEngine engine) {
        String address = engine.getPeerHost();
        return rules.fromTheirAddress() && address != null && !HolderAddress.isListed(leaf, address)
                ? new Holder(leaf, address)
                : null;
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String kind, SSLEngine engine) throws CertificateException {
        resumeServerTrusted(chain, engine);
    }

    @Override
    public void resumeServerTrusted(X509Certificate[] chain, SSLEngine engine) throws CertificateException {
        check(chain, Purpose.SERVER_AUTH);
        X509Certificate leaf = chain[0];
        String host = serverName.isEmpty() ? engine.getPeerHost() : serverName;
        if (host == null || !CertificateNames.isValidFor(leaf, host)) {
            List<String> names = Stream.concat(
                            CertificateNames.hosts(leaf).stream(), CertificateNames.addresses(leaf).stream())
                    .toList();
            String problem = names.isEmpty()
                    ? "x509: certificate is not valid for any names, but wanted to match " + host
                    : "x509: certificate is valid for " + String.join(", ", names) + ", not " + host;
            throw refusal(UNVERIFIED + problem, leaf, null);
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String kind, Socket socket) throws CertificateException {
        throw noEngine();
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String kind) throws CertificateException {
        throw noEngine();
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String kind, Socket socket) throws CertificateException {
        throw noEngine();
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String kind) throws CertificateException {
        throw noEngine();
    }

    private static CertificateException noEngine() {
        return new CertificateException("the peer's name can be checked only with an SSLEngine");
    }

    /** Sent to clients, so that they can choose a certificate. */
    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return verifier.anchors();
    }
}
