/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThat;

import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.SSLException;

/** An authority, and a certificate from it for the host {@code etcd0}, which both servers and clients can present. */
record Certificates(Path cert, Path key, Path ca) {
    private static final String PASSWORD = "password";

    static Certificates generate(Path directory) throws Exception {
        Path file = Files.createDirectories(directory).resolve("keys.p12");
        Files.deleteIfExists(file);
        generateKey(file, "-alias ca -dname CN=ca -ext bc:c");
        generateKey(file, "-alias etcd0 -dname CN=etcd0 -ext san=dns:etcd0 -signer ca");
        KeyStore keys = KeyStore.getInstance(file.toFile(), PASSWORD.toCharArray());
        return new Certificates(
                write(
                        directory.resolve("etcd0.pem"),
                        "CERTIFICATE",
                        keys.getCertificate("etcd0").getEncoded()),
                write(
                        directory.resolve("etcd0-key.pem"),
                        "PRIVATE KEY",
                        keys.getKey("etcd0", PASSWORD.toCharArray()).getEncoded()),
                write(
                        directory.resolve("ca.pem"),
                        "CERTIFICATE",
                        keys.getCertificate("ca").getEncoded()));
    }

    private static void generateKey(Path keyStore, String options) throws Exception {
        String keytool =
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString();
        List<String> command = new ArrayList<>(List.of(keytool, "-keystore", keyStore.toString()));
        command.addAll(List.of(("-genkeypair -keyalg EC -storepass " + PASSWORD + " " + options).split(" ", -1)));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
    }

    private static Path write(Path file, String label, byte[] der) throws IOException {
        String body = Base64.getMimeEncoder().encodeToString(der);
        return Files.writeString(file, "-----BEGIN " + label + "-----\n" + body + "\n-----END " + label + "-----\n");
    }

    ClientBuilder clientWithCertificate(NightjarCluster cluster) throws SSLException {
        return Client.builder()
                .endpoints(cluster.endpoints())
                .authority("etcd0")
                .sslContext(ssl -> ssl.trustManager(cluster.caFile().toFile()).keyManager(cert.toFile(), key.toFile()));
    }
}
