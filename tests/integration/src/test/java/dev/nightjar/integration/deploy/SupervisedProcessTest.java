/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.support.driver.ServerUnderTest.START_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerKind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/** What a service manager sees of a program named {@code etcd}. Nightjar runs without its native libraries. */
@OnEveryServer(ClusterSize.ONE)
@EnabledOnOs(OS.LINUX)
@Tag("operations")
class SupervisedProcessTest {
    /** Runs a command and prints its notifications and its end. Java cannot tell a signal from an exit code. */
    private static final String SUPERVISOR = """
        use Socket;
        $| = 1;
        $SIG{INT} = 'DEFAULT';
        socket(my $socket, AF_UNIX, SOCK_DGRAM, 0) or die $!;
        bind($socket, pack_sockaddr_un($ENV{NOTIFY_SOCKET})) or die $!;
        $SIG{CHLD} = sub { wait; printf "ended: signal %d, code %d\\n", $? & 127, $? >> 8; exit };
        fork or exec @ARGV or die $!;
        print "notified: $state\\n" while defined recv($socket, $state, 100, 0);
        sleep;
        """;

    private final ServerKind kind;
    private final List<Process> supervisors = new ArrayList<>();

    private Path directory;

    SupervisedProcessTest(ServerKind kind) {
        this.kind = kind;
    }

    @BeforeEach
    void install() throws IOException {
        directory = FreshServer.newDirectory().toAbsolutePath();
        Path program = kind.isEtcd() ? EtcdBinaries.etcd() : Path.of(Installation.script());
        Files.createSymbolicLink(directory.resolve("etcd"), program.toAbsolutePath());
    }

    @AfterEach
    void stop() {
        for (Process supervisor : supervisors) {
            supervisor.children().forEach(ProcessHandle::destroyForcibly);
            var _ = supervisor.onExit().join();
        }
        FreshServer.deleteTree(directory);
    }

    @Test
    void server_reports_readiness_is_found_by_name_and_ends_by_sigterm() throws IOException {
        String secure = "https://127.0.0.1:" + Ports.free();
        ProcessOutput output = launch(
                "a",
                "--initial-cluster=a=unix://a:1",
                "--auto-tls",
                "--socket-reuse-port",
                "--listen-client-urls=unix://a:2," + secure);

        output.await("notified: READY=1", START_TIMEOUT);
        output.await("successfully notified init daemon", START_TIMEOUT);
        output.await("published local member to cluster through raft", START_TIMEOUT);
        output.await("\"status\":\"SERVING\"", START_TIMEOUT);
        if (kind.isNightjar()) {
            output.await("cannot load native libraries", START_TIMEOUT);
        }
        assertThat(etcdctl(secure, "--insecure-skip-tls-verify", "put", "k", "v"))
                .isEqualTo("OK");

        String pid = pid();
        assertThat(run("pgrep", "-f", "^etcd").lines()).contains(pid);
        assertThat(run("pgrep", "-x", "etcd").lines()).contains(pid);
        assertThat(run("pidof", "etcd").split(" ", -1)).contains(pid);

        var _ = run("kill", "-TERM", pid);
        assertThat(output.await("ended:", START_TIMEOUT)).isEqualTo("ended: signal 15, code 0");
        assertThat(output.lines()).anyMatch(line -> line.contains("closed etcd server"));
    }

    @Test
    void members_connect_over_unix_sockets_and_end_by_sigint() throws IOException {
        String cluster = "--initial-cluster=a=unix://a:1,b=unix://b:1";
        ProcessOutput first = launch("a", cluster);
        ProcessOutput second = launch("b", cluster);
        first.await("notified: READY=1", START_TIMEOUT);
        second.await("notified: READY=1", START_TIMEOUT);

        assertThat(etcdctl("unix://b:2", "get", "k")).isEmpty();

        var _ = run("kill", "-INT", pid());
        assertThat(first.await("ended:", START_TIMEOUT)).isEqualTo("ended: signal 2, code 0");
    }

    @Test
    void server_without_a_quorum_is_not_ready_and_ends_by_sigterm() throws IOException {
        ProcessOutput output = launch("a", "--initial-cluster=a=unix://a:1,b=unix://b:1");
        output.await("starting an etcd server", START_TIMEOUT);

        var _ = run("kill", "-TERM", pid());

        assertThat(output.await("ended:", START_TIMEOUT)).isEqualTo("ended: signal 15, code 0");
        assertThat(output.lines()).noneMatch(line -> line.contains("READY=1"));
    }

    private ProcessOutput launch(String name, String... flags) throws IOException {
        List<String> command = new ArrayList<>(List.of(
                "perl",
                "-e",
                SUPERVISOR,
                "etcd",
                "--name=" + name,
                "--listen-peer-urls=unix://" + name + ":1",
                "--initial-advertise-peer-urls=unix://" + name + ":1",
                "--listen-client-urls=unix://" + name + ":2",
                "--advertise-client-urls=unix://" + name + ":2"));
        command.addAll(List.of(flags));
        ProcessBuilder builder =
                new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true);
        builder.environment().clear();
        builder.environment().put("PATH", directory + ":/usr/bin:/bin");
        builder.environment().put("NOTIFY_SOCKET", name + ".notify");
        // Not even root can extract a library to /proc.
        builder.environment().put("NIGHTJAR_JAVA_OPTS", "-Djava.io.tmpdir=/proc -XX:TieredStopAtLevel=1");
        Process supervisor = builder.start();
        supervisors.add(supervisor);
        return new ProcessOutput(supervisor, directory.resolve(name + ".log"));
    }

    /** Returns the process ID of the first server. */
    private String pid() {
        return Long.toString(
                supervisors.getFirst().children().findFirst().orElseThrow().pid());
    }

    private String etcdctl(String endpoint, String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                EtcdBinaries.etcdctl().toString(),
                "--endpoints=" + endpoint,
                "--dial-timeout=1m",
                "--command-timeout=1m"));
        command.addAll(List.of(arguments));
        return run(command.toArray(String[]::new));
    }

    private String run(String... command) {
        return Commands.run(directory, START_TIMEOUT, List.of(command)).strip();
    }
}
