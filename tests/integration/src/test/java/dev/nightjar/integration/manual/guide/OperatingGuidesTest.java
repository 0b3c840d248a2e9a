/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual.guide;

import static dev.nightjar.integration.manual.guide.Block.block;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.ApiClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Follows the guides in {@code docs/operating}. */
@Tag("operations")
class OperatingGuidesTest {
    private static final String PASSWORD = "secret";
    private static final String ADDED_ID = "Member +(\\p{XDigit}+) added";

    @AutoClose
    private final Machine machine = Machine.create();

    @Test
    void service_is_installed_upgraded_three_times_and_rolled_back_twice_with_authentication() throws IOException {
        Block install = block("operating/install", "useradd");
        machine.run("tar -xzf " + archive("1"));
        machine.run(install);
        machine.run("nightjarctl put key value");
        enableAuthentication();

        Block upgrade = block("operating/upgrade", "tar -xzf");
        Block check = block("operating/upgrade", "nightjarctl status");
        for (String version : List.of("2", "3", "4")) {
            machine.export("ARCHIVE", archive(version));
            machine.run(upgrade);
            assertThat(machine.run(check, PASSWORD)).containsPattern("(?i)revision:? +2\\b");
        }
        Files.writeString(machine.file("damaged.tar.gz"), "not an archive");
        machine.export("ARCHIVE", "damaged.tar.gz");
        assertThat(machine.start(upgrade).awaitExit()).isNotZero();
        machine.run(check, PASSWORD);

        for (String replaced : List.of("/opt/nightjar.~3~", "/opt/nightjar.~1~")) {
            machine.export("OLD", machine.localize(replaced));
            machine.run(block("operating/upgrade", "cp -a"));
        }
        assertThat(machine.run("cat \"$ROOT/started\"").lines()).containsExactly("1", "2", "3", "4", "3", "1");
        assertThat(machine.run("grep -h Nightjar /opt/nightjar.~*/lib/version | cut -d ' ' -f 3")
                        .lines())
                .containsExactly("1", "2", "3", "4", "3");
        assertThat(machine.run("nightjarctl get key", PASSWORD)).endsWith("key\nvalue\n");

        List<Block> addBackup = block("operating/install", "install -d").commands();
        addBackup.subList(0, 3).forEach(machine::run);
        addBackup.subList(0, 4).forEach(machine::run);
        machine.await(addBackup.getLast());

        machine.run("tar -xzf " + archive("5"));
        assertThat(machine.start(install).awaitExit()).isNotZero();
        install.commands().stream().skip(1).forEach(machine::run); // a terminal continues after a failure
        assertThat(machine.run("grep ^backup-url /etc/nightjar/nightjar.yaml")).hasLineCount(1);
    }

    @Test
    void cluster_is_changed_and_repaired_with_authentication() {
        Block bootstrap = block("operating/cluster", "--name=m1");
        List<Job> members = startThree(bootstrap);
        machine.run("nightjar ctl --endpoints=10.0.0.1:2379 put key value");
        machine.export("ETCDCTL_ENDPOINTS", machine.address("10.0.0.1:2379"));
        enableAuthentication();
        machine.export("ETCDCTL_PASSWORD", PASSWORD);

        members.get(1).stop();
        members.set(1, machine.start(onMachine(2, bootstrap)).awaitReady());
        Block health = block("operating/cluster", "endpoint health");
        assertThat(machine.run(health)).hasLineCount(3);
        assertThat(machine.run(block("operating/cluster", "endpoint status"))).containsOnlyOnce(" true ");
        machine.run(block("operating/runbook", "alarm list"));

        // A membership change is refused until the members have been connected for five seconds.
        String m4 = Job.find(ADDED_ID, machine.await(block("operating/cluster", "member add")));
        Block join = block("operating/cluster", "--name=m4").with("=data", "=data4");
        Job added = machine.start(join).awaitReady();
        machine.await(block("operating/cluster", "member promote").with("1dd3a8a5c2a0f5b7", m4));
        machine.run(block("operating/cluster", "member update").with("5f4b43f3e0a6fd28", m4));
        added.stop();
        added = machine.start(join.with("10.0.0.4", "10.0.0.5")).awaitReady();
        assertThat(machine.run(health)).hasLineCount(4);
        machine.await(block("operating/cluster", "member remove").with("5f4b43f3e0a6fd28", m4));
        added.awaitExit();

        String m3 = Job.find("(\\p{XDigit}+), started, m3", machine.run("nightjar ctl member list"));
        members.get(2).stop();
        machine.await(block("operating/runbook", "member remove").with("5f4b43f3e0a6fd28", m3));
        m3 = Job.find(ADDED_ID, machine.await(block("operating/runbook", "member add")));
        Block rejoin = block("operating/runbook", "--name=m3").with("=data", "=empty");
        members.set(2, machine.start(rejoin).awaitReady());
        List<Block> promote = block("operating/runbook", "member promote").commands();
        machine.await(promote.getFirst().with("1dd3a8a5c2a0f5b7", m3));
        assertThat(machine.run(promote.getLast())).hasLineCount(3);

        machine.export("ETCDCTL_ENDPOINTS", machine.address("10.0.0.1:2379"));
        machine.run(block("operating/backup", "snapshot save"));
        members.forEach(Job::kill);
        members.forEach(Job::awaitExit);
        List<Block> progress = block("operating/runbook", "store stat").commands();
        machine.run(progress.getLast());
        machine.export("ETCD_LISTEN_METRICS_URLS", machine.localize("http://10.0.0.1:2381"));
        Job survivor =
                machine.start(block("operating/runbook", "--force-new-cluster")).awaitReady();
        machine.run(progress.getFirst());
        assertThat(machine.run("nightjar ctl get key")).isEqualTo("key\nvalue\n");
        survivor.stop();

        machine.run("rm -r data");
        assertThat(machine.run(block("operating/runbook", "snapshot restore"))).contains("restored 1 key");
    }

