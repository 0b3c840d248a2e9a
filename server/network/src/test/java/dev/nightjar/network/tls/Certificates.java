/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import dev.nightjar.base.tls.Der;
import dev.nightjar.base.tls.GeneralName;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/** Creates certificates, CRLs and client TLS contexts for tests. */
public final class Certificates {
    private static final char[] PASSWORD = "unused".toCharArray();
    private static final String ALTERNATIVE_NAMES = "2.5.29.17";

    /** Shared by all tests, because generating RSA keys is slow. */
    private static final Map<CertificateBuilder.Algorithm, KeyPair> SERVER_KEYS = new ConcurrentHashMap<>();

    private Certificates() {}

    public static X509Bundle authority(String name) throws Exception {
        return authority(name, CertificateBuilder.Algorithm.ecp256);
    }

    /** Creates a CA with the given key algorithm. */
    public static X509Bundle authority(String name, CertificateBuilder.Algorithm key) throws Exception {
        return new CertificateBuilder()
                .subject("CN=" + name)
                .setIsCertificateAuthority(true)
                .algorithm(key)
                .buildSelfSigned();
    }

    /** Issues a server certificate for {@code localhost}. */
    public static X509Bundle server(X509Bundle authority) throws Exception {
        return serverBuilder().buildIssuedBy(authority);
    }

    /** Issues a server certificate with the given key and key usage. */
    public static X509Bundle server(
            X509Bundle authority, CertificateBuilder.Algorithm key, CertificateBuilder.KeyUsage usage)
            throws Exception {
        CertificateBuilder builder = serverBuilder().algorithm(key).setKeyUsage(true, usage);
        KeyPair keys = SERVER_KEYS.get(key);
        if (keys != null) {
            return issue(builder, keys, authority);
        }
        X509Bundle issued = builder.buildIssuedBy(authority);
        SERVER_KEYS.put(key, issued.getKeyPair());
        return issued;
    }

    /** Issues a server certificate with a P-521 key, which the builder cannot generate. */
    public static X509Bundle p521(X509Bundle authority) throws Exception {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(521);
        return issue(serverBuilder(), generator.generateKeyPair(), authority);
    }

    private static X509Bundle issue(CertificateBuilder builder, KeyPair keys, X509Bundle authority) throws Exception {
        X509Bundle issued = builder.publicKey(keys.getPublic()).buildIssuedBy(authority);
        return X509Bundle.fromCertificatePath(issued.getCertificatePath(), authority.getCertificate(), keys);
    }

    /** Issues a certificate for one IP address or DNS name. */
    public static X509Bundle of(X509Bundle authority, String host) throws Exception {
        // The builder's own method rejects wildcards and underscores.
        byte[] name = Character.isDigit(host.charAt(0))
                ? Der.value(GeneralName.IP, InetAddress.ofLiteral(host).getAddress())
                : Der.value(GeneralName.DNS, host.getBytes(StandardCharsets.US_ASCII));
        return new CertificateBuilder()
                .subject("CN=" + host)
                .addExtensionOctetString(ALTERNATIVE_NAMES, false, Der.sequence(name))
                .ecp256()
                .buildIssuedBy(authority);
    }

    static CertificateBuilder serverBuilder() {
        return new CertificateBuilder()
                .subject("CN=server")
                .addSanDnsName("localhost")
                .addSanIpAddress("127.0.0.1")
                .ecp256();
    }

    public static X509Bundle client(X509Bundle authority, String name) throws Exception {
        return clientBuilder(name).buildIssuedBy(authority);
    }

    static X509Bundle expiredClient(X509Bundle authority, String name) throws Exception {
        Instant yesterday = Instant.now().minus(Duration.ofDays(1));
        return clientBuilder(name)
                .notBefore(yesterday.minus(Duration.ofDays(1)))
                .notAfter(yesterday)
                .buildIssuedBy(authority);
    }

    static CertificateBuilder clientBuilder(String name) {
        return new CertificateBuilder()
                .subject("O=test, CN=" + name)
                .addSanDnsName(name + ".example")
                .addExtendedKeyUsageClientAuth()
                .ecp256();
    }

    /** Replaces a file atomically. */
    public static Path write(Path file, String text) throws IOException {
        return write(file, text.getBytes(StandardCharsets.US_ASCII));
    }

    public static Path write(Path file, byte[] bytes) throws IOException {
        Path next = file.resolveSibling(file.getFileName() + ".next");
        Files.write(next, bytes);
        return Files.move(next, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    }

    /** Returns a DER-encoded CRL with a dummy signature, which the server does not verify. */
    public static byte[] crl(X509Certificate... certificates) {
        byte[] algorithm = Der.sequence(Der.oid("2a8648ce3d040302"));
        byte[] time = Der.value(Der.UTC_TIME, "250101000000Z".getBytes(StandardCharsets.US_ASCII));
        byte[][] entries = new byte[certificates.length][];
        for (int i = 0; i < entries.length; i++) {
            entries[i] = Der.sequence(Der.integer(certificates[i].getSerialNumber()), time);
        }
        byte[] content = Der.sequence(
                Der.integer(BigInteger.ONE),
                algorithm,
                certificates[0].getIssuerX500Principal().getEncoded(),
                time,
                Der.sequence(entries));
        return Der.sequence(content, algorithm, Der.value(Der.BIT_STRING, new byte[] {0, 1}));
    }

    /** Creates a client context that trusts the CA and presents the certificate, if not null. */
    public static SSLContext context(X509Certificate authority, @Nullable X509Bundle client) throws Exception {
        return context(authority, client, new SecureRandom());
    }

    static SSLContext context(X509Certificate authority, @Nullable X509Bundle client, SecureRandom random)
            throws Exception {
        KeyStore trusted = KeyStore.getInstance("PKCS12");
        trusted.load(null, null);
        trusted.setCertificateEntry("authority", authority);
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(trusted);
        KeyStore keyStore = KeyStore.getInstance("JKS"); // PKCS12 derives a key in 10,000 rounds
        keyStore.load(null, null);
        if (client != null) {
            keyStore.setKeyEntry("client", client.getKeyPair().getPrivate(), PASSWORD, client.getCertificatePath());
        }
        KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(keyStore, PASSWORD);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), random);
        return context;
    }
}
