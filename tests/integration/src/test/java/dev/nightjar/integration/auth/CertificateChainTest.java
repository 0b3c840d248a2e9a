/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.integration.auth.ChainTable.Row;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.network.tls.DiscoveryTls;
import dev.nightjar.network.tls.TlsEndpoint;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.outbound.SimpleHttpClient;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.X509KeyManager;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.GeneralName;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs {@link ChainTable} against every component that verifies certificates, and against etcd to validate the table.
 */
@Tag("fuzz")
class CertificateChainTest {
    private static final int TIMEOUT_MILLIS = 60_000;
    private static final List<Row> CLIENT_CHAINS = ChainTable.clientChains();
    private static final List<Row> SERVER_CHAINS = ChainTable.serverChains();

    private static final Set<String> NEED_JDK = Set.of(
            "leaf: RSA for keyEncipherment",
            "leaf: EC for keyEncipherment",
            "leaf: EC for keyAgreement",
            "leaf: P-521",
            "leaf: Ed25519");

    /** Omits the rules for roots and names, which depend only on the trust manager that all clients share. */
    private static final List<Row> HANDSHAKE_CHAINS = SERVER_CHAINS.stream()
            .filter(row -> !row.name().startsWith("root: ") && !row.name().contains(", leaf has "))
            .toList();

    @TempDir
    Path directory = Path.of("");

