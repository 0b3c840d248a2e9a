/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static dev.nightjar.integration.standby.StandbyFixture.standbyOf;
import static dev.nightjar.integration.standby.Standbys.assertFails;
import static dev.nightjar.integration.standby.Standbys.assertFenced;
import static dev.nightjar.integration.standby.Standbys.awaitEqualHashes;
import static dev.nightjar.integration.standby.Standbys.awaitFollowing;
import static dev.nightjar.integration.standby.Standbys.awaitStatus;
import static dev.nightjar.integration.standby.Standbys.eventually;
import static dev.nightjar.integration.standby.Standbys.forcePromotion;
import static dev.nightjar.integration.standby.Standbys.get;
import static dev.nightjar.integration.standby.Standbys.getSerializable;
import static dev.nightjar.integration.standby.Standbys.promote;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthUserChangePasswordRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserGrantRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests how a standby authenticates to its source, and how users and roles follow. */
@Tag("standby")
class StandbyAuthTest {
    @RegisterExtension
    final StandbyFixture fixture = new StandbyFixture();

    private String passwordFlag() throws IOException {
        return "--standby-password-file=" + Files.writeString(fixture.path("password"), Accounts.ROOT + "\n");
    }

    @ParameterizedTest
    @EnumSource(names = {"TLS", "CERTIFICATE"})
    void standby_follows_and_is_promoted_over_tls(SecurityMode mode) throws IOException {
        CertificateFiles files = new CertificateFiles(fixture.path("certificates"));
        ServerUnderTest source = fixture.own(ServerKind.ETCD.newServer(fixture.path("source"), mode.flags(files)));
        source.start();
        ApiClient connection = fixture.own(new ApiClient(source.endpoint(), files.client(Accounts.ROOT)));
        Accounts.enable(connection).put("a", "1");
        List<String> flags = new ArrayList<>(
                List.of("--standby-of=https://" + source.endpoint(), "--standby-cacert=" + files.authority()));
        flags.addAll(
                mode.usesPasswords()
                        ? List.of("--standby-user=root", passwordFlag())
                        : List.of(
                                "--standby-cert=" + files.certificate(Accounts.ROOT),
                                "--standby-key=" + files.key(Accounts.ROOT)));
        ApiClient anonymous = fixture.own(
                        Cluster.start(ServerKind.NIGHTJAR, fixture.path("standby"), 1, flags.toArray(String[]::new)))
                .api(0);
        ApiClient standby = awaitLogin(anonymous, Accounts.ROOT);
        awaitFollowing(standby);
        assertFails(Status.Code.INVALID_ARGUMENT, "user name is empty", () -> get(anonymous, "a"));
        assertFails(Status.Code.INVALID_ARGUMENT, "user name is empty", () -> promote(anonymous));

        source.kill(); // which invalidates the standby's token
        source.start();
        ApiClient etcd = awaitLogin(connection, Accounts.ROOT);
        etcd.put("a", "2");
        etcd.compact(etcd.put("a", "3"));
        awaitEqualHashes(etcd, standby);
        awaitFollowing(standby);

        promote(standby);
        assertFenced(etcd);
        standby.put("a", "4");
    }

