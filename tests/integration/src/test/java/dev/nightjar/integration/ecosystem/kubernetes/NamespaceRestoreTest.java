/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem.kubernetes;

import static dev.nightjar.integration.ecosystem.kubernetes.ControlPlane.CACHED;
import static dev.nightjar.integration.ecosystem.kubernetes.ControlPlane.UNCACHED;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Restores the storage of a running kube-apiserver from its continuous backup. */
@Tag("ecosystem")
class NamespaceRestoreTest {
    private static final String NAMESPACES = "/api/v1/namespaces";
    private static final String SHOP = NAMESPACES + "/shop";
    private static final String CACHED_OBJECTS = SHOP + "/" + CACHED;

    /** Makes the API server respond from its watch cache, however stale that is. */
    private static final String FROM_CACHE = "?resourceVersion=0";

    @Test
    void running_api_server_sees_a_restore_to_just_before_the_deletion_of_a_namespace() throws IOException {
        Path directory = FreshServer.newDirectory();
        String url = Files.createDirectory(directory.resolve("backup")).toUri().toString();
        try (ControlPlane controlPlane = ControlPlane.start(ServerKind.NIGHTJAR, directory, "--backup-url=" + url)) {
            KubeClient kube = controlPlane.apiServer().client();
            KubeObject namespace = kube.create(NAMESPACES, "metadata: {name: shop}");
            KubeObject cached = kube.create(CACHED_OBJECTS, "{metadata: {name: prices}, data: {tea: '3'}}");
            KubeObject uncached = kube.create(SHOP + "/" + UNCACHED, "{metadata: {name: key}, stringData: {a: b}}");
            long createdMillis = System.currentTimeMillis();
            Await.until("the next millisecond", KubeClient.TIMEOUT, () -> System.currentTimeMillis() > createdMillis);
            Instant beforeDeletion = Instant.now();

            deleteNamespace(kube);
            long lastVersion =
                    kube.create(NAMESPACES, "metadata: {name: later}").version();
            controlPlane.compact(lastVersion);
            Await.until("the caches have the deletion", KubeClient.TIMEOUT, () -> {
                List<String> namespaces = cachedNames(kube, NAMESPACES);
                return namespaces.contains("later")
                        && !namespaces.contains("shop")
                        && cachedNames(kube, CACHED_OBJECTS).isEmpty();
            });

            restore(controlPlane.storage(), url, beforeDeletion);

            Await.until("the caches have the restored state", KubeClient.TIMEOUT, () -> {
                List<String> namespaces = cachedNames(kube, NAMESPACES);
                return namespaces.contains("shop")
                        && !namespaces.contains("later")
                        && cachedNames(kube, CACHED_OBJECTS).equals(List.of("prices"));
            });
            controlPlane.apiServer().awaitReady();
            assertThat(kube.get(SHOP)).isEqualTo(namespace);
            assertThat(kube.get(CACHED_OBJECTS + "/prices")).isEqualTo(cached);
            assertThat(kube.get(SHOP + "/" + UNCACHED + "/key")).isEqualTo(uncached);
            try (Stream<KubeClient.Event> events =
                    kube.watch(CACHED_OBJECTS, kube.get(CACHED_OBJECTS).version(), KubeClient.TIMEOUT)) {
                KubeObject updated = kube.update(CACHED_OBJECTS + "/prices", cached.withLabel("restored"));
                assertThat(updated.version()).isGreaterThan(lastVersion);
                assertThat(events.filter(event -> !event.type().equals("BOOKMARK"))
                                .findFirst())
                        .contains(new KubeClient.Event("MODIFIED", updated));
            }
            // Admission has its own cache of namespaces.
            Await.until(
                    "the namespace accepts new objects",
                    KubeClient.TIMEOUT,
                    () -> kube.send("POST", CACHED_OBJECTS, "metadata: {name: new}")
                                    .statusCode()
                            == 201);
        }
        FreshServer.deleteTree(directory);
    }

    /** Also does the work of the namespace controller, which does not run. */
    private static void deleteNamespace(KubeClient kube) {
        kube.delete(SHOP);
        kube.delete(CACHED_OBJECTS);
        kube.delete(SHOP + "/" + UNCACHED);
        KubeObject terminating = kube.get(SHOP);
        terminating.json().remove("spec");
        var _ = kube.update(SHOP + "/finalize", terminating.json().toString());
        assertThat(kube.send("GET", SHOP, "").statusCode()).isEqualTo(404);
    }

    private static List<String> cachedNames(KubeClient kube, String collection) {
        return kube.get(collection + FROM_CACHE).items().stream()
                .map(KubeObject::name)
                .toList();
    }

    private static void restore(ServerUnderTest storage, String url, Instant time) {
        var _ = storage.terminate(); // uploads the last changes
        FreshServer.deleteTree(storage.dataDirectory());
        String peerUrl = "http://127.0.0.1:" + storage.peerPort();
        Commands.Result result = NightjarProcess.run(
                KubeClient.TIMEOUT,
                "backup",
                "restore",
                url,
                "--at=" + time,
                "--data-dir=" + storage.dataDirectory(),
                "--name=verify",
                "--initial-advertise-peer-urls=" + peerUrl,
                "--initial-cluster=verify=" + peerUrl);
        assertThat(result.exitCode()).as(result.errors()).isZero();
        assertThat(result.errors()).as("the backup includes the deletion").doesNotContain("Warning");
        storage.start();
    }
}