    @Test
    void cluster_is_secured_and_its_health_is_checked() throws IOException {
        Block certificates = block("operating/security", "openssl req");
        machine.run(certificates);
        assertKeeps("ca.key", () -> machine.run(certificates));
        Block start = block("operating/security", "--peer-cert-file");
        List<Job> members = startThree(start);
        assertThat(machine.run(block("operating/security", "endpoint health"))).hasLineCount(3);

        machine.run(block("operating/security", "user add root"), PASSWORD, PASSWORD);
        machine.run(block("operating/security", "role add"), "alice's", "alice's");
        members.getFirst().stop();
        machine.start(start.with("--name", "--client-cert-auth --trusted-ca-file=ca.crt --name"))
                .awaitReady();
        machine.run(block("operating/security", "--cert=alice.crt"));

        machine.export("ETCDCTL_CERT", "alice.crt");
        machine.export("ETCDCTL_KEY", "alice.key");
        machine.run(block("operating/security", "auth enable"), "alice's");
        assertThat(machine.run(block("operating/cluster", "endpoint status"), PASSWORD))
                .containsOnlyOnce(" true ");
        machine.run(block("operating/cluster", "endpoint health"), PASSWORD);
    }

    @Test
    void replica_is_added_and_removed_with_authentication_from_the_first_start() throws IOException {
        Block start = block("operating/security", "--root-password-file");
        machine.start(start.with("nightjar", "nightjar --name=m1")).awaitReady();
        assertKeeps("root-password", () -> machine.run(start.commands().getFirst()));
        machine.export("ETCDCTL_USER", "root");
        machine.export(
                "ETCDCTL_PASSWORD",
                Files.readString(machine.file("root-password")).strip());

        String id = Job.find(ADDED_ID, machine.run(block("operating/read-replicas", "member add")));
        Job replica =
                machine.start(block("operating/read-replicas", "--name=r1")).awaitReady();
        assertThat(machine.run(block("operating/read-replicas", "put greeting")))
                .isEqualTo("OK\ngreeting\nhello\n");
        assertThat(machine.run(block("operating/cluster", "endpoint health"))).hasLineCount(2);
        machine.run(block("operating/read-replicas", "member remove").with("6f1d1b3c9a8e4d27", id));
        replica.awaitExit();
    }

