/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.store;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import dev.nightjar.Nightjar;
import dev.nightjar.Store;
import dev.nightjar.client.ConnectionState;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Deployment;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ProxyProcess;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import org.assertj.core.util.Files;
import org.jspecify.annotations.Nullable;

/** A single server, and stores that reach it through one of the transports. */
final class Backend implements AutoCloseable {
    record Kind(boolean remote, Deployment deployment) {
        static final Kind EMBEDDED = new Kind(false, Deployment.NIGHTJAR);
        static final Kind CLIENT = new Kind(true, Deployment.NIGHTJAR);
        static final Kind ETCD = new Kind(true, Deployment.ETCD);

        Kind withoutProxy() {
            boolean direct = !deployment.hasGrpcProxy() && !deployment.hasNginx();
            return direct ? this : deployment.isEtcd() ? ETCD : CLIENT;
        }
    }

    private final Kind kind;
    private final Path directory = Files.newTemporaryFolder().toPath();
    private final List<String> flags = new ArrayList<>(List.of("unsafe-no-fsync=true", "bcrypt-cost=4"));
    private final List<NightjarClient> clients = new CopyOnWriteArrayList<>();
    private final String url;
    private final Optional<ProxyProcess> proxy;
    private @Nullable Nightjar nightjar;
    private @Nullable ServerUnderTest etcd;
    private @Nullable Store store;

    /** @param extraFlags {@code name=value} */
    Backend(Kind kind, String... extraFlags) {
        this.kind = kind;
        flags.addAll(List.of(extraFlags));
        String scheme = flags.stream().anyMatch(flag -> flag.startsWith("cert-file")) ? "https://" : "http://";
        if (isEtcd()) {
            flags.addAll(List.of("heartbeat-interval=10", "election-timeout=100")); // shortens the start
            etcd = kind.deployment()
                    .newServer(directory, flags.stream().map("--"::concat).toList());
            url = scheme + etcd.endpoint();
        } else {
            url = scheme + "127.0.0.1:" + Ports.free();
            flags.addAll(List.of("listen-client-urls=" + url, "data-dir=" + directory.resolve("data")));
            flags.add("bump-revision=0"); // the revisions of a new store, as on etcd
        }
        start();
        proxy = kind.deployment().startProxy(URI.create(url).getAuthority(), directory.resolve("proxy"));
    }

    void start() {
        if (etcd != null) {
            etcd.start();
            return;
        }
        Nightjar.Builder builder = Nightjar.builder();
        flags.stream().map(flag -> flag.split("=", 2)).forEach(flag -> builder.flag(flag[0], flag[1]));
        nightjar = builder.start();
    }

    void stop() {
        if (etcd != null) {
            etcd.close();
        } else {
            Objects.requireNonNull(nightjar).close();
        }
    }

    /** Starts again without any data, under the same cluster ID. grpc-proxy hides an outage that no health check meets. */
    void rebuild() {
        stop();
        if (kind.deployment().hasGrpcProxy()) {
            Await.until(
                    "a failed health check",
                    Duration.ofMinutes(1),
                    () -> clients.stream().allMatch(client -> client.state() == ConnectionState.RECONNECTING));
        }
        delete(directory.resolve("data"));
        start();
    }

    Kind kind() {
        return kind;
    }

    boolean isEtcd() {
        return kind.deployment().isEtcd();
    }

    /** Returns whether subscriptions are built from lists and watches. */
    boolean lacksSubscribe() {
        return isEtcd() || kind.deployment().hasGrpcProxy();
    }

    boolean reportsProgress() {
        return kind.deployment().reportsProgress();
    }

    boolean isRemote() {
        return kind.remote();
    }

    String url() {
        return url;
    }

    /** Returns the URL of the proxy, if there is one, and otherwise that of the server. */
    String clientUrl() {
        return proxy.map(started -> "http://" + started.endpoint()).orElse(url);
    }

    Store store() {
        if (store == null) {
            store = isRemote()
                    ? connect(client()).store()
                    : Objects.requireNonNull(nightjar).store();
        }
        return store;
    }

    Store store(String user, String password) {
        return isRemote()
                ? connect(client().login(user, password)).store()
                : Objects.requireNonNull(nightjar).store(user, password);
    }

    /** Returns settings under which a busy machine causes neither a timeout nor a failover. */
    NightjarClient.Builder client() {
        return NightjarClient.builder()
                .endpoints(clientUrl())
                .requestTimeout(Duration.ofMinutes(1))
                .failoverTimeout(Duration.ofMinutes(1));
    }

    /** Creates a client that is closed with the server. */
    NightjarClient connect(NightjarClient.Builder builder) {
        NightjarClient client = builder.build();
        clients.add(client);
        return client;
    }

    @Override
    public void close() {
        clients.forEach(NightjarClient::close);
        proxy.ifPresent(ProxyProcess::close);
        stop();
        delete(directory);
    }

    /** Synchronized, because several listeners may close the server at once. */
    private synchronized void delete(Path tree) {
        try {
            if (tree.toFile().exists()) {
                MoreFiles.deleteRecursively(tree, RecursiveDeleteOption.ALLOW_INSECURE);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    double metric(String name) throws IOException {
        String line = read(open("/metrics"))
                .lines()
                .filter(candidate -> candidate.startsWith(name + " "))
                .findFirst()
                .orElseThrow();
        return Double.parseDouble(line.substring(name.length() + 1));
    }

    /** Leaves out the two watchers that grpc-proxy has for itself. */
    void awaitWatchers(int expected) {
        awaitMetric(
                "etcd_debugging_mvcc_watcher_total",
                expected + (kind.deployment().hasGrpcProxy() ? 2 : 0));
    }

    void awaitMetric(String name, int expected) {
        Await.until(name + " is " + expected, Duration.ofMinutes(1), () -> {
            try {
                return metric(name) == expected;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    /** Calls the JSON gateway. */
    String post(String path, String json, String... token) throws IOException {
        HttpURLConnection connection = open("/v3/" + path);
        for (String value : token) {
            connection.setRequestProperty("Authorization", value);
        }
        connection.setDoOutput(true);
        try (OutputStream body = connection.getOutputStream()) {
            body.write(json.getBytes(StandardCharsets.UTF_8));
        }
        return read(connection);
    }

    private HttpURLConnection open(String path) throws IOException {
        return (HttpURLConnection) URI.create(url()).resolve(path).toURL().openConnection();
    }

    private String read(HttpURLConnection connection) throws IOException {
        try {
            return new String(connection.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } finally {
            connection.disconnect();
        }
    }
}
