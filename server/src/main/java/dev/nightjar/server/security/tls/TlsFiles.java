/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.security.tls;

import dev.nightjar.server.config.TlsConfig;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.WireTls;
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
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509CRL;
import java.security.cert.X509CRLEntry;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Makes a TLS context of the files that a configuration names. Any thread. */
final class TlsFiles {
    /** How long a session can be resumed. */
    private static final int SESSION_SECONDS = 60;

    private static final List<String> SUITES_OF_TLS13 =
            List.of("TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256");

    private final TlsConfig config;
    private final InstantSource clock;
    private final List<Path> files;

    TlsFiles(TlsConfig config, InstantSource clock) {
        this.clock = clock;
        this.config = config;
        files = Stream.of(
                        config.certFile(),
                        config.keyFile(),
                        config.clients().trustedCaFile(),
                        config.clients().crlFile())
                .filter(name -> !name.isEmpty())
                .map(Path::of)
                .toList();
    }

    /**
     * Equal to an earlier one if the files have not changed since.
     *
     * @param marks one for each file
     */
    record State(List<Object> marks) {}

    /** What distinguishes a file from those that had its name before. */
    private record Mark(Object time, long size, Object identity) {}

    State state() {
        List<Object> marks = new ArrayList<>(files.size());
        for (Path file : files) {
            marks.add(mark(file));
        }
        return new State(marks);
    }

    private static Object mark(Path file) {
        try {
            BasicFileAttributes known = Files.readAttributes(file, BasicFileAttributes.class);
            Object identity = known.fileKey();
            return new Mark(known.lastModifiedTime(), known.size(), identity == null ? "" : identity);
        } catch (IOException e) {
            return "cannot be read";
        }
    }

    /** What a port speaks. */
    SslContext read() throws TlsFilesException {
        Own own = own();
        List<X509Certificate> authorities = authorities();
        return build(SslContextBuilder.forServer(own.key(), own.chain()), own.chain(), authorities, builder -> {
            if (config.clients().certificatesDemanded()) {
                builder.clientAuth(ClientAuth.REQUIRE).trustManager(check(authorities, ""));
            }
        });
    }

    /**
     * What is spoken with the ports of others that have the same configuration: they are shown the certificate, if
     * there is one, and have to show one that would be let in here. Certificates that ports have made themselves prove
     * nothing, so that any will do.
     *
     * @param serverName whom theirs are for; empty for the host that is called
     * @param protocols what is spoken on these connections
     */
    SslContext readForCalls(String serverName, ApplicationProtocolConfig protocols) throws TlsFilesException {
        SslContextBuilder client = SslContextBuilder.forClient();
        List<X509Certificate> chain = List.of();
        if (config.hasFiles()) {
            Own own = own();
            chain = own.chain();
            client.keyManager(own.key(), chain);
        }
        List<X509Certificate> authorities = authorities();
        return build(client, chain, authorities, builder -> {
            if (config.auto()) {
                builder.trustManager(InsecureTrustManagerFactory.INSTANCE).endpointIdentificationAlgorithm(null);
            } else {
                builder.trustManager(check(authorities, serverName));
            }
            builder.applicationProtocolConfig(protocols);
        });
    }

    private record Own(PrivateKey key, List<X509Certificate> chain) {}

    private Own own() throws TlsFilesException {
        if (config.certFile().isEmpty() || config.keyFile().isEmpty()) {
            throw new TlsFilesException("KeyFile and CertFile must both be present[key: " + config.keyFile()
                    + ", cert: " + config.certFile() + "]");
        }
        List<X509Certificate> chain = TlsPem.certificates(config.certFile(), text(config.certFile()));
        PrivateKey key = TlsPem.privateKey(config.keyFile(), text(config.keyFile()));
        if (!TlsPem.belongTogether(key, chain.getFirst())) {
            throw new TlsFilesException("tls: private key does not match public key");
        }
        return new Own(key, chain);
    }

    private List<X509Certificate> authorities() throws TlsFilesException {
        String file = config.clients().trustedCaFile();
        return file.isEmpty() ? List.of() : TlsPem.certificates(file, text(file));
    }

    /** Says whom to trust. */
    @FunctionalInterface
    private interface Trust {
        void addTo(SslContextBuilder builder) throws TlsFilesException, GeneralSecurityException;
    }

    private SslContext build(
            SslContextBuilder builder, List<X509Certificate> chain, List<X509Certificate> authorities, Trust trust)
            throws TlsFilesException {
        try {
            builder.applicationProtocolConfig(WireTls.alpn())
                    .protocols(config.terms().protocols())
                    .ciphers(suites(), SupportedCipherSuiteFilter.INSTANCE)
                    .sessionTimeout(SESSION_SECONDS);
            // The others' keys are not known yet, but are mostly of their authority's kind.
            if (!EventLoops.isNativeAccessEnabled()
                    || Stream.concat(chain.stream(), authorities.stream()).anyMatch(TlsPem::hasKeyForJavaOnly)) {
                builder.sslProvider(SslProvider.JDK);
            }
            trust.addTo(builder);
            return builder.build();
        } catch (IOException | GeneralSecurityException | RuntimeException e) {
            // Also what the libraries do not announce: a file that is bad must not end connections that could go on
            // without it.
            throw new TlsFilesException("certificate or key cannot be used: " + e.getMessage(), e);
        }
    }

    private List<String> suites() {
        List<String> chosen = config.terms().cipherSuites();
        return chosen.isEmpty()
                ? WireTls.ciphers()
                : Stream.concat(SUITES_OF_TLS13.stream(), chosen.stream())
                        .distinct()
                        .toList();
    }

    private CertificateCheck check(List<X509Certificate> authorities, String serverName)
            throws TlsFilesException, GeneralSecurityException {
        TlsConfig.Clients clients = config.clients();
        return new CertificateCheck(
                authorities,
                clients.crlFile().isEmpty() ? Set.of() : revoked(clients.crlFile()),
                clients,
                serverName,
                clock);
    }

    private static Set<BigInteger> revoked(String file) throws TlsFilesException {
        try {
            X509CRL list = (X509CRL)
                    CertificateFactory.getInstance("X.509").generateCRL(new ByteArrayInputStream(bytes(file)));
            Set<? extends X509CRLEntry> entries = list.getRevokedCertificates();
            return entries == null
                    ? Set.of()
                    : entries.stream().map(X509CRLEntry::getSerialNumber).collect(Collectors.toUnmodifiableSet());
        } catch (GeneralSecurityException e) {
            throw new TlsFilesException(file + " is no list of revoked certificates: " + e.getMessage(), e);
        }
    }

    static String text(String file) throws TlsFilesException {
        return new String(bytes(file), StandardCharsets.ISO_8859_1);
    }

    private static byte[] bytes(String file) throws TlsFilesException {
        try {
            return Files.readAllBytes(Path.of(file));
        } catch (NoSuchFileException e) {
            throw new TlsFilesException("open " + file + ": no such file or directory", e);
        } catch (IOException e) {
            throw new TlsFilesException("open " + file + ": " + e.getMessage(), e);
        }
    }
}