    @Test
    void backup_and_snapshot_are_restored() throws IOException {
        machine.export("ETCD_BACKUP_INTERVAL", "1s");
        Job server = machine.start(block("operating/backup", "# or file:")).awaitReady();
        try (ApiClient client = machine.client()) {
            for (int revision = 1; revision <= 3; revision++) {
                if (revision > 1) {
                    client.put("/config/" + revision, "value");
                }
                machine.awaitBackup("s3://bucket/prod", revision);
            }
            machine.run(block("operating/backup", "backup verify"));
            List.of("a", "b", "c", "c", "c").forEach(key -> client.put(key, "value"));
        }
        machine.run(block("operating/backup", "snapshot save"));
        server.stop();

        String time = Job.find("3 +(\\S+) .* put /config/3", machine.run(block("operating/backup", "backup log")));
        for (Block restore : List.of(
                block("operating/backup", "--at=14:05").with("14:05", time),
                block("operating/backup", "--name=m1").with("2026-12-31T14:05:00Z", time))) {
            assertThat(machine.run(restore)).contains("revision 2");
            machine.run("rm -r data");
        }

        machine.unset("ETCD_BACKUP_INTERVAL");
        List<Block> restore = block("operating/backup", "snapshot restore").commands();
        machine.run(restore.getFirst());
        server = machine.start(restore.getLast()).awaitReady();
        assertThat(machine.run("nightjar ctl get c")).isEqualTo("c\nvalue\n");
        server.stop();

        machine.run("rm -r default.etcd \"$ROOT/s3\"");
        Block encrypt = block("operating/backup", "--backup-key-file");
        machine.start(encrypt).awaitReady();
        assertKeeps("backup.key", () -> machine.run(encrypt.commands().getFirst()));
    }

    @Test
    void full_quota_is_freed() {
        machine.export("ETCD_QUOTA_BACKEND_BYTES", "2000000");
        Job server = machine.start(block("operating/monitoring", "--listen-metrics-urls"))
                .awaitReady();
        try (ApiClient client = machine.client()) {
            assertThatThrownBy(() ->
                            IntStream.range(0, 100).forEach(i -> client.put("obsolete/" + i, "x".repeat(100_000))))
                    .hasMessageContaining("database space exceeded");
            assertThat(machine.run(block("operating/disk-problems", "nightjar ctl usage")))
                    .contains("obsolete/");
            machine.run(block("operating/disk-problems", "del --prefix"));
            machine.run(block("operating/disk-problems", "defrag --cluster")
                    .with("REVISION", String.valueOf(client.revision())));
        }
        machine.run("nightjar ctl put key value && curl -sf 10.0.0.1:2381/health");
        server.stop();
        machine.run(block("operating/disk-problems", "store verify"));
    }

    @Test
    void log_goes_to_a_file() {
        machine.run("mkdir -p /var/log/nightjar");
        machine.start(block("operating/logs", "--enable-log-rotation"));
        machine.await(new Block("test", "grep 'ready to serve' /var/log/nightjar/etcd.log"));
    }

    /** Packs a release that differs from the others in its version, and returns the file's name. */
    private String archive(String version) throws IOException {
        String name = "nightjar-" + version + "-linux-amd64";
        machine.run("cp -a \"$RELEASE\" " + name);
        Files.writeString(machine.file(name + "/lib/version"), "Nightjar Version: " + version + "\n");
        for (String settings : List.of("nightjar.yaml", "nightjar.service")) {
            Path file = machine.file(name).resolve("etc").resolve(settings);
            Files.writeString(file, machine.localize(Files.readString(file)));
        }
        machine.run("tar -czf %1$s.tar.gz %1$s && rm -r %1$s".formatted(name));
        return name + ".tar.gz";
    }

    private void enableAuthentication() {
        machine.run(block("operating/security", "user add root"), PASSWORD, PASSWORD);
        machine.run("nightjar ctl auth enable");
    }

    private List<Job> startThree(Block ofFirstMember) {
        List<Job> members = new ArrayList<>(List.of(machine.start(ofFirstMember)));
        IntStream.of(2, 3).forEach(number -> members.add(machine.start(onMachine(number, ofFirstMember))));
        members.forEach(Job::awaitReady);
        return members;
    }

    /** Gives the command of {@code m1} the name, the address and the files of another member. */
    private static Block onMachine(int number, Block block) {
        return new Block(
                block.page(),
                block.text()
                        .replaceAll("(name=m|file=m|urls=https?://10\\.0\\.0\\.)1", "$1" + number)
                        .replace("=data", "=data" + number));
    }

    private void assertKeeps(String secret, Runnable repeatedStep) throws IOException {
        String before = Files.readString(machine.file(secret));
        repeatedStep.run();
        assertThat(machine.file(secret)).hasContent(before);
    }
}
