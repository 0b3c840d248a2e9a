/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.netty.GrpcSslContexts;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Tests TLS connections. One self-signed certificate serves as both server and client certificate. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class TlsTest {

    private static final String PASSWORD = "changeit";
    private static final long TIMEOUT_SECONDS = 60;

    private final Path certificate;
    private final Path key;
    private final ScriptedServer server;
    private final CtlHarness ctl = new CtlHarness();

    TlsTest(@TempDir Path directory) throws Exception {
        certificate = directory.resolve("certificate.pem");
        key = directory.resolve("key.pem");
        generateCertificate(directory.resolve("store.p12"));
        SslContext tls = GrpcSslContexts.forServer(certificate.toFile(), key.toFile())
                .trustManager(certificate.toFile())
                .clientAuth(ClientAuth.OPTIONAL)
                .build();
        server = new ScriptedServer(builder -> builder.sslContext(tls));
    }

    @AfterAll
    void close() {
        server.close();
    }

    @BeforeEach
    void scriptResponse() {
        server.script(List.of(List.of("< kvs { key: \"a\" value: \"one\" } count: 1")));
    }

    @Test
    void trusted_server_is_accepted() {
        assertThat(get("https://" + authority(), "--cacert", certificate.toString()))
                .isZero();
        assertThat(ctl.out.text()).endsWith("a\none\n");
    }

    @Test
    void cacert_enables_tls_for_endpoints_without_a_scheme() {
        assertThat(get(authority(), "--cacert", certificate.toString())).isZero();
    }

    @Test
    @Tag("full")
    void tls_can_be_required_without_other_flags_and_debug_shows_why_it_fails() {
        assertThat(get(authority(), "--insecure-transport=false", "--debug", "--command-timeout=5s"))
                .isNotZero();
        assertThat(ctl.err.text())
                .contains("debug: " + authority() + " etcdserverpb.KV/Range", "SSLHandshakeException")
                .contains("does this client trust its certificate?");
    }

    @Test
    void client_presents_its_certificate() {
        assertThat(get(
                        "https://" + authority(),
                        "--cacert",
                        certificate.toString(),
                        "--cert",
                        certificate.toString(),
                        "--key",
                        key.toString()))
                .isZero();
        assertThat(server.peerCertificates()).containsExactly("CN=nightjar");
    }

    @Test
    @Tag("full")
    void untrusted_server_is_rejected() {
        assertThat(get("https://" + authority(), "--command-timeout", "5s")).isEqualTo(1);
        assertThat(ctl.err.text()).contains("does this client trust its certificate?");
        assertThat(server.requests()).isEmpty();
    }

    @Test
    @Tag("full")
    void rejection_by_the_server_points_to_its_log() throws IOException {
        SslContext tls = GrpcSslContexts.forServer(certificate.toFile(), key.toFile())
                .clientAuth(ClientAuth.REQUIRE)
                .build();
        try (ScriptedServer strict = new ScriptedServer(builder -> builder.sslContext(tls))) {
            assertThat(get(
                            "https://127.0.0.1:" + strict.port(),
                            "--cacert=" + certificate,
                            "--cert=" + certificate,
                            "--key=" + key,
                            "--command-timeout=5s"))
                    .isEqualTo(1);
            assertThat(ctl.err.text())
                    .contains("If the server rejects the client's certificate, the server's log says why.");
        }
    }

    @Test
    void skip_verify_accepts_any_certificate() {
        assertThat(get(authority(), "--insecure-skip-tls-verify")).isZero();
    }

    @Test
    void http_endpoints_ignore_tls_flags() {
        assertThat(get("http://" + authority(), "--cacert", certificate.toString(), "--command-timeout", "500ms"))
                .isEqualTo(1);
        assertThat(server.requests()).isEmpty();
    }

    @Test
    void mixed_tls_and_plaintext_endpoints_are_rejected() {
        assertThat(get("http://127.0.0.1:1,https://127.0.0.1:1")).isEqualTo(2);
        assertThat(ctl.err.text()).contains("cannot be used together");
    }

    @Test
    void cert_requires_key() {
        assertThat(get("https://" + authority(), "--cert", certificate.toString()))
                .isEqualTo(128);
    }

    @Test
    void invalid_ca_file_is_rejected() {
        assertThat(get("https://" + authority(), "--cacert", key.toString())).isEqualTo(2);
        assertThat(ctl.err.text()).contains("cannot set up TLS");
    }

    private int get(String endpoints, String... options) {
        String[] words = new String[options.length + 4];
        System.arraycopy(options, 0, words, 0, options.length);
        words[options.length] = "--endpoints";
        words[options.length + 1] = endpoints;
        words[options.length + 2] = "get";
        words[options.length + 3] = "a";
        return ctl.run(InputStream.nullInputStream(), words);
    }

    private String authority() {
        return "127.0.0.1:" + server.port();
    }

    private void generateCertificate(Path store) throws IOException, InterruptedException, GeneralSecurityException {
        Process keytool = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "keytool")
                                .toString(),
                        "-genkeypair",
                        "-alias",
                        "nightjar",
                        "-keyalg",
                        "EC",
                        "-dname",
                        "CN=nightjar",
                        "-ext",
                        "san=ip:127.0.0.1",
                        "-validity",
                        "2",
                        "-storetype",
                        "PKCS12",
                        "-keystore",
                        store.toString(),
                        "-storepass",
                        PASSWORD)
                .redirectErrorStream(true)
                .start();
        assertThat(keytool.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)).isTrue();
        KeyStore keys = KeyStore.getInstance(store.toFile(), PASSWORD.toCharArray());
        pem(certificate, "CERTIFICATE", keys.getCertificate("nightjar").getEncoded());
        pem(key, "PRIVATE KEY", keys.getKey("nightjar", PASSWORD.toCharArray()).getEncoded());
    }

    private static void pem(Path file, String kind, byte[] content) throws IOException {
        String base64 = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content);
        Files.writeString(file, "-----BEGIN " + kind + "-----\n" + base64 + "\n-----END " + kind + "-----\n");
    }
}