    @ParameterizedTest
    @MethodSource("kinds")
    void client_and_peer_listeners_verify_client_chains(ServerKind kind) throws Exception {
        CertificateFiles certificates = new CertificateFiles(directory);
        Path trusted = trustFile(CLIENT_CHAINS);
        int peerPort = Ports.free();
        String peerUrl = "https://127.0.0.1:" + peerPort;
        List<String> flags = new ArrayList<>(List.of(
                "--listen-peer-urls=" + peerUrl,
                "--initial-advertise-peer-urls=" + peerUrl,
                "--initial-cluster=verify=" + peerUrl));
        for (String prefix : List.of("--", "--peer-")) {
            flags.add(prefix + "cert-file=" + certificates.certificate("server"));
            flags.add(prefix + "key-file=" + certificates.key("server"));
            flags.add(prefix + "trusted-ca-file=" + trusted);
            flags.add(prefix + "client-cert-auth");
        }
        try (ServerUnderTest server = kind.newServer(directory, flags)) {
            server.start();
            List<Row> rows = kind.isEtcd() ? CLIENT_CHAINS : withBoringSsl(CLIENT_CHAINS);
            assertVerdicts(rows, row -> isServed(row, server.clientPort(), "TLSv1.3"));
            assertVerdicts(rows, row -> isServed(row, peerPort, "TLSv1.2"));
            if (!kind.isEtcd()) {
                server.kill();
                server.launchWith("--tls-provider=jdk");
                server.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT);
                assertVerdicts(CLIENT_CHAINS, row -> isServed(row, server.clientPort(), "TLSv1.3"));
                assertVerdicts(CLIENT_CHAINS, row -> isServed(row, peerPort, "TLSv1.2"));
            }
        }
    }

    /** Returns the verdicts of the default provider. */
    private static List<Row> withBoringSsl(List<Row> rows) {
        return rows.stream()
                .map(row -> OpenSsl.isAvailable() && NEED_JDK.contains(row.name())
                        ? new Row(row.name(), false, row.trusted(), row.presented())
                        : row)
                .toList();
    }

    @ParameterizedTest
    @ValueSource(strings = {"auto", "jdk"})
    void peer_client_verifies_server_chains(String provider) throws Exception {
        Path trusted = trustFile(SERVER_CHAINS);
        ServerConfig config =
                ServerConfig.of(Map.of("peer-trusted-ca-file", trusted.toString(), "tls-provider", provider));
        try (EventLoops loops = EventLoops.create(1)) {
            SimpleHttpClient http = new SimpleHttpClient(loops, Runnable::run, 1024);
            TlsEndpoint tls = TlsEndpoint.openForPeers(config.peer().outbound());
            assertClientVerdicts(provider.equals("jdk") ? SERVER_CHAINS : withBoringSsl(SERVER_CHAINS), port -> {
                var address = InetSocketAddress.createUnresolved("127.0.0.1", port);
                var ended = http.get(address, tls.clientContext(), "/version").handle((_, _) -> true);
                return () -> ended.get(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
            });
        }
    }

    @Test
    void discovery_client_verifies_server_chains() throws Exception {
        assertDiscoveryVerdicts(HANDSHAKE_CHAINS);
    }

    @ParameterizedTest
    @MethodSource("kinds")
    void discovery_and_command_line_clients_verify_the_whole_table(ServerKind kind) throws Exception {
        assertDiscoveryVerdicts(SERVER_CHAINS);
        assertCommandLineVerdicts(kind, SERVER_CHAINS);
    }

    private void assertDiscoveryVerdicts(List<Row> rows) throws Exception {
        ChannelCredentials credentials =
                DiscoveryTls.credentials("", "", trustFile(rows).toString(), false);
        assertClientVerdicts(rows, port -> connect("127.0.0.1", port, credentials));
    }

    @Test
    void server_certificate_must_list_the_host_as_an_alternative_name() throws Exception {
        TestCertificate root = TestCertificate.ca().selfSigned();
        TestCertificate listed = TestCertificate.leaf()
                .names(new GeneralName(GeneralName.dNSName, "LocalHost"))
                .issuedBy(root);
        TestCertificate commonNameOnly =
                TestCertificate.leaf().subject(new X500Name("CN=localhost")).issuedBy(root);
        List<Row> rows = List.of(
                new Row("listed", true, List.of(root), List.of(listed)),
                new Row("common name only", false, List.of(), List.of(commonNameOnly)));
        ChannelCredentials credentials =
                DiscoveryTls.credentials("", "", trustFile(rows).toString(), false);
        assertClientVerdicts(rows, port -> connect("localhost", port, credentials));
    }

    private static AutoCloseable connect(String host, int port, ChannelCredentials credentials) {
        ManagedChannel channel =
                Grpc.newChannelBuilderForAddress(host, port, credentials).build();
        var _ = channel.getState(true);
        return channel::shutdownNow;
    }

    static List<ServerKind> kinds() {
        return ServerKind.selected();
    }

    @ParameterizedTest
    @MethodSource("kinds")
    void command_line_client_verifies_server_chains(ServerKind kind) throws Exception {
        assertCommandLineVerdicts(kind, HANDSHAKE_CHAINS);
    }

    private void assertCommandLineVerdicts(ServerKind kind, List<Row> rows) throws Exception {
        Path trusted = trustFile(rows);
        assertClientVerdicts(rows, port -> {
            List<String> arguments = List.of(
                    "--endpoints=https://127.0.0.1:" + port,
                    "--cacert=" + trusted,
                    "--command-timeout=60s",
                    "get",
                    "a");
            return kind.isEtcd() ? startEtcdctl(arguments) : startCtl(arguments);
        });
    }

    private static AutoCloseable startEtcdctl(List<String> arguments) throws IOException {
        List<String> command = new ArrayList<>(arguments);
        command.addFirst(EtcdBinaries.etcdctl().toString());
        Process process = new ProcessBuilder(command).start();
        return () -> process.destroyForcibly().waitFor();
    }

    private static AutoCloseable startCtl(List<String> arguments) {
        var discard = new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8);
        var console = new Console(
                Map.of(),
                InputStream.nullInputStream(),
                discard,
                discard,
                System::nanoTime,
                _ -> {},
                () -> null,
                _ -> {});
        Thread thread = Thread.ofPlatform().start(() -> Ctl.run(arguments.toArray(String[]::new), console));
        return () -> {
            thread.interrupt();
            thread.join();
        };
    }

    @FunctionalInterface
    private interface Verdict {
        boolean accepts(Row row) throws Exception;
    }

    @FunctionalInterface
    private interface Client {
        /** Starts connecting and returns a handle that stops the client. */
        AutoCloseable connect(int port) throws Exception;
    }

    private static void assertVerdicts(List<Row> rows, Verdict verdict) throws Exception {
        List<String> mismatches = new ArrayList<>();
        for (Row row : rows) {
            if (verdict.accepts(row) != row.accepted()) {
                mismatches.add((row.accepted() ? "rejected " : "accepted ") + row.name());
            }
        }
        assertThat(mismatches).isEmpty();
    }

    private static boolean isServed(Row row, int port, String protocol) throws Exception {
        try (var socket = (SSLSocket) contextPresenting(row).getSocketFactory().createSocket("127.0.0.1", port)) {
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            socket.setEnabledProtocols(new String[] {protocol});
            try {
                socket.getOutputStream()
                        .write("GET /version HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
                return socket.getInputStream().read() == 'H';
            } catch (SSLException | SocketException rejected) {
                return false;
            }
        }
    }

    private static void assertClientVerdicts(List<Row> rows, Client client) throws Exception {
        assertVerdicts(rows, row -> isAcceptedBy(client, row));
    }

    /** A TLS 1.3 server completes its handshake only after the client has accepted the chain. */
    private static boolean isAcceptedBy(Client client, Row row) throws Exception {
        try (ServerSocket listener = contextPresenting(row)
                .getServerSocketFactory()
                .createServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            listener.setSoTimeout(TIMEOUT_MILLIS);
            try (var _ = client.connect(listener.getLocalPort());
                    var socket = (SSLSocket) listener.accept()) {
                socket.setSoTimeout(TIMEOUT_MILLIS);
                socket.setTcpNoDelay(true);
                socket.setEnabledProtocols(new String[] {"TLSv1.3"});
                socket.setHandshakeApplicationProtocolSelector((_, offered) -> offered.getFirst());
                try {
                    socket.startHandshake();
                    return true;
                } catch (SSLException | SocketException rejected) {
                    return false;
                }
            }
        }
    }

    private Path trustFile(List<Row> rows) throws IOException, GeneralSecurityException {
        StringBuilder pem = new StringBuilder();
        for (Row row : rows) {
            for (TestCertificate anchor : row.trusted()) {
                pem.append("-----BEGIN CERTIFICATE-----\n")
                        .append(Base64.getMimeEncoder()
                                .encodeToString(anchor.certificate().getEncoded()))
                        .append("\n-----END CERTIFICATE-----\n");
            }
        }
        return Files.writeString(directory.resolve("trusted.pem"), pem);
    }

    private static SSLContext contextPresenting(Row row) throws GeneralSecurityException {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(
                new KeyManager[] {new FixedChain(row.presented())},
                InsecureTrustManagerFactory.INSTANCE.getTrustManagers(),
                null);
        return context;
    }

    /** Presents a chain unvalidated; a key store would reject a broken one. */
    private record FixedChain(List<TestCertificate> chain) implements X509KeyManager {
        private static final String ALIAS = "key";

        @Override
        public String chooseClientAlias(String[] keyTypes, Principal[] issuers, Socket socket) {
            return ALIAS;
        }

        @Override
        public @Nullable String chooseServerAlias(String keyType, Principal[] issuers, Socket socket) {
            return keyType.equals(getPrivateKey(ALIAS).getAlgorithm()) ? ALIAS : null;
        }

        @Override
        public String[] getClientAliases(String keyType, Principal[] issuers) {
            return new String[] {ALIAS};
        }

        @Override
        public String[] getServerAliases(String keyType, Principal[] issuers) {
            return new String[] {ALIAS};
        }

        @Override
        public X509Certificate[] getCertificateChain(String alias) {
            return chain.stream().map(TestCertificate::certificate).toArray(X509Certificate[]::new);
        }

        @Override
        public PrivateKey getPrivateKey(String alias) {
            return chain.getFirst().keys().getPrivate();
        }
    }
}
