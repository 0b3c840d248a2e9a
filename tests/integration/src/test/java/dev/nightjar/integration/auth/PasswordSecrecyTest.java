/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.etcdserverpb.AuthUserAddRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The server logs auth operations, but never writes a plaintext password. */
@OnEveryServer(ClusterSize.ONE)
class PasswordSecrecyTest {
    private static final List<String> SECRETS = List.of("first-secret", "second-secret", "wrong-secret");

    @RegisterExtension
    final FreshServer fresh;

    PasswordSecrecyTest(ServerKind kind) {
        // etcd logs its command line as it is.
        String secret = kind.isEtcd() ? "" : "a flag-secret";
        fresh = new FreshServer(
                kind,
                "--bcrypt-cost=4",
                "--log-level=debug",
                "--discovery-password=" + secret,
                "--discovery-user=u:" + secret);
    }

    private static String logIn(ApiClient api, String password) {
        return api.auth()
                .authenticate(AuthenticateRequest.newBuilder()
                        .setName("u")
                        .setPassword(password)
                        .build())
                .getToken();
    }

    @Test
    void secrets_in_flags_reach_neither_the_log_nor_the_debug_variables() throws Exception {
        var url = URI.create("http://" + fresh.server().endpoint() + "/debug/vars");
        try (InputStream in = url.toURL().openStream()) {
            assertThat(new String(in.readAllBytes(), StandardCharsets.UTF_8))
                    .contains("--discovery-password=")
                    .doesNotContain("-secret");
        }
        assertThat(Files.readString(fresh.server().logFile())).doesNotContain("-secret");
    }

    @Test
    void auth_operations_are_logged_and_no_password_reaches_log_or_disk() throws IOException {
        ApiClient root = Accounts.enable(fresh.api());
        var _ = root.auth()
                .userAdd(AuthUserAddRequest.newBuilder()
                        .setName("u")
                        .setPassword(SECRETS.getFirst())
                        .build());
        String token = logIn(root, SECRETS.getFirst());
        var _ = root.auth()
                .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                        .setName("u")
                        .setPassword(SECRETS.get(1))
                        .build());
        assertThatThrownBy(() -> logIn(root, SECRETS.get(2))).hasMessageStartingWith("INVALID_ARGUMENT");
        AuthAssertions.assertCannotRead(root.withToken(token), "a", "UNAUTHENTICATED: " + AuthAssertions.INVALID_TOKEN);
        fresh.server().terminate();
        assertThat(Files.readString(fresh.server().logFile()))
                .contains("enabled authentication", "added a user", "changed a password of a user")
                .contains("invalid password", "invalid authentication was requested", "invalid auth token")
                .doesNotContain(token)
                .doesNotContain(SECRETS);
        try (Stream<Path> files = Files.walk(fresh.server().dataDirectory())) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                assertThat(new String(Files.readAllBytes(file), StandardCharsets.ISO_8859_1).contains("-secret"))
                        .as(file.toString())
                        .isFalse();
            }
        }
    }
}
