/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ProxyProcess;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * An etcd and its standby behind HAProxy, with the configuration and commands of {@code docs/operating/standby.md}. One
 * process stands for the three members on each side. Not thread-safe.
 */
final class ProxiedStandby implements AutoCloseable {
    /** Generous, because it only has to detect hangs. */
    static final Duration TIMEOUT = Duration.ofMinutes(2);

    private static final Pattern CODE_BLOCK = Pattern.compile("```(?:sh|haproxy)\n(.*?)```", Pattern.DOTALL);
    private static final String ADMIN_SOCKET = "/run/haproxy/admin.sock";

    private final Path directory;
    private final ServerUnderTest etcd;
    private final ServerUnderTest standby;
    private final ProxyProcess proxy;
    private final Map<String, String> environment;

    /**
     * Starts etcd and the proxy.
     *
     * @param flags the flags of both servers
     * @param standbyFlags the credentials of the standby for etcd
     * @param ctlVariables the credentials of {@code nightjar ctl} for the standby
     */
    ProxiedStandby(Path directory, List<String> flags, List<String> standbyFlags, Map<String, String> ctlVariables)
            throws IOException {
        this.directory = directory;
        String scheme = ctlVariables.containsKey("ETCDCTL_CACERT") ? "https://" : "http://";
        etcd = ServerKind.ETCD.newServer(directory.resolve("etcd"), flags);
        standby = ServerKind.NIGHTJAR.newServer(
                directory.resolve("standby"),
                Stream.of(flags, standbyFlags, List.of("--standby-of=" + scheme + etcd.endpoint()))
                        .flatMap(List::stream)
                        .toList());
        environment = new HashMap<>(ctlVariables);
        environment.put("STANDBY", scheme + standby.endpoint());
        environment.put("ETCDCTL_DIAL_TIMEOUT", "60s");
        environment.put("ETCDCTL_COMMAND_TIMEOUT", "60s");
        environment.put("PATH", Installation.home().resolve("bin") + ":" + System.getenv("PATH"));
        String endpoint = "127.0.0.1:" + Ports.free();
        String configuration = documented("listen etcd")
                .replace("bind :2379", "bind " + endpoint)
                .replaceAll("etcd-\\d:2379", etcd.endpoint())
                .replaceAll("nightjar-\\d:2379", standby.endpoint());
        etcd.start(); // before the proxy's first health check
        proxy = ProxyProcess.haproxy(endpoint, configuration, directory);
    }

    /** Returns the {@code host:port} of the proxy. */
    String endpoint() {
        return proxy.endpoint();
    }

    /** Starts the standby, and waits until it follows. */
    void startStandby() throws IOException {
        standby.start();
        awaitState("FOLLOWING");
    }

    /** Promotes the standby and switches the proxy. The fenced etcd keeps running. */
    void promoteAndSwitch() throws IOException {
        Commands.Result result = shell(documented("socat"));
        assertThat(result.exitCode()).as("%s", result).isZero();
        assertThat(result.output()).contains("Promoted after revision").doesNotContain("Unknown command");
    }

    /** Stops etcd, and waits until the inherited leases run. */
    void stopEtcd() throws IOException {
        int _ = etcd.terminate();
        awaitState("DETACHED");
    }

    private void awaitState(String state) throws IOException {
        String status = documented("standby status");
        Await.until("the state " + state + "; see " + directory, TIMEOUT, () -> {
            Commands.Result result = shell(status);
            assertThat(result.output()).doesNotContain("Conflict", "HALTED");
            return result.output().contains(state);
        });
    }

    private Commands.Result shell(String script) {
        return Commands.tryRun(directory, TIMEOUT, List.of("sh", "-c", script), environment);
    }

    /** Returns the first code block of the page that contains {@code text}. */
    private String documented(String text) throws IOException {
        return CODE_BLOCK
                .matcher(Files.readString(Path.of("../../docs/operating/standby.md")))
                .results()
                .map(block -> block.group(1))
                .filter(block -> block.contains(text))
                .findFirst()
                .orElseThrow()
                .replace(ADMIN_SOCKET, directory.resolve("admin.sock").toString());
    }

    @Override
    public void close() {
        proxy.close();
        etcd.close();
        standby.close();
    }
}
