/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEverySecurityMode;
import dev.nightjar.integration.support.driver.SecurityMode;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** etcdctl's user, role, lease, lock and election commands with authentication enabled. */
@OnEverySecurityMode
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class EtcdctlAuthTest {
    private static final String DENIED = "Error: etcdserver: permission denied";

    @TempDir
    Path directory = Path.of("");

    @RegisterExtension
    final FreshServer fresh;

    private final Etcdctl anonymous;
    private final Etcdctl root;
    private final Etcdctl user;

    EtcdctlAuthTest(ServerKind kind, SecurityMode securityMode) {
        fresh = new FreshServer(kind, securityMode, "--bcrypt-cost=4").local();
        anonymous = Etcdctl.anonymous(fresh);
        root = anonymous.as("root");
        user = anonymous.as("user");
    }

    /** Creates a user that can read and write the prefix "own/" and read the key "seen". */
    @BeforeEach
    void enableAuth() {
        assertThat(anonymous.run("auth", "status")).isEqualTo("Authentication Status: false\nAuthRevision: 1\n");
        assertThat(anonymous.runExpectingFailure("auth", "enable"))
                .contains("Error: etcdserver: root user does not exist");
        assertThat(anonymous.run("user", "add", "root:root")).isEqualTo("User root created\n");
        // etcdctl also creates the root role.
        assertThat(anonymous.run("auth", "enable")).isEqualTo("Authentication Enabled\n");
        assertThat(root.run("auth", "status")).isEqualTo("Authentication Status: true\nAuthRevision: 4\n");
        assertThat(root.run("role", "add", "role")).isEqualTo("Role role created\n");
        String updated = "Role role updated\n";
        assertThat(root.run("role", "grant-permission", "role", "readwrite", "own/", "--prefix"))
                .isEqualTo(updated);
        assertThat(root.run("role", "grant-permission", "role", "read", "seen")).isEqualTo(updated);
        String[] add = fresh.securityMode().usesPasswords()
                ? new String[] {"user", "add", "user", "--new-user-password=user"}
                : new String[] {"user", "add", "user", "--no-password"};
        assertThat(root.run(add)).isEqualTo("User user created\n");
        assertThat(root.run("user", "grant-role", "user", "role")).isEqualTo("Role role is granted to user user\n");
    }

    @Test
    void users_and_roles() throws IOException {
        assertRoleIsEnforced();
        assertUsersAndRolesAreListed();
        assertPasswordChange();
        assertThat(root.run("role", "revoke-permission", "role", "own/", "--prefix"))
                .isEqualTo("Permission of range [own/, own0) is revoked from role role\n");
        assertThat(root.run("user", "revoke-role", "user", "role")).isEqualTo("Role role is revoked from user user\n");
        assertThat(root.run("user", "get", "user")).isEqualTo("User: user\nRoles:\n");
        assertThat(root.run("role", "delete", "role")).isEqualTo("Role role deleted\n");
        assertThat(root.run("user", "delete", "user")).isEqualTo("User user deleted\n");
        assertThat(root.runExpectingFailure("user", "delete", "root"))
                .contains("Error: etcdserver: invalid auth management");
        assertThat(root.run("auth", "disable")).isEqualTo("Authentication Disabled\n");
        assertThat(anonymous.run("get", "own/a")).isEqualTo("own/a\n1\n");
    }

    private void assertRoleIsEnforced() {
        assertThat(user.run("put", "own/a", "1")).isEqualTo("OK\n");
        assertThat(user.run("get", "seen")).isEmpty();
        assertThat(user.runExpectingFailure("put", "seen", "1")).contains(DENIED);
        assertThat(user.runExpectingFailure("get", "own/a", "--from-key")).contains(DENIED);
        assertThat(user.runExpectingFailure("user", "list")).contains(DENIED);
        assertThat(user.run("user", "get", "user")).isEqualTo("User: user\nRoles: role\n");
        assertThat(anonymous.runExpectingFailure("get", "own/a"))
                .contains(fresh.securityMode().usesPasswords() ? "Error: etcdserver: user name is empty" : DENIED);
    }

    private void assertUsersAndRolesAreListed() {
        var _ = root.run("role", "grant-permission", "role", "write", "z", "--from-key");
        String permissions = """
                KV Read:
                	[own/, own0) (prefix own/)
                	seen
                KV Write:
                	[own/, own0) (prefix own/)
                	[z, <open ended>
                """;
        assertThat(root.run("role", "list")).isEqualTo("role\nroot\n");
        assertThat(root.run("role", "get", "role")).isEqualTo("Role role\n" + permissions);
        assertThat(root.run("role", "get", "root"))
                .isEqualTo("Role root\nKV Read:\n\t[, <open ended>\nKV Write:\n\t[, <open ended>\n");
        assertThat(root.run("user", "list")).isEqualTo("root\nuser\n");
        assertThat(root.run("user", "get", "user", "--detail")).isEqualTo("User: user\n\nRole role\n" + permissions);
    }

    private void assertPasswordChange() throws IOException {
        Path password = Files.writeString(directory.resolve("password"), "new\n");
        assertThat(root.runWithInput(password, "user", "passwd", "user", "--interactive=false"))
                .isEqualTo("Password updated\n");
        if (fresh.securityMode().usesPasswords()) {
            assertThat(user.runExpectingFailure("get", "seen"))
                    .contains("Error: etcdserver: authentication failed, invalid user ID or password");
            assertThat(anonymous.as("user", "new").run("get", "seen")).isEmpty();
        }
    }

    @Test
    void leases() throws IOException {
        String granted = user.run("lease", "grant", "100");
        assertThat(granted).matches("lease [0-9a-f]{16} granted with TTL\\(100s\\)\n");
        String lease = granted.split(" ", 3)[1];
        assertThat(user.run("put", "own/a", "1", "--lease=" + lease)).isEqualTo("OK\n");
        assertThat(user.run("lease", "list")).isEqualTo("found 1 leases\n" + lease + "\n");
        assertThat(user.run("lease", "timetolive", lease, "--keys"))
                .matches("lease " + lease
                        + " granted with TTL\\(100s\\), remaining\\([0-9]+s\\), attached keys\\(\\[own/a]\\)\n");
        String renewed = "lease " + lease + " keepalived with TTL(100)";
        assertThat(user.run("lease", "keep-alive", "--once", lease)).isEqualTo(renewed + "\n");
        try (Etcdctl.Running renewals = user.start("lease", "keep-alive", lease)) {
            assertThat(renewals.awaitLines(1)).containsExactly(renewed);
        }
        assertThat(user.run("lease", "revoke", lease)).isEqualTo("lease " + lease + " revoked\n");
        assertThat(user.run("get", "own/a")).isEmpty();
        assertThat(user.run("lease", "timetolive", lease)).isEqualTo("lease " + lease + " already expired\n");
        assertThat(user.runExpectingFailure("lease", "revoke", lease))
                .contains("etcdserver: requested lease not found");
        assertThat(user.run("lease", "keep-alive", lease)).isEqualTo("lease " + lease + " expired or revoked.\n");
    }

    @Test
    void locks_and_elections() throws IOException {
        assertThat(user.run("lock", "own/lock", "echo", "held")).isEqualTo("held\n");
        assertThat(user.tryRun("lock", "own/lock", "--", "sh", "-c", "exit 7").exitCode())
                .isEqualTo(7);
        assertThat(user.runExpectingFailure("lock", "lock", "echo", "held")).contains(DENIED);
        try (Etcdctl.Running holder = user.start("lock", "own/lock")) {
            String holderKey = holder.awaitLines(1).getFirst();
            assertThat(holderKey).startsWith("own/lock/");
            try (Etcdctl.Running waiting = root.start("lock", "own/lock")) {
                Await.until("two keys in the lock queue", Duration.ofSeconds(60), () -> keys("own/lock/") == 2);
                holder.terminate();
                assertThat(waiting.awaitLines(1).getFirst())
                        .startsWith("own/lock/")
                        .isNotEqualTo(holderKey);
            }
        }
        try (Etcdctl.Running leader = user.start("elect", "own/election", "one");
                Etcdctl.Running observer = root.start("elect", "-l", "own/election")) {
            List<String> elected = leader.awaitLines(2);
            assertThat(elected.getFirst()).startsWith("own/election/");
            assertThat(elected).endsWith("one");
            assertThat(observer.awaitLines(2)).isEqualTo(elected);
        }
    }

    private int keys(String prefix) {
        String keys = root.run("get", prefix, "--prefix", "--keys-only");
        return (int) keys.lines().filter(line -> !line.isEmpty()).count();
    }
}
