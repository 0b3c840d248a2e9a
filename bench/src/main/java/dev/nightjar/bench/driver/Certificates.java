/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import io.grpc.ChannelCredentials;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettySslContextChannelCredentials;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.CertificateBuilder.KeyUsage;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A CA with one certificate for all members and one for the load generator, all with RSA keys of 2,048 bits. */
final class Certificates {
    /** Generated at the first use, and shared by all clusters of a run. */
    static final Certificates INSTANCE = new Certificates();

    private final X509Bundle member;
    private final ChannelCredentials clientCredentials;

    private Certificates() {
        try {
            X509Bundle ca = new CertificateBuilder()
                    .rsa2048()
                    .subject("CN=ca")
                    .setIsCertificateAuthority(true)
                    .setKeyUsage(true, KeyUsage.keyCertSign)
                    .buildSelfSigned();
            member = leaf("member").buildIssuedBy(ca);
            X509Bundle client = leaf("client").buildIssuedBy(ca);
            clientCredentials = NettySslContextChannelCredentials.create(GrpcSslContexts.forClient()
                    .trustManager(ca.getCertificate())
                    .keyManager(client.getKeyPair().getPrivate(), client.getCertificate())
                    .build());
        } catch (Exception e) {
            throw new IllegalStateException("cannot generate certificates", e);
        }
    }

    private static CertificateBuilder leaf(String name) {
        return new CertificateBuilder()
                .rsa2048()
                .subject("CN=" + name)
                .setKeyUsage(true, KeyUsage.digitalSignature, KeyUsage.keyEncipherment)
                .addExtendedKeyUsageServerAuth()
                .addExtendedKeyUsageClientAuth()
                .addSanDnsName("localhost")
                .addSanIpAddress("127.0.0.1");
    }

    ChannelCredentials clientCredentials() {
        return clientCredentials;
    }

    /** Writes the members' PEM files, and returns the flags for mutual TLS on both ports. */
    List<String> install(Path directory) throws IOException {
        Path ca = Files.writeString(directory.resolve("ca.pem"), member.getRootCertificatePEM());
        Path certificate = Files.writeString(directory.resolve("member.pem"), member.getCertificatePEM());
        Path key = Files.writeString(directory.resolve("member-key.pem"), member.getPrivateKeyPEM());
        return List.of(
                "--trusted-ca-file=" + ca,
                "--cert-file=" + certificate,
                "--key-file=" + key,
                "--client-cert-auth",
                "--peer-trusted-ca-file=" + ca,
                "--peer-cert-file=" + certificate,
                "--peer-key-file=" + key,
                "--peer-client-cert-auth");
    }
}
