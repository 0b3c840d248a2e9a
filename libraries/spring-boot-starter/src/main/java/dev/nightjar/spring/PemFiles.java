/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.Base64;
import java.util.Collections;
import java.util.Objects;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundleKey;

/** A copy of an SSL bundle as PEM files, which is the only form that the server reads. */
record PemFiles(Path directory) {
    /**
     * Returns the file that holds both the private key and its certificate chain, so that they are replaced together.
     */
    Path identity() {
        return directory.resolve("bundle-key.pem");
    }

    Path trusted() {
        return directory.resolve("bundle-ca.pem");
    }

    /** Creates or replaces the files. Throws {@link IllegalStateException} if the bundle is incomplete. */
    void write(String name, SslBundle bundle) {
        try {
            String identity = identityOf(bundle);
            String trusted = authoritiesOf(bundle);
            if (identity.isEmpty() || trusted.isEmpty()) {
                throw new IllegalStateException("an embedded member needs both a keystore with a private key and a"
                        + " truststore in the SSL bundle '" + name + "'");
            }
            Files.createDirectories(directory);
            replace(trusted(), trusted);
            replace(identity(), identity);
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalStateException("cannot copy the SSL bundle '" + name + "' to " + directory + ": " + e, e);
        }
    }

    private static String identityOf(SslBundle bundle) throws GeneralSecurityException {
        KeyStore keys = bundle.getStores().getKeyStore();
        if (keys == null) {
            return "";
        }
        SslBundleKey wanted = bundle.getKey();
        String password = Objects.requireNonNullElse(
                wanted.getPassword(),
                Objects.requireNonNullElse(bundle.getStores().getKeyStorePassword(), ""));
        for (String alias : Collections.list(keys.aliases())) {
            if (keys.isKeyEntry(alias) && (wanted.getAlias() == null || alias.equalsIgnoreCase(wanted.getAlias()))) {
                Key key = keys.getKey(alias, password.toCharArray());
                if (key.getEncoded() == null) {
                    throw new GeneralSecurityException("the key '" + alias + "' cannot be exported");
                }
                StringBuilder text = new StringBuilder();
                for (Certificate certificate : keys.getCertificateChain(alias)) {
                    text.append(pem("CERTIFICATE", certificate.getEncoded()));
                }
                return text + pem("PRIVATE KEY", key.getEncoded());
            }
        }
        return "";
    }

    private static String authoritiesOf(SslBundle bundle) throws GeneralSecurityException {
        KeyStore trusted = bundle.getStores().getTrustStore();
        StringBuilder text = new StringBuilder();
        if (trusted != null) {
            for (String alias : Collections.list(trusted.aliases())) {
                text.append(pem("CERTIFICATE", trusted.getCertificate(alias).getEncoded()));
            }
        }
        return text.toString();
    }

    private static String pem(String label, byte[] der) {
        String body = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
        return "-----BEGIN " + label + "-----\n" + body + "\n-----END " + label + "-----\n";
    }

    /** On POSIX systems, only the owner can read a temporary file. */
    private void replace(Path file, String text) throws IOException {
        Path temporary = Files.writeString(Files.createTempFile(directory, "bundle", ".tmp"), text);
        Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
    }
}