    @Test
    void users_roles_and_passwords_follow() throws IOException {
        Cluster source = fixture.startSource();
        Accounts.addRole(source.api(0), "reader", Permission.Type.READ, "a", "");
        Accounts.addUser(source.api(0), "alice", "reader");
        Accounts.addUser(source.api(0), "bob", "reader");
        source.api(0).put("a", "1");
        ApiClient standby = fixture.startStandby(1, standbyOf(source), "--standby-user=root", passwordFlag())
                .api(0);

        ApiClient etcd = Accounts.enable(source.api(0));
        eventually(() ->
                assertFails(Status.Code.INVALID_ARGUMENT, "user name is empty", () -> getSerializable(standby, "a")));
        ApiClient root = awaitLogin(standby, Accounts.ROOT);
        eventually(() -> assertThat(get(Accounts.logIn(standby, "alice"), "a")).isEqualTo("1"));
        ApiClient alice = Accounts.logIn(standby, "alice");
        assertFails(Status.Code.PERMISSION_DENIED, "", () -> promote(alice));

        etcd.auth()
                .userRevokeRole(AuthUserRevokeRoleRequest.newBuilder()
                        .setName("alice")
                        .setRole("reader")
                        .build());
        eventually(() -> assertFails(Status.Code.PERMISSION_DENIED, "", () -> getSerializable(alice, "a")));
        etcd.auth()
                .userDelete(AuthUserDeleteRequest.newBuilder().setName("alice").build());
        eventually(() -> assertFails(
                Status.Code.INVALID_ARGUMENT, "authentication failed", () -> Accounts.token(standby, "alice")));

        // A promotion does not wait for the next periodic copy.
        etcd.auth()
                .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                        .setName("bob")
                        .setPassword("changed")
                        .build());
        Accounts.addUser(etcd, "carol", "reader");
        promote(root);
        assertFails(Status.Code.INVALID_ARGUMENT, "authentication failed", () -> Accounts.token(standby, "bob"));
        standby.auth()
                .authenticate(AuthenticateRequest.newBuilder()
                        .setName("bob")
                        .setPassword("changed")
                        .build());
        assertThat(get(Accounts.logIn(standby, "carol"), "a")).isEqualTo("1");
    }

    @Test
    void changed_password_ends_the_old_one_and_its_tokens() throws IOException {
        Cluster source = fixture.startSource();
        Accounts.addUser(source.api(0), "alice");
        ApiClient etcd = Accounts.enable(source.api(0));
        Accounts.addRole(etcd, "reader", Permission.Type.READ, "a", "");
        etcd.auth()
                .userGrantRole(AuthUserGrantRoleRequest.newBuilder()
                        .setUser("alice")
                        .setRole("reader")
                        .build());
        ApiClient standby = fixture.own(Cluster.start(
                        ServerKind.NIGHTJAR,
                        fixture.path("standby"),
                        1,
                        standbyOf(source),
                        "--standby-user=root",
                        passwordFlag()))
                .api(0);
        ApiClient alice = awaitLogin(standby, "alice");
        getSerializable(alice, "a");

        etcd.auth()
                .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                        .setName("alice")
                        .setPassword("changed")
                        .build());

        eventually(() -> standby.auth()
                .authenticate(AuthenticateRequest.newBuilder()
                        .setName("alice")
                        .setPassword("changed")
                        .build()));
        assertFails(Status.Code.INVALID_ARGUMENT, "authentication failed", () -> Accounts.token(standby, "alice"));
        assertFails(Status.Code.UNAUTHENTICATED, "invalid auth token", () -> getSerializable(alice, "a"));
    }

    @Test
    void rejected_password_prevents_a_forced_promotion_until_its_file_is_replaced() throws IOException {
        Cluster source = fixture.startSource();
        ApiClient etcd = Accounts.enable(source.api(0));
        ApiClient standby = awaitLogin(
                fixture.own(Cluster.start(
                                ServerKind.NIGHTJAR,
                                fixture.path("standby"),
                                1,
                                standbyOf(source),
                                "--standby-user=root",
                                passwordFlag()))
                        .api(0),
                Accounts.ROOT);
        awaitFollowing(standby);

        etcd.auth()
                .userChangePassword(AuthUserChangePasswordRequest.newBuilder()
                        .setName(Accounts.ROOT)
                        .setPassword("changed")
                        .build());
        awaitStatus(standby, status -> status.getError().contains("authentication failed"));
        assertFails(Status.Code.FAILED_PRECONDITION, "stop it first", () -> forcePromotion(standby));

        Files.writeString(fixture.path("password"), "changed");
        eventually(() -> standby.auth()
                .authenticate(AuthenticateRequest.newBuilder()
                        .setName(Accounts.ROOT)
                        .setPassword("changed")
                        .build()));
    }

    @Test
    void rejected_certificate_prevents_a_forced_promotion() throws IOException {
        CertificateFiles files = new CertificateFiles(fixture.path("certificates"));
        ServerUnderTest source =
                fixture.own(ServerKind.ETCD.newServer(fixture.path("source"), SecurityMode.CERTIFICATE.flags(files)));
        source.start();
        Path certificate = Files.copy(files.certificate("standby"), fixture.path("standby.crt"));
        Path key = Files.copy(files.key("standby"), fixture.path("standby.key"));
        Cluster cluster = fixture.startStandby(
                1,
                "--standby-of=https://" + source.endpoint(),
                "--standby-cacert=" + files.authority(),
                "--standby-cert=" + certificate,
                "--standby-key=" + key);

        // etcd ends the handshake, as it does for an expired certificate.
        CertificateFiles untrusted = new CertificateFiles(fixture.path("untrusted"));
        Files.copy(untrusted.certificate("standby"), certificate, StandardCopyOption.REPLACE_EXISTING);
        Files.copy(untrusted.key("standby"), key, StandardCopyOption.REPLACE_EXISTING);
        cluster.server(0).kill();
        StandbyFixture.restart(cluster);
        awaitStatus(cluster.api(0), status -> !status.getError().isEmpty());

        assertFails(
                Status.Code.FAILED_PRECONDITION, source.endpoint() + " responds", () -> forcePromotion(cluster.api(0)));
    }

    private static ApiClient awaitLogin(ApiClient api, String user) {
        eventually(() -> Accounts.token(api, user));
        return Accounts.logIn(api, user);
    }
}
