/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Authentication through the JSON gateway, over TLS and HTTP/2. */
@OnEveryServer
class GatewayAuthTest {
    private static final String READ_A = "{\"key\":\"YQ==\"}";

    @RegisterExtension
    final FreshServer fresh;

    GatewayAuthTest(ServerKind kind) {
        fresh = new FreshServer(kind, SecurityMode.TLS, "--bcrypt-cost=4").local();
    }

    private static SSLContext contextTrusting(CertificateFiles files) throws Exception {
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        try (InputStream pem = Files.newInputStream(files.authority())) {
            trusted.setCertificateEntry(
                    "authority", CertificateFactory.getInstance("X.509").generateCertificate(pem));
        }
        TrustManagerFactory managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        managers.init(trusted);
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(null, managers.getTrustManagers(), null);
        return tls;
    }

    private HttpResponse<String> post(HttpClient client, String path, String body, String... headers) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("https://" + fresh.server().endpoint() + path))
                .POST(HttpRequest.BodyPublishers.ofString(body));
        if (headers.length > 0) {
            request.headers(headers);
        }
        HttpResponse<String> response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
        assertThat(response.version()).isEqualTo(HttpClient.Version.HTTP_2);
        return response;
    }

    @Test
    void token_header_authenticates_the_caller() throws Exception {
        Accounts.enable(fresh.api());
        try (HttpClient client = HttpClient.newBuilder()
                .sslContext(contextTrusting(fresh.certificates()))
                .build()) {
            HttpResponse<String> anonymous = post(client, "/v3/kv/range", READ_A);
            assertThat(anonymous.statusCode()).isEqualTo(400);
            assertThat(anonymous.body()).contains("etcdserver: user name is empty");

            HttpResponse<String> invalidToken = post(client, "/v3/kv/range", READ_A, "Authorization", "wrong");
            assertThat(invalidToken.statusCode()).isEqualTo(401);
            assertThat(invalidToken.headers().firstValue("www-authenticate"))
                    .hasValue("etcdserver: invalid auth token");

            String login = "{\"name\":\"%s\",\"password\":\"%s\"}".formatted(Accounts.ROOT, Accounts.ROOT);
            String token = JsonParser.parseString(
                            post(client, "/v3/auth/authenticate", login).body())
                    .getAsJsonObject()
                    .get("token")
                    .getAsString();
            for (String[] header : new String[][] {
                {"Authorization", token}, {"Authorization", "Bearer " + token}, {"Grpc-Metadata-Token", token}
            }) {
                assertThat(post(client, "/v3/kv/range", READ_A, header).statusCode())
                        .as(header[0])
                        .isEqualTo(200);
            }
        }
    }
}
