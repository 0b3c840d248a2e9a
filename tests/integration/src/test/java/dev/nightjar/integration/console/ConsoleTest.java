/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.console;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ProxyProcess;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs each file of browser tests in {@code tests/integration/clients/console} against a new server. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class ConsoleTest {
    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR);

    @ParameterizedTest
    @ValueSource(
            strings = {
                "event-source.mjs",
                "keys.mjs",
                "kubernetes.mjs",
                "leases.mjs",
                "shell.mjs",
                "times.mjs",
                "usage.mjs",
                "watch.mjs",
                "watchers.mjs"
            })
    void browser_tests_pass(String script) throws IOException, InterruptedException {
        run(script);
    }

    @Test
    void log_view_tests_pass() throws IOException, InterruptedException {
        run("log.mjs", Installation.script());
    }

    @ParameterizedTest
    @ValueSource(strings = {"cluster.mjs", "layout.mjs"})
    void tests_with_several_members_pass(String script, @TempDir Path directory)
            throws IOException, InterruptedException, ConfigException, StartupException {
        try (NightjarServer _ =
                join(directory.resolve("replica"), "<script>alert(1)</script>" + Character.toString(0x202e), true)) {
            join(directory.resolve("learner"), "stopped", false).close();
            run(script);
        }
    }

    @Test
    void expiry_tests_pass(@TempDir Path directory) throws IOException, InterruptedException {
        try (ServerUnderTest server = ServerKind.NIGHTJAR.newServer(directory, List.of("--auth-token-ttl=5"))) {
            server.start();
            BrowserScript.run(server, "expiry.mjs");
        }
    }

    @Test
    void standby_tests_pass(@TempDir Path directory) throws IOException, InterruptedException {
        try (ServerUnderTest source = ServerKind.ETCD.newServer(directory.resolve("source"), List.of())) {
            source.start();
            List<String> flags = List.of("--standby-of=http://" + source.endpoint());
            try (ServerUnderTest standby = ServerKind.NIGHTJAR.newServer(directory.resolve("standby"), flags)) {
                standby.start();
                BrowserScript.run(standby, "standby.mjs", source.endpoint());
            }
        }
    }

    @Test
    void origin_tests_pass(@TempDir Path directory)
            throws IOException, InterruptedException, ConfigException, StartupException {
        CertificateFiles files = new CertificateFiles(directory);
        var _ = files.certificate("root");
        String any = "http://127.0.0.1:0";
        String secure = "https://127.0.0.1:" + Ports.free();
        String peer = "http://127.0.0.1:" + Ports.free();
        int sitePort = Ports.free();
        try (NightjarServer server = NightjarServer.start(ServerConfig.of(Map.ofEntries(
                Map.entry("data-dir", directory.resolve("data").toString()),
                Map.entry("listen-client-urls", any + "," + secure),
                Map.entry("advertise-client-urls", secure),
                Map.entry("listen-metrics-urls", any),
                Map.entry("listen-peer-urls", peer),
                Map.entry("cert-file", files.certificate("server").toString()),
                Map.entry("key-file", files.key("server").toString()),
                Map.entry("trusted-ca-file", files.authority().toString()),
                Map.entry("client-cert-auth", "true"),
                Map.entry("enable-pprof", "true"),
                Map.entry("cors", "http://named.test:" + sitePort))))) {
            run(
                    "origins.mjs",
                    server.clientUrls().getFirst().toString(),
                    secure,
                    server.metricsUrls().getFirst().toString(),
                    peer,
                    Integer.toString(sitePort),
                    directory.toString());
        }
    }

    @Test
    void tls_and_proxy_tests_pass(@TempDir Path directory)
            throws IOException, InterruptedException, ConfigException, StartupException {
        CertificateFiles files = new CertificateFiles(directory);
        String certificate = files.certificate("server").toString();
        String key = files.key("server").toString();
        String secure = "https://127.0.0.1:" + Ports.free();
        String grpcOnly = "http://127.0.0.1:" + Ports.free();
        String httpOnly = "http://127.0.0.1:" + Ports.free();
        String nginx = "127.0.0.1:" + Ports.free();
        String secureNginx = "127.0.0.1:" + Ports.free();
        // nginx holds back events only if it uses HTTP/1.0 upstream, the default of older versions.
        String directives = """
            listen %1$s;
            listen %2$s ssl;
            http2 on;
            proxy_http_version 1.0;
            ssl_certificate %3$s;
            ssl_certificate_key %4$s;
            location / { proxy_pass http://%5$s; proxy_set_header Host $http_host; }
            location /store/ { proxy_pass http://%5$s/; }
            location /buffered/ { proxy_pass http://%5$s/; proxy_ignore_headers X-Accel-Buffering; }
            """.formatted(
                        nginx, secureNginx, certificate, key, fresh.server().endpoint());
        try (NightjarServer _ =
                        start(directory.resolve("secure"), secure, Map.of("cert-file", certificate, "key-file", key));
                NightjarServer _ =
                        start(directory.resolve("split"), grpcOnly, Map.of("listen-client-http-urls", httpOnly));
                ProxyProcess _ = ProxyProcess.nginx(nginx, directives, directory.resolve("nginx"))) {
            run(
                    "proxies.mjs",
                    Installation.script(),
                    files.authority().toString(),
                    secure,
                    httpOnly,
                    grpcOnly,
                    "http://" + nginx,
                    "https://" + secureNginx);
        }
    }

    /** Starts a cluster of one member in this JVM. */
    private static NightjarServer start(Path directory, String clientUrl, Map<String, String> otherFlags)
            throws ConfigException, StartupException {
        Map<String, String> flags = new HashMap<>(otherFlags);
        flags.put("data-dir", directory.toString());
        flags.put("listen-client-urls", clientUrl);
        flags.put("advertise-client-urls", clientUrl);
        flags.put("listen-peer-urls", "http://127.0.0.1:" + Ports.free());
        return NightjarServer.start(ServerConfig.of(flags));
    }

    /** Adds a read replica or a learner to the server's cluster, and starts it in this JVM. */
    private NightjarServer join(Path directory, String name, boolean replica) throws ConfigException, StartupException {
        MemberPorts ports = MemberPorts.free();
        var add = MemberAddRequest.newBuilder().addPeerURLs(ports.peerUrl()).setIsLearner(true);
        String initialCluster = fresh.api().cluster().memberAdd(add.build()).getMembersList().stream()
                .map(member -> (member.getName().isEmpty() ? name : member.getName()) + "=" + member.getPeerURLs(0))
                .collect(Collectors.joining(","));
        return NightjarServer.start(ServerConfig.of(Map.of(
                "name", name,
                "data-dir", directory.toString(),
                "listen-client-urls", ports.clientUrl(),
                "advertise-client-urls", ports.clientUrl(),
                "listen-peer-urls", ports.peerUrl(),
                "initial-advertise-peer-urls", ports.peerUrl(),
                "initial-cluster", initialCluster,
                "initial-cluster-state", "existing",
                "read-replica", Boolean.toString(replica))));
    }

    private void run(String script, String... arguments) throws IOException, InterruptedException {
        BrowserScript.run(fresh.server(), script, arguments);
    }
}
