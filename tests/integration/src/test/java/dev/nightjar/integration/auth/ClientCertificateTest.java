/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import io.grpc.Metadata;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.stub.MetadataUtils;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import java.nio.file.Path;
import java.util.List;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Mutual TLS and authentication by client certificate. */
@OnEveryServer
class ClientCertificateTest {
    @TempDir
    Path untrustedDirectory = Path.of("");

    @RegisterExtension
    final FreshServer fresh;

    ClientCertificateTest(ServerKind kind) {
        fresh = new FreshServer(kind, SecurityMode.CERTIFICATE, "--bcrypt-cost=4").local();
    }

    private static SslContext tls(CertificateFiles trusted, @Nullable CertificateFiles presented) throws SSLException {
        SslContextBuilder builder =
                GrpcSslContexts.forClient().trustManager(trusted.authority().toFile());
        if (presented != null) {
            builder.keyManager(
                    presented.certificate("client").toFile(),
                    presented.key("client").toFile());
        }
        return builder.build();
    }

    private static void assertConnectionRejected(ApiClient client) {
        try (client) {
            assertThatThrownBy(() -> client.put("a", "1")).hasMessageStartingWith("UNAVAILABLE");
        }
    }

    @Test
    void only_certificates_from_the_trusted_ca_are_accepted() throws Exception {
        String endpoint = fresh.server().endpoint();
        CertificateFiles valid = fresh.certificates();
        CertificateFiles untrusted = new CertificateFiles(untrustedDirectory);
        assertConnectionRejected(new ApiClient(endpoint, tls(valid, null)));
        assertConnectionRejected(new ApiClient(endpoint, tls(valid, untrusted)));
        assertConnectionRejected(new ApiClient(endpoint, tls(untrusted, valid)));
        assertConnectionRejected(new ApiClient(endpoint));
        try (ApiClient client = new ApiClient(endpoint, tls(valid, valid))) {
            assertThat(client.put("a", "1")).isEqualTo(2);
        }
    }

    @Test
    void certificate_identifies_the_user_unless_a_token_is_sent() {
        String endpoint = fresh.server().endpoint();
        CertificateFiles files = fresh.certificates();
        try (ApiClient anonymous = new ApiClient(endpoint, files.client("nobody"));
                ApiClient client = new ApiClient(endpoint, files.client("u"))) {
            Accounts.addRole(anonymous, "r", Permission.Type.READ, "a", "");
            Accounts.addUser(anonymous, "u", "r");
            ApiClient root = Accounts.enable(anonymous);
            AuthAssertions.assertCanRead(client, "a");
            AuthAssertions.assertCannotRead(client, "b", "PERMISSION_DENIED: " + AuthAssertions.DENIED);
            AuthAssertions.assertCannotRead(anonymous, "a", "PERMISSION_DENIED: " + AuthAssertions.DENIED);
            AuthAssertions.assertCanRead(root, "b");
            AuthAssertions.assertCannotRead(
                    client.withToken("no"), "a", "UNAUTHENTICATED: " + AuthAssertions.INVALID_TOKEN);
            assertGatewayRequestIsAnonymous(client);
            try (WatchCall call = WatchCall.open(client)) {
                assertThat(call.createAndAwait(WatchCall.key("a")).getCanceled())
                        .isFalse();
                AuthAssertions.assertCannotWatch(call, WatchCall.key("b"), "PermissionDenied", AuthAssertions.DENIED);
            }
        }
    }

    @Test
    void watch_with_a_permitted_certificate_survives_enabling_auth() {
        try (ApiClient client = new ApiClient(
                        fresh.server().endpoint(), fresh.certificates().client("u"));
                WatchCall call = WatchCall.open(client)) {
            var _ = call.createAndAwait(WatchCall.key("a"));
            Accounts.addRole(client, "r", Permission.Type.READ, "a", "");
            Accounts.addUser(client, "u", "r");
            long revision = Accounts.enable(client).put("a", "1");
            assertThat(call.next().getEvents(0).getKv().getModRevision()).isEqualTo(revision);
        }
    }

    /** Otherwise every client of a gateway would inherit the permissions of the gateway's certificate. */
    private static void assertGatewayRequestIsAnonymous(ApiClient client) {
        Metadata headers = new Metadata();
        headers.put(Metadata.Key.of("grpcgateway-accept", Metadata.ASCII_STRING_MARSHALLER), "*/*");
        RangeRequest request =
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("a")).build();
        assertThatThrownBy(() -> client.kv()
                        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                        .range(request))
                .hasMessage("INVALID_ARGUMENT: etcdserver: user name is empty");
    }

    @Test
    void plaintext_server_rejects_tls_clients() throws Exception {
        Path directory = FreshServer.newDirectory();
        try (ServerUnderTest plain = fresh.kind().newServer(directory, List.of())) {
            plain.start();
            assertConnectionRejected(new ApiClient(plain.endpoint(), tls(fresh.certificates(), null)));
            try (ApiClient client = new ApiClient(plain.endpoint())) {
                assertThat(client.put("a", "1")).isEqualTo(2);
            }
        }
        FreshServer.deleteTree(directory);
    }
}
