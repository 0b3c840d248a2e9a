/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.tls;

import dev.nightjar.base.tls.Der;
import dev.nightjar.base.tls.GeneralName;
import dev.nightjar.base.tls.Pem;
import dev.nightjar.base.tls.TlsFilesException;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.Signature;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import javax.security.auth.x500.X500Principal;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Generates self-signed certificates for {@code --auto-tls} and {@code --peer-auto-tls}. They provide encryption, but
 * no authentication. The JUnit extension and the training run use them too.
 */
public final class SelfSignedCertificates {
    private static final Logger LOG = LoggerFactory.getLogger(SelfSignedCertificates.class);

    private static final byte[] ECDSA_WITH_SHA256 = Der.sequence(Der.oid("2a8648ce3d040302"));
    private static final byte[] RSA_WITH_SHA256 = Der.sequence(Der.oid("2a864886f70d01010b"));
    private static final byte[] KEY_USAGE = Der.oid("551d0f");
    private static final byte[] EXTENDED_KEY_USAGE = Der.oid("551d25");
    private static final byte[] SERVER_AUTH = Der.oid("2b06010505070301");
    private static final byte[] CLIENT_AUTH = Der.oid("2b06010505070302");
    private static final byte[] ALTERNATIVE_NAMES = Der.oid("551d11");

    /** Key usage with only {@code digitalSignature} set: a bit string with seven unused bits. */
    private static final byte[] DIGITAL_SIGNATURE = {7, (byte) 0x80};

    /** The first year that requires GeneralizedTime instead of UTCTime (RFC 5280, 4.1.2.5). */
    private static final int FIRST_GENERALIZED_TIME_YEAR = 2050;

    private static final DateTimeFormatter UTC_TIME = DateTimeFormatter.ofPattern("yyMMddHHmmss'Z'");
    private static final DateTimeFormatter GENERALIZED_TIME = DateTimeFormatter.ofPattern("yyyyMMddHHmmss'Z'");

    private SelfSignedCertificates() {}

    /** The key and the purposes of a certificate. */
    public enum Kind {
        /** ECDSA on P-256, for servers. */
        EC_SERVER,

        /** RSA with 2048 bits, for servers and clients. */
        RSA_PEER
    }

    /** The paths of a certificate and its private key. */
    public record CertificateFiles(Path certificate, Path key) {}

    /**
     * Generates a certificate and key in a directory, unless both exist.
     *
     * @param hosts DNS names and IP addresses for the certificate
     * @param now the start of the validity period
     * @param years the length of the validity period
     */
    public static CertificateFiles loadOrGenerate(Path directory, List<String> hosts, Instant now, int years)
            throws TlsFilesException {
        CertificateFiles files = filesIn(directory);
        if (Files.exists(files.certificate()) && Files.exists(files.key())) {
            return files;
        }
        Instant until = now.plus(Duration.ofDays(365L * years));
        generate(directory, Kind.EC_SERVER, hosts, now, until);
        LOG.atWarn()
                .addKeyValue("certificate-validity-bound-not-after", until.toString())
                .log("automatically generate certificates");
        return files;
    }

    /** Generates a certificate and key in a directory, without the warning for operators. */
    public static CertificateFiles generate(Path directory, Kind kind, List<String> hosts, Instant from, Instant until)
            throws TlsFilesException {
        CertificateFiles files = filesIn(directory);
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance(kind == Kind.RSA_PEER ? "RSA" : "EC");
            generator.initialize(kind == Kind.RSA_PEER ? 2048 : 256);
            KeyPair keys = generator.generateKeyPair();
            OwnerOnlyFiles.createDirectories(directory);
            write(files.key(), Pem.encode("PRIVATE KEY", keys.getPrivate().getEncoded()));
            write(
                    files.certificate(),
                    Pem.encode(
                            "CERTIFICATE",
                            certificate(kind, keys, hosts, from.atZone(ZoneOffset.UTC), until.atZone(ZoneOffset.UTC))));
        } catch (IOException | GeneralSecurityException e) {
            throw new TlsFilesException("cannot generate a certificate in " + directory + ": " + e, e);
        }
        return files;
    }

    private static CertificateFiles filesIn(Path directory) {
        return new CertificateFiles(directory.resolve("cert.pem"), directory.resolve("key.pem"));
    }

    private static void write(Path file, String text) throws IOException {
        Path temporary = file.resolveSibling(file.getFileName() + ".tmp");
        Files.deleteIfExists(temporary);
        OwnerOnlyFiles.createFile(temporary);
        Files.writeString(temporary, text, StandardCharsets.US_ASCII);
        Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
    }

    private static byte[] certificate(
            Kind kind, KeyPair keys, List<String> hosts, ZonedDateTime from, ZonedDateTime until)
            throws GeneralSecurityException {
        byte[] algorithm = kind == Kind.RSA_PEER ? RSA_WITH_SHA256 : ECDSA_WITH_SHA256;
        byte[] subject = new X500Principal("O=nightjar").getEncoded();
        byte[] content = Der.sequence(
                Der.value(Der.CONTEXT_TAG, Der.integer(BigInteger.TWO)), // version 3
                Der.integer(new BigInteger(127, new SecureRandom()).add(BigInteger.ONE)),
                algorithm,
                subject,
                Der.sequence(time(from), time(until)),
                subject,
                keys.getPublic().getEncoded(),
                Der.value(Der.CONTEXT_TAG + 3, extensions(kind, hosts)));
        Signature signature = Signature.getInstance(kind == Kind.RSA_PEER ? "SHA256withRSA" : "SHA256withECDSA");
        signature.initSign(keys.getPrivate());
        signature.update(content);
        return Der.sequence(content, algorithm, bitString(signature.sign()));
    }

    private static byte[] extensions(Kind kind, List<String> hosts) {
        List<byte[]> names = new ArrayList<>();
        for (String host : hosts) {
            try {
                names.add(Der.value(GeneralName.IP, InetAddress.ofLiteral(host).getAddress()));
            } catch (IllegalArgumentException e) {
                names.add(Der.value(GeneralName.DNS, host.getBytes(StandardCharsets.US_ASCII)));
            }
        }
        return Der.sequence(
                extension(KEY_USAGE, Der.value(Der.BIT_STRING, DIGITAL_SIGNATURE)),
                extension(
                        EXTENDED_KEY_USAGE,
                        kind == Kind.RSA_PEER ? Der.sequence(SERVER_AUTH, CLIENT_AUTH) : Der.sequence(SERVER_AUTH)),
                extension(ALTERNATIVE_NAMES, Der.sequence(names.toArray(byte[][]::new))));
    }

    private static byte[] extension(byte[] name, byte[] value) {
        return Der.sequence(name, Der.value(Der.OCTET_STRING, value));
    }

    private static byte[] bitString(byte[] bytes) {
        return Der.value(Der.BIT_STRING, new byte[] {0}, bytes);
    }

    private static byte[] time(ZonedDateTime time) {
        boolean utcTime = time.getYear() < FIRST_GENERALIZED_TIME_YEAR;
        return Der.value(
                utcTime ? Der.UTC_TIME : Der.GENERALIZED_TIME,
                (utcTime ? UTC_TIME : GENERALIZED_TIME).format(time).getBytes(StandardCharsets.US_ASCII));
    }
}
