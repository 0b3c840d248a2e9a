/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.AuthGrpc;
import dev.nightjar.proto.etcdserverpb.AuthenticateRequest;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Logins at the default bcrypt cost. */
@OnEveryServer
class LoginTest {
    /** This many changes take far longer than the logins, unless the changes starve them. */
    private static final int MAX_CHANGES = 5000;

    @RegisterExtension
    final FreshServer fresh;

    LoginTest(ServerKind kind) {
        fresh = new FreshServer(kind).local();
    }

    @Test
    void concurrent_auth_changes_do_not_starve_logins() {
        assumeTrue(fresh.kind().isNightjar(), "etcd retries a login after every auth change");
        ApiClient root = Accounts.enable(fresh.api());
        AuthGrpc.AuthFutureStub logins = AuthGrpc.newFutureStub(fresh.api().channel());
        AuthenticateRequest request = AuthenticateRequest.newBuilder()
                .setName(Accounts.ROOT)
                .setPassword(Accounts.ROOT)
                .build();
        ListenableFuture<?> all = Futures.allAsList(
                Stream.generate(() -> logins.authenticate(request)).limit(5).toList());
        for (int i = 0; i < MAX_CHANGES && !all.isDone(); i++) {
            Accounts.addRole(root, "role " + i, Permission.Type.READ, "a", "");
        }
        assertThat(all).succeedsWithin(Duration.ZERO);
    }
}
