/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.base.tls.Der;
import dev.nightjar.base.tls.GeneralName;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SNIServerName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.StandardConstants;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A cluster with mutual TLS whose hosts have underscores in their names, as Docker Compose generates them. Names
 * resolve through a hosts file.
 */
@Tag("operations")
final class ComposeNamesTest {
    private static final int TIMEOUT_MILLIS = 60_000;
    private static final String ALTERNATIVE_NAMES = "2.5.29.17";

    private final List<ServerUnderTest> servers = new ArrayList<>();
    private final Path directory;
    private final Path authority;
    private final Path certificate;
    private final Path key;
    private final X509Bundle issued;
    private final String hostsOption;

    ComposeNamesTest(@TempDir Path directory) throws Exception {
        this.directory = directory;
        X509Bundle ca = new CertificateBuilder()
                .subject("CN=ca")
                .setIsCertificateAuthority(true)
                .ecp256()
                .buildSelfSigned();
        // The wildcard does not match the first name of the peers' source address.
        byte[] names = Der.sequence(Der.value(GeneralName.DNS, "*.stack_default".getBytes(StandardCharsets.US_ASCII)));
        issued = new CertificateBuilder()
                .subject("CN=member")
                .addExtensionOctetString(ALTERNATIVE_NAMES, false, names)
                .setKeyUsage(true, CertificateBuilder.KeyUsage.keyEncipherment)
                .rsa2048()
                .buildIssuedBy(ca);
        authority = Files.writeString(directory.resolve("ca.crt"), ca.getCertificatePEM());
        certificate = Files.writeString(directory.resolve("member.crt"), issued.getCertificatePEM());
        key = Files.writeString(directory.resolve("member.key"), issued.getPrivateKeyPEM());
        Path hosts = Files.writeString(
                directory.resolve("hosts"),
                "127.0.0.1 localhost stack_discovery.stack_default stack_etcd1.stack_default stack_etcd2.stack_default\n");
        hostsOption = "-Djdk.net.hosts.file=" + hosts;
    }

    @AfterEach
    void stop() {
        servers.forEach(ServerUnderTest::close);
    }

    private static String url(String name, int port) {
        return "https://" + name + ".stack_default:" + port;
    }

    private ServerUnderTest newServer(String name, String... tlsPrefixes) {
        List<String> flags = new ArrayList<>(List.of(hostsOption, "--enable-pprof"));
        for (String prefix : tlsPrefixes) {
            flags.addAll(List.of(
                    prefix + "cert-file=" + certificate,
                    prefix + "key-file=" + key,
                    prefix + "trusted-ca-file=" + authority));
        }
        ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory.resolve(name), flags);
        servers.add(server);
        return server;
    }

    private String ctl(String endpoint, String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                "env",
                "JAVA_TOOL_OPTIONS=" + hostsOption,
                Installation.script(),
                "ctl",
                "--endpoints=" + endpoint,
                "--cacert=" + authority,
                "--cert=" + certificate,
                "--key=" + key,
                "--dial-timeout=60s",
                "--command-timeout=60s"));
        command.addAll(List.of(arguments));
        return Commands.run(directory, ServerUnderTest.START_TIMEOUT, command);
    }

    @Test
    void members_discover_each_other_and_serve_clients() throws Exception {
        ServerUnderTest discovery = newServer("stack_discovery", "--");
        discovery.start();
        String discoveryUrl = url("stack_discovery", discovery.clientPort());
        assertThat(ctl(discoveryUrl, "put", "/_etcd/registry/t/_config/size", "2"))
                .contains("OK");

        for (String name : List.of("stack_etcd1", "stack_etcd2")) {
            int port = Ports.free();
            newServer(name, "--", "--peer-")
                    .launchWith(
                            "--name=" + name,
                            "--initial-cluster=",
                            "--listen-peer-urls=https://127.0.0.1:" + port,
                            "--initial-advertise-peer-urls=" + url(name, port),
                            "--discovery-token=t",
                            "--discovery-endpoints=" + discoveryUrl,
                            "--discovery-cacert=" + authority,
                            "--discovery-cert=" + certificate,
                            "--discovery-key=" + key);
        }
        servers.forEach(server -> server.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT));

        assertThat(ctl(discoveryUrl, "watchers"))
                .containsPattern("watchers \\d+"); // discovery's watches may not have ended yet
        assertThat(statusLine(discovery.clientPort(), "stack_discovery")).isEqualTo("HTTP/1.1 200 OK");
    }

    /** Requests a server name as Go clients do. {@link javax.net.ssl.SNIHostName} does not allow an underscore. */
    private String statusLine(int port, String serverName) throws Exception {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(
                issued.toKeyManagerFactory().getKeyManagers(),
                InsecureTrustManagerFactory.INSTANCE.getTrustManagers(),
                null);
        try (var socket = (SSLSocket) context.getSocketFactory().createSocket("127.0.0.1", port)) {
            SSLParameters parameters = socket.getSSLParameters();
            parameters.setServerNames(List.of(
                    new SNIServerName(
                            StandardConstants.SNI_HOST_NAME, serverName.getBytes(StandardCharsets.US_ASCII)) {}));
            socket.setSSLParameters(parameters);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.getOutputStream()
                    .write(("GET /version HTTP/1.1\r\nhost: " + serverName + "\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII));
            return new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII))
                    .readLine();
        }
    }
}
