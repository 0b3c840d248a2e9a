/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.api.authpb.Permission;
import dev.nightjar.api.etcdserverpb.AuthDisableRequest;
import dev.nightjar.api.etcdserverpb.AuthEnableRequest;
import dev.nightjar.api.etcdserverpb.AuthStatusRequest;
import dev.nightjar.api.etcdserverpb.AuthUserListRequest;
import dev.nightjar.verify.driver.Accounts;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.FreshServer;
import dev.nightjar.verify.driver.OnEveryServer;
import dev.nightjar.verify.driver.ServerKind;
import dev.nightjar.verify.driver.WatchCall;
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

/** Signed tokens: good after a restart, but only for as long as no user and no role changes. */
@OnEveryServer
class SignedTokenTest {
    private static final String OLD = "INVALID_ARGUMENT: " + Refusals.OLD_REVISION;
    private static final String SECRET = "a secret of more than thirty-two bytes";

    private static final Base64.Encoder BASE64 = Base64.getUrlEncoder().withoutPadding();

    @TempDir
    static Path folder;

    @RegisterExtension
    final FreshServer fresh;

    SignedTokenTest(ServerKind kind) throws IOException {
        Path secret = Files.writeString(folder.resolve("secret"), SECRET);
        fresh = new FreshServer(
                kind, "--bcrypt-cost=4", "--auth-token=jwt,sign-method=HS256,ttl=10m,priv-key=" + secret);
    }

    @Test
    void a_change_of_users_makes_it_too_old_for_keys() {
        Accounts.addRole(fresh.api(), "r", Permission.Type.READWRITE, "a", "");
        Accounts.addUser(fresh.api(), "u", "r");
        ApiClient root = Accounts.enable(fresh.api());
        ApiClient user = Accounts.logIn(fresh.api(), "u");
        Refusals.assertReads(user, "a");
        Accounts.addUser(root, "other");
        Refusals.assertCannotRead(user, "a", OLD);
        Refusals.assertCannotRead(root, "a", OLD);
        assertThatThrownBy(() -> user.put("a", "1")).hasMessage(OLD);
        assertThat(user.grant(100)).isPositive();
        assertThat(root.auth()
                        .userList(AuthUserListRequest.getDefaultInstance())
                        .getUsersList())
                .containsExactly("other", "root", "u");
        try (WatchCall call = WatchCall.open(user)) {
            Refusals.assertCannotWatch(call, WatchCall.key("a"), "InvalidArgument", Refusals.OLD_REVISION);
        }
        Refusals.assertReads(Accounts.logIn(fresh.api(), "u"), "a");
    }

    @Test
    void a_restart_takes_nothing_from_it_but_a_time_without_authentication_does() {
        var _ = Accounts.enable(fresh.api());
        String token = Accounts.token(fresh.api(), Accounts.ROOT);
        fresh.server().kill();
        fresh.server().start();
        try (ApiClient api = new ApiClient(fresh.server().endpoint())) {
            ApiClient root = api.withToken(token);
            Refusals.assertReads(root, "a");
            var _ = root.auth().authDisable(AuthDisableRequest.getDefaultInstance());
            var _ = api.auth().authEnable(AuthEnableRequest.getDefaultInstance());
            Refusals.assertCannotRead(root, "a", OLD);
            if (fresh.kind().isEtcd()) { // which accepts an old token for everything but keys
                assertThat(root.grant(100)).isPositive();
            } else {
                assertThatThrownBy(() -> root.grant(100)).hasMessage(OLD);
            }
        }
    }

    @Test
    void it_has_to_say_who_and_since_when_and_be_signed_as_configured() throws GeneralSecurityException {
        var _ = Accounts.enable(fresh.api());
        long revision = fresh.api()
                .auth()
                .authStatus(AuthStatusRequest.getDefaultInstance())
                .getAuthRevision();
        String good = signed("HS256", "{'username':'root','revision':" + revision + "}");
        Refusals.assertReads(fresh.api().withToken(good), "a");
        String unsigned = good.substring(0, good.lastIndexOf('.') + 1);
        for (String bad : List.of(
                signed("HS256", "{'revision':" + revision + "}"),
                signed("HS256", "{'username':'root'}"),
                signed("HS256", "{'username':1,'revision':" + revision + "}"),
                signed("HS256", "{'username':'root','revision':'" + revision + "'}"),
                signed("HS256", "{'username':'root','revision':" + revision + ",'exp':1}"),
                signed("none", "{'username':'root','revision':" + revision + "}"),
                signed("HS384", "{'username':'root','revision':" + revision + "}"),
                unsigned,
                unsigned + "AAAA",
                "garbage",
                "a.b.c")) {
            Refusals.assertCannotRead(fresh.api().withToken(bad), "a", "UNAUTHENTICATED: " + Refusals.INVALID_TOKEN);
        }
        Refusals.assertReads(fresh.api().withToken(good), "a");
    }

    /** Signed with HMAC-SHA256, whatever it says. */
    private static String signed(String algorithm, String claims) throws GeneralSecurityException {
        String input = base64("{'alg':'" + algorithm + "','typ':'JWT'}") + "." + base64(claims);
        Mac mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(SECRET.getBytes(StandardCharsets.US_ASCII), "HmacSHA256"));
        return input + "." + BASE64.encodeToString(mac.doFinal(input.getBytes(StandardCharsets.US_ASCII)));
    }

    private static String base64(String json) {
        return BASE64.encodeToString(json.replace('\'', '"').getBytes(StandardCharsets.US_ASCII));
    }
}
