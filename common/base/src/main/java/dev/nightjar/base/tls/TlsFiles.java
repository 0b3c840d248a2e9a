/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.base.tls;

import dev.nightjar.base.UserInput;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.CRLException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509CRL;
import java.security.cert.X509CRLEntry;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Reads certificates, keys and revocation lists, also from a {@link MemoryFile}. Every exception names the file. */
public final class TlsFiles {
    /** Revocation lists and bundles of authorities can have megabytes. */
    public static final int MAX_FILE_BYTES = 32 << 20;

    private TlsFiles() {}

    @FunctionalInterface
    private interface Parser<T> {
        T parse(byte[] content) throws GeneralSecurityException;
    }

    /**
     * Returns the certificates of a PEM file, in the order of the file.
     *
     * @throws TlsFilesException if the file is unreadable, or has no certificate or a malformed one
     */
    public static List<X509Certificate> certificates(Path file) throws TlsFilesException {
        return read(file, Pem::certificates);
    }

    static PrivateKey privateKey(Path file) throws TlsFilesException {
        return read(file, pem -> Pem.privateKey(pem, null));
    }

    /**
     * Returns the serial numbers in a CRL, which may be in PEM or DER format. Its signature is not verified.
     *
     * @throws TlsFilesException if the file is unreadable or malformed
     */
    public static Set<BigInteger> revokedSerials(Path file) throws TlsFilesException {
        Set<? extends X509CRLEntry> entries = read(file, TlsFiles::parseCrl).getRevokedCertificates();
        return entries == null
                ? Set.of()
                : entries.stream().map(X509CRLEntry::getSerialNumber).collect(Collectors.toUnmodifiableSet());
    }

    /** Returns a value that equals an earlier result if the file has not changed since. It may hold a key: never log it. */
    public static List<?> version(Path file) {
        try {
            String text = MemoryFile.read(file);
            if (text != null) {
                return List.of(text);
            }
            // The file key detects replacement by rename.
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            return Arrays.asList(attributes.lastModifiedTime(), attributes.size(), attributes.fileKey());
        } catch (IOException e) {
            return List.of(); // reading the file reports the error
        }
    }

    private static X509CRL parseCrl(byte[] content) throws GeneralSecurityException {
        try {
            return (X509CRL) CertificateFactory.getInstance("X.509").generateCRL(new ByteArrayInputStream(content));
        } catch (CRLException | RuntimeException e) {
            throw new CRLException("malformed CRL: " + e.getMessage(), e);
        }
    }

    private static <T> T read(Path file, Parser<T> parser) throws TlsFilesException {
        try {
            String text = MemoryFile.read(file);
            return parser.parse(
                    text == null ? UserInput.bytes(file, MAX_FILE_BYTES) : text.getBytes(StandardCharsets.UTF_8));
        } catch (NoSuchFileException e) {
            throw new TlsFilesException("open " + file + ": no such file or directory", e);
        } catch (AccessDeniedException e) {
            throw new TlsFilesException("open " + file + ": permission denied", e);
        } catch (IOException e) {
            throw new TlsFilesException("open " + file + ": " + e.getMessage(), e);
        } catch (GeneralSecurityException e) {
            throw new TlsFilesException(file + ": " + e.getMessage(), e);
        }
    }
}
