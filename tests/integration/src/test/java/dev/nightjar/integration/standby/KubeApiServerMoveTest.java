/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.ecosystem.kubernetes.KubeApiServer;
import dev.nightjar.integration.ecosystem.kubernetes.KubeClient;
import dev.nightjar.integration.ecosystem.kubernetes.KubeObject;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.CertificateFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Moves a running kube-apiserver from etcd to a standby, behind HAProxy and with client certificates. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("standby")
class KubeApiServerMoveTest {
    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path directory;

    @Test
    void api_server_loses_no_write_and_its_open_watches_miss_no_event() throws IOException {
        CertificateFiles certificates = new CertificateFiles(directory);
        try (ProxiedStandby servers = startServers(certificates);
                KubeApiServer apiServer =
                        KubeApiServer.start(servers.endpoint(), certificates, "--watch-cache-sizes=secrets#0");
                Workload cached = new Workload(apiServer.client(), "configmaps");
                Workload uncached = new Workload(apiServer.client(), "secrets")) {
            List<Workload> workloads = List.of(cached, uncached);
            workloads.forEach(Workload::awaitProgress);
            servers.startStandby();

            servers.promoteAndSwitch();
            workloads.forEach(Workload::awaitProgress); // the watches have left etcd, although it still runs
            servers.stopEtcd();
            workloads.forEach(Workload::awaitProgress);

            workloads.forEach(Workload::verify);
            apiServer.awaitReady();
        }
    }

    private ProxiedStandby startServers(CertificateFiles files) throws IOException {
        String authority = files.authority().toString();
        String certificate = files.certificate("admin").toString();
        String key = files.key("admin").toString();
        return new ProxiedStandby(
                directory,
                List.of(
                        "--cert-file=" + files.certificate("server"),
                        "--key-file=" + files.key("server"),
                        "--trusted-ca-file=" + authority,
                        "--client-cert-auth=true",
                        "--watch-progress-notify-interval=5s"),
                List.of("--standby-cacert=" + authority, "--standby-cert=" + certificate, "--standby-key=" + key),
                Map.of("ETCDCTL_CACERT", authority, "ETCDCTL_CERT", certificate, "ETCDCTL_KEY", key));
    }

    /** A writer of one resource, and one watch that is never reopened. */
    private static final class Workload implements AutoCloseable {
        private final KubeClient kube;
        private final String collection;
        private final long start;
        private final List<KubeClient.Event> events = new CopyOnWriteArrayList<>();
        private final Stream<KubeClient.Event> watch;
        private final CompletableFuture<Void> watcher;
        private final RepeatedWrites writes;

        Workload(KubeClient kube, String resource) {
            this.kube = kube;
            collection = "/api/v1/namespaces/kube-node-lease/" + resource;
            start = kube.create(collection, "metadata: {name: first}").version();
            watch = kube.watch(collection, start, Duration.ofMinutes(15));
            watcher = CompletableFuture.runAsync(
                    () -> watch.filter(event -> event.type().equals("ADDED")).forEach(events::add),
                    task -> Thread.ofPlatform().start(task));
            writes = new RepeatedWrites(name -> kube.send("POST", collection, "metadata: {name: " + name + "}")
                            .statusCode()
                    == 201);
        }

        /** Waits for new writes, and for the watch to deliver them. */
        void awaitProgress() {
            writes.awaitProgress();
            int count = stored().size();
            Await.until(count + " events of " + collection, ProxiedStandby.TIMEOUT, () -> {
                assertThat(watcher).as("the watch of %s", collection).isNotDone();
                return events.size() >= count;
            });
        }

        void verify() {
            List<String> acknowledged = writes.finish();
            List<KubeClient.Event> stored = stored();
            Await.until("all events", ProxiedStandby.TIMEOUT, () -> events.size() >= stored.size());

            assertThat(stored).extracting(KubeClient.Event::name).containsAll(acknowledged);
            assertThat(events).isEqualTo(stored);
        }

        private List<KubeClient.Event> stored() {
            return kube.get(collection).items().stream()
                    .filter(object -> object.version() > start)
                    .sorted(Comparator.comparingLong(KubeObject::version))
                    .map(object -> new KubeClient.Event("ADDED", object))
                    .toList();
        }

        @Override
        public void close() {
            watch.close();
            writes.close();
        }
    }
}
