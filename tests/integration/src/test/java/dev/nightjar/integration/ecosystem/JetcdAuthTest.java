/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEverySecurityMode;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerKind;
import io.etcd.jetcd.Auth;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.etcd.jetcd.Election;
import io.etcd.jetcd.Lease;
import io.etcd.jetcd.Lock;
import io.etcd.jetcd.auth.Permission;
import io.etcd.jetcd.election.LeaderKey;
import io.etcd.jetcd.lock.LockResponse;
import io.etcd.jetcd.options.PutOption;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Users, leases, locks and elections with jetcd and authentication enabled. */
@OnEverySecurityMode
@Tag("ecosystem")
class JetcdAuthTest {
    private static final long TIMEOUT_SECONDS = 60;

    @RegisterExtension
    final FreshServer fresh;

    private @Nullable Client client;

    JetcdAuthTest(ServerKind kind, SecurityMode securityMode) {
        fresh = new FreshServer(kind, securityMode, "--bcrypt-cost=4").local();
    }

    /** Logs in as a new user that can read and write the prefix "own". */
    @BeforeEach
    void createUserAndLogIn() throws Exception {
        try (Client anonymous = connect("root", "")) {
            Auth auth = anonymous.getAuthClient();
            get(auth.userAdd(bytes("root"), bytes("root")));
            get(auth.userGrantRole(bytes("root"), bytes("root")));
            get(auth.roleAdd(bytes("role")));
            get(auth.roleGrantPermission(bytes("role"), bytes("own"), bytes("owo"), Permission.Type.READWRITE));
            get(auth.userAdd(bytes("user"), bytes("user")));
            get(auth.userGrantRole(bytes("user"), bytes("role")));
            get(auth.authEnable());
        }
        client = connect("user", "user");
    }

    private Client connect(String user, String password) {
        ClientBuilder builder = Client.builder();
        if (fresh.securityMode() == SecurityMode.PLAIN) {
            builder.endpoints("http://" + fresh.server().endpoint());
        } else {
            builder.endpoints("https://" + fresh.server().endpoint())
                    .sslContext(fresh.certificates().client(user));
        }
        if (fresh.securityMode().usesPasswords() && !password.isEmpty()) {
            builder.user(bytes(user)).password(bytes(password));
        }
        return builder.build();
    }

    @AfterEach
    void disconnect() {
        client().close();
    }

    private Client client() {
        return Objects.requireNonNull(client);
    }

    @Test
    void role_permissions_are_enforced() throws Exception {
        get(client().getKVClient().put(bytes("own"), bytes("1")));
        assertThatThrownBy(() -> get(client().getKVClient().put(bytes("other"), bytes("1"))))
                .hasMessageContaining("etcdserver: permission denied");
        assertThatThrownBy(() -> get(client().getAuthClient().userList()))
                .hasMessageContaining("etcdserver: permission denied");
        try (Client root = connect("root", "root")) {
            assertThat(get(root.getAuthClient().userList()).getUsers()).containsExactly("root", "user");
            assertThat(get(root.getAuthClient().userGet(bytes("user"))).getRoles())
                    .containsExactly("role");
            get(root.getAuthClient().userRevokeRole(bytes("user"), bytes("role")));
            assertThatThrownBy(() -> get(client().getKVClient().get(bytes("own"))))
                    .hasMessageContaining("etcdserver: permission denied");
            get(root.getAuthClient().authDisable());
        }
        assertThat(get(client().getKVClient().get(bytes("own"))).getCount()).isEqualTo(1);
    }

    @Test
    void leases_locks_and_elections() throws Exception {
        Lease leases = client().getLeaseClient();
        long lease = get(leases.grant(60)).getID();
        get(client().getKVClient()
                .put(
                        bytes("own"),
                        bytes("1"),
                        PutOption.builder().withLeaseId(lease).build()));
        assertThat(get(leases.keepAliveOnce(lease)).getTTL()).isEqualTo(60);
        get(leases.revoke(lease));
        assertThat(get(client().getKVClient().get(bytes("own"))).getKvs()).isEmpty();
        assertLockIsExclusive(
                get(leases.grant(60)).getID(), get(leases.grant(60)).getID());
        assertElectionWorks(get(leases.grant(60)).getID());
    }

    private void assertLockIsExclusive(long holderLease, long waiterLease) throws Exception {
        Lock locks = client().getLockClient();
        ByteSequence holderKey = get(locks.lock(bytes("own/lock"), holderLease)).getKey();
        CompletableFuture<LockResponse> waiting = locks.lock(bytes("own/lock"), waiterLease);
        assertThat(get(locks.lock(bytes("own/lock"), holderLease)).getKey()).isEqualTo(holderKey);
        assertThat(waiting).isNotDone();
        get(locks.unlock(holderKey));
        assertThat(get(waiting).getKey()).isNotEqualTo(holderKey);
    }

    private void assertElectionWorks(long lease) throws Exception {
        Election elections = client().getElectionClient();
        ByteSequence name = bytes("own/election");
        LeaderKey leader = get(elections.campaign(name, lease, bytes("one"))).getLeader();
        get(elections.proclaim(leader, bytes("two")));
        assertThat(get(elections.leader(name)).getKv().getValue()).isEqualTo(bytes("two"));
        get(elections.resign(leader));
    }

    private static ByteSequence bytes(String text) {
        return ByteSequence.from(text, UTF_8);
    }

    private static <T> T get(CompletableFuture<T> future) throws Exception {
        return future.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }
}
