/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import io.grpc.netty.GrpcSslContexts;
import io.netty.handler.ssl.SslContext;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A test CA and the certificates it issues, as PEM files: {@code authority.crt}, and {@code NAME.crt} and
 * {@code NAME.key} per common name. Not thread-safe.
 */
public final class CertificateFiles {
    private final Path directory;
    private final X509Bundle authority;

    public CertificateFiles(Path directory) {
        this.directory = directory;
        try {
            authority = new CertificateBuilder()
                    .subject("CN=authority")
                    .setIsCertificateAuthority(true)
                    .ecp256()
                    .buildSelfSigned();
            Files.createDirectories(directory);
            Files.writeString(authority(), authority.getCertificatePEM());
        } catch (Exception e) {
            throw new AssertionError("cannot create a CA in " + directory, e);
        }
    }

    public Path directory() {
        return directory;
    }

    public Path authority() {
        return directory.resolve("authority.crt");
    }

    /**
     * Returns the certificate for a common name, issuing it on first use. It is valid for clients and for a server on
     * 127.0.0.1.
     */
    public Path certificate(String name) {
        return certificate(name, CertificateBuilder.Algorithm.ecp256);
    }

    /** Like {@link #certificate(String)}, with the given kind of key. */
    public Path certificate(String name, CertificateBuilder.Algorithm key) {
        Path file = directory.resolve(name + ".crt");
        if (!Files.exists(file)) {
            try {
                X509Bundle issued = new CertificateBuilder()
                        .subject("CN=" + name)
                        .addSanIpAddress("127.0.0.1")
                        .addExtendedKeyUsageClientAuth()
                        .addExtendedKeyUsageServerAuth()
                        .algorithm(key)
                        .buildIssuedBy(authority);
                Files.writeString(key(name), issued.getPrivateKeyPEM());
                Files.writeString(file, issued.getCertificatePathPEM());
            } catch (Exception e) {
                throw new AssertionError("cannot issue a certificate for " + name, e);
            }
        }
        return file;
    }

    /** Returns the private key file, which exists once {@link #certificate} has been called for this name. */
    public Path key(String name) {
        return directory.resolve(name + ".key");
    }

    /** Returns a client TLS context that trusts the CA and presents the certificate for this common name. */
    public SslContext client(String name) {
        try {
            return GrpcSslContexts.forClient()
                    .trustManager(authority().toFile())
                    .keyManager(certificate(name).toFile(), key(name).toFile())
                    .build();
        } catch (IOException e) {
            throw new AssertionError("cannot load the certificates in " + directory, e);
        }
    }
}
