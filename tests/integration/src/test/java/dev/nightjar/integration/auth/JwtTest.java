/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthDisableRequest;
import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthStatusRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserListRequest;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.List;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** JWTs survive a restart, but become stale when a user or role changes. */
@OnEveryServer
class JwtTest {
    private static final String OLD_REVISION_ERROR = "INVALID_ARGUMENT: " + AuthAssertions.OLD_REVISION;
    private static final String SECRET = "a secret of more than thirty-two bytes";

    private static final Base64.Encoder BASE64 = Base64.getUrlEncoder().withoutPadding();

    @TempDir
    static Path directory;

    @RegisterExtension
    final FreshServer fresh;

    JwtTest(ServerKind kind) throws IOException {
        Path secret = Files.writeString(directory.resolve("secret"), SECRET);
        fresh = new FreshServer(
                        kind, "--bcrypt-cost=4", "--auth-token=jwt,sign-method=HS256,ttl=10m,priv-key=" + secret)
                .local();
    }

    @Test
    void user_change_makes_the_token_stale_for_key_access() {
        Accounts.addRole(fresh.api(), "r", Permission.Type.READWRITE, "a", "");
        Accounts.addUser(fresh.api(), "u", "r");
        ApiClient root = Accounts.enable(fresh.api());
        ApiClient user = Accounts.logIn(fresh.api(), "u");
        AuthAssertions.assertCanRead(user, "a");
        Accounts.addUser(root, "other");
        AuthAssertions.assertCannotRead(user, "a", OLD_REVISION_ERROR);
        AuthAssertions.assertCannotRead(root, "a", OLD_REVISION_ERROR);
        assertThatThrownBy(() -> user.put("a", "1")).hasMessage(OLD_REVISION_ERROR);
        assertThat(user.grant(100)).isPositive();
        assertThat(root.auth()
                        .userList(AuthUserListRequest.getDefaultInstance())
                        .getUsersList())
                .containsExactly("other", "root", "u");
        try (WatchCall call = WatchCall.open(user)) {
            AuthAssertions.assertCannotWatch(call, WatchCall.key("a"), "InvalidArgument", AuthAssertions.OLD_REVISION);
        }
        AuthAssertions.assertCanRead(Accounts.logIn(fresh.api(), "u"), "a");
    }

    @Test
    void token_survives_restart_but_not_disabling_auth() {
        var _ = Accounts.enable(fresh.api());
        String token = Accounts.token(fresh.api(), Accounts.ROOT);
        fresh.server().kill();
        fresh.server().start();
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            ApiClient root = api.withToken(token);
            AuthAssertions.assertCanRead(root, "a");
            var _ = root.auth().authDisable(AuthDisableRequest.getDefaultInstance());
            var _ = api.auth().authEnable(AuthEnableRequest.getDefaultInstance());
            AuthAssertions.assertCannotRead(root, "a", OLD_REVISION_ERROR);
            if (fresh.kind().isEtcd()) { // etcd accepts a stale token for everything except key access
                assertThat(root.grant(100)).isPositive();
            } else {
                assertThatThrownBy(() -> root.grant(100)).hasMessage(OLD_REVISION_ERROR);
            }
        }
    }

    @Test
    void token_requires_username_revision_and_the_configured_signature() throws GeneralSecurityException {
        var _ = Accounts.enable(fresh.api());
        long revision = fresh.api()
                .auth()
                .authStatus(AuthStatusRequest.getDefaultInstance())
                .getAuthRevision();
        String valid = sign("HS256", "{'username':'root','revision':" + revision + "}");
        AuthAssertions.assertCanRead(fresh.api().withToken(valid), "a");
        String unsigned = valid.substring(0, valid.lastIndexOf('.') + 1);
        for (String invalid : List.of(
                sign("HS256", "{'revision':" + revision + "}"),
                sign("HS256", "{'username':'root'}"),
                sign("HS256", "{'username':1,'revision':" + revision + "}"),
                sign("HS256", "{'username':'root','revision':'" + revision + "'}"),
                sign("HS256", "{'username':'root','revision':" + revision + ",'exp':1}"),
                sign("none", "{'username':'root','revision':" + revision + "}"),
                sign("HS384", "{'username':'root','revision':" + revision + "}"),
                unsigned,
                unsigned + "AAAA",
                "garbage",
                "a.b.c")) {
            AuthAssertions.assertCannotRead(
                    fresh.api().withToken(invalid), "a", "UNAUTHENTICATED: " + AuthAssertions.INVALID_TOKEN);
        }
        AuthAssertions.assertCanRead(fresh.api().withToken(valid), "a");
    }

    /** Returns a JWT signed with HMAC-SHA256, regardless of the algorithm in its header. */
    private static String sign(String algorithm, String claims) throws GeneralSecurityException {
        String input = base64("{'alg':'" + algorithm + "','typ':'JWT'}") + "." + base64(claims);
        Mac mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(SECRET.getBytes(StandardCharsets.US_ASCII), "HmacSHA256"));
        return input + "." + BASE64.encodeToString(mac.doFinal(input.getBytes(StandardCharsets.US_ASCII)));
    }

    private static String base64(String json) {
        return BASE64.encodeToString(json.replace('\'', '"').getBytes(StandardCharsets.US_ASCII));
    }
}
