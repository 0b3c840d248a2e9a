/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem.kubernetes;

import static dev.nightjar.integration.ecosystem.kubernetes.ControlPlane.CACHED;
import static dev.nightjar.integration.ecosystem.kubernetes.ControlPlane.UNCACHED;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import dev.nightjar.integration.console.BrowserScript;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.ToolCache;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests kube-apiserver through the Kubernetes API. The tests share one control plane, and each has its own namespace.
 */
@ParameterizedClass(name = "{0}", allowZeroInvocations = true)
@MethodSource("controlPlanes")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@Tag("ecosystem")
class KubeApiServerTest {

    /** Counts the consistent lists of ConfigMaps that did not fall back to reading the storage. */
    private static final Pattern CACHE_READS = Pattern.compile(
            "apiserver_watch_cache_consistent_read_total\\{fallback=\"false\",[^}]*resource=\"configmaps\",success=\"true\"} (\\d+)");

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private final ControlPlane controlPlane;
    private final KubeClient kube;
    private final String namespace;

    KubeApiServerTest(ControlPlane controlPlane) {
        this.controlPlane = controlPlane;
        kube = controlPlane.apiServer().client();
        namespace = kube.create("/api/v1/namespaces", """
            metadata:
              generateName: test-
              labels:
                pod-security.kubernetes.io/enforce: restricted
                pod-security.kubernetes.io/warn: restricted
            """).name();
    }

    /** JUnit closes each control plane after its tests. */
    static Stream<ControlPlane> controlPlanes() {
        return ServerKind.selected(ClusterSize.ANY)
                .map(kind -> ControlPlane.start(kind, directory.resolve(kind.name())));
    }

    private String collection(String resource) {
        return "/api/v1/namespaces/" + namespace + "/" + resource;
    }

    private static String named(String name) {
        return "metadata: {name: " + name + "}";
    }

    private static List<String> names(KubeObject list) {
        return list.items().stream().map(KubeObject::name).toList();
    }

    /** Opens a watch and returns its events without the bookmarks. */
    private Stream<KubeClient.Event> changes(String collection, long version) {
        return kube.watch(collection, version, KubeClient.TIMEOUT.multipliedBy(2))
                .filter(event -> !event.type().equals("BOOKMARK"));
    }

    @ParameterizedTest
    @ValueSource(strings = {CACHED, UNCACHED})
    void objects_are_created_updated_and_deleted_and_stale_writes_conflict(String resource) {
        String path = collection(resource) + "/a";
        KubeObject created = kube.create(collection(resource), named("a"));
        assertThat(kube.get(path)).isEqualTo(created);
        assertThat(kube.send("POST", collection(resource), named("a")).statusCode())
                .isEqualTo(409);

        KubeObject updated = kube.update(path, created.withLabel("first"));
        assertThat(updated.version()).isGreaterThan(created.version());
        assertThat(kube.send("PUT", path, created.withLabel("stale")).statusCode())
                .isEqualTo(409);
        assertThat(kube.get(path)).isEqualTo(updated);

        kube.delete(path);
        assertThat(kube.send("GET", path, "").statusCode()).isEqualTo(404);
    }

    @ParameterizedTest
    @ValueSource(strings = {CACHED, UNCACHED})
    void later_pages_of_a_list_ignore_later_writes(String resource) {
        String collection = collection(resource);
        Stream.of("a", "b", "c", "e", "f").forEach(name -> kube.create(collection, named(name)));

        KubeObject first = kube.get(collection + "?limit=2");
        kube.delete(collection + "/c");
        kube.create(collection, named("d"));
        KubeObject second = kube.get(collection + "?limit=2&continue=" + first.text("metadata", "continue"));
        KubeObject third = kube.get(collection + "?limit=2&continue=" + second.text("metadata", "continue"));

        assertThat(names(first)).containsExactly("a", "b");
        assertThat(first.text("metadata", "remainingItemCount")).isEqualTo("3");
        assertThat(names(second)).containsExactly("c", "e");
        assertThat(names(third)).containsExactly("f");
        assertThat(third.text("metadata", "continue")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {CACHED, UNCACHED})
    void watch_from_a_resource_version_delivers_past_and_new_changes(String resource) {
        String collection = collection(resource);
        KubeObject created = kube.create(collection, named("a"));
        KubeObject updated = kube.update(collection + "/a", created.withLabel("updated"));
        kube.delete(collection + "/a");

        try (Stream<KubeClient.Event> events = changes(collection, created.version())) {
            KubeObject live = kube.create(collection, named("b"));

            assertThat(events.limit(3).toList())
                    .satisfiesExactly(
                            event -> assertThat(event).isEqualTo(new KubeClient.Event("MODIFIED", updated)),
                            event -> assertThat(event)
                                    .returns("DELETED", KubeClient.Event::type)
                                    .returns("a", KubeClient.Event::name),
                            event -> assertThat(event).isEqualTo(new KubeClient.Event("ADDED", live)));
        }
    }

    /** Only the server's progress notifications can advance the cache past a write to another resource. */
    @Test
    void bookmarks_advance_past_writes_to_other_resources() {
        long start = kube.create(collection(CACHED), named("a")).version();
        long unrelated = kube.create(collection(UNCACHED), named("a")).version();

        // The API server sends a bookmark two seconds before a watch times out.
        Await.until("a bookmark at or after " + unrelated, KubeClient.TIMEOUT, () -> {
            try (Stream<KubeClient.Event> events = kube.watch(collection(CACHED), start, Duration.ofSeconds(3))) {
                return events.anyMatch(event -> event.type().equals("BOOKMARK") && event.version() >= unrelated);
            }
        });
    }

    /**
     * The API server requests a progress notification, and falls back to the storage after three seconds without one.
     * Periodic notifications are too rare to serve three lists in a row.
     */
    @Test
    void consistent_lists_are_served_from_the_watch_cache() {
        Await.until("three lists in a row are served from the cache", KubeClient.TIMEOUT, () -> {
            long before = cacheReads();
            for (int i = 0; i < 3; i++) {
                KubeObject created = kube.create(collection(CACHED), "metadata: {generateName: a-}");
                KubeObject unrelated = kube.create(collection(UNCACHED), "metadata: {generateName: a-}");
                KubeObject list = kube.get(collection(CACHED));
                assertThat(names(list)).contains(created.name());
                assertThat(list.version()).isGreaterThanOrEqualTo(unrelated.version());
            }
            return cacheReads() >= before + 3;
        });
    }

    private long cacheReads() {
        Matcher metric = CACHE_READS.matcher(kube.send("GET", "/metrics", "").body());
        return metric.find() ? Long.parseLong(metric.group(1)) : 0;
    }

    @Test
    void custom_resources_are_stored_and_watched() {
        kube.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", """
            metadata: {name: birds.example.com}
            spec:
              group: example.com
              scope: Namespaced
              names: {kind: Bird, plural: birds}
              versions:
              - name: v1
                served: true
                storage: true
                schema:
                  openAPIV3Schema: {type: object, properties: {song: {type: string}}}
            """);
        String birds = "/apis/example.com/v1/namespaces/" + namespace + "/birds";
        Await.until(
                "the resource is served",
                KubeClient.TIMEOUT,
                () -> kube.send("GET", birds, "").statusCode() == 200);

        try (Stream<KubeClient.Event> events = changes(birds, kube.get(birds).version())) {
            KubeObject bird =
                    kube.create(birds, "{apiVersion: example.com/v1, kind: Bird, metadata: {name: a}, song: churr}");

            assertThat(events.findFirst()).contains(new KubeClient.Event("ADDED", bird));
            assertThat(kube.get(birds + "/a").text("song")).isEqualTo("churr");
        }
    }

    @Test
    void lists_and_watches_at_a_compacted_version_are_gone() {
        String collection = collection(UNCACHED);
        long old = kube.create(collection, named("a")).version();
        kube.create(collection, named("b"));
        String nextPage = collection + "?limit=1&continue="
                + kube.get(collection + "?limit=1").text("metadata", "continue");
        long latest = kube.create(collection, named("c")).version();

        controlPlane.compact(latest);

        assertThat(kube.send("GET", nextPage, "").statusCode()).isEqualTo(410);
        KubeObject event = kube.get(collection + "?watch=true&timeoutSeconds=60&resourceVersion=" + old);
        assertThat(event.text("object", "code")).as("%s", event).isEqualTo("410");
        assertThat(names(kube.get(collection))).containsExactly("a", "b", "c");
    }

    @Test
    void open_watch_loses_no_event_when_the_server_is_killed_under_writes() throws Exception {
        String collection = collection(CACHED);
        long start = kube.create(collection, named("first")).version();
        List<String> acknowledged = new CopyOnWriteArrayList<>();
        AtomicBoolean restarted = new AtomicBoolean();

        try (Stream<KubeClient.Event> events = changes(collection, start);
                ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<?> writer = executor.submit(() -> {
                for (int i = 0; !restarted.get(); i++) {
                    if (kube.send("POST", collection, named("w" + i)).statusCode() == 201) {
                        acknowledged.add("w" + i);
                    }
                }
            });
            try {
                Await.until("writes are acknowledged", KubeClient.TIMEOUT, () -> acknowledged.size() >= 20);
                controlPlane.storage().kill();
                controlPlane.storage().start();
            } finally {
                restarted.set(true);
            }
            writer.get();
            controlPlane.apiServer().awaitReady();
            kube.create(collection, named("last"));

            List<KubeClient.Event> stored = kube.get(collection).items().stream()
                    .filter(object -> object.version() > start)
                    .sorted(Comparator.comparingLong(KubeObject::version))
                    .map(object -> new KubeClient.Event("ADDED", object))
                    .toList();
            assertThat(stored)
                    .extracting(KubeClient.Event::name)
                    .containsAll(acknowledged)
                    .endsWith("last");
            assertThat(events.limit(stored.size()).toList()).isEqualTo(stored);
        }
    }

    /** The browser has no client certificate, so it reads copies of the stored values from another server. */
    @Test
    void console_shows_stored_objects_with_the_fields_that_the_api_returns(@TempDir Path files) throws Exception {
        JsonObject responses = new JsonObject();
        for (String manifest : documents(ToolCache.clients().resolve("console/kube-apiserver.yaml"))) {
            HttpResponse<String> response = kube.submit(namespace, manifest);
            assertThat(response.statusCode()).as(response.body()).isEqualTo(201);
            KubeObject object = KubeObject.parse(response.body());
            responses.add(object.text("kind"), object.json());
        }
        Path expected = Files.writeString(files.resolve("responses.json"), responses.toString());

        try (ServerUnderTest copy = ServerKind.NIGHTJAR.newServer(files, List.of())) {
            copy.start();
            try (ApiClient api = new ApiClient(copy.endpoint())) {
                for (KeyValue stored : controlPlane.storedObjects()) {
                    var put = PutRequest.newBuilder().setKey(stored.getKey()).setValue(stored.getValue());
                    var _ = api.kv().put(put.build());
                }
            }
            BrowserScript.run(copy, "kube-apiserver.mjs", expected.toString());
        }
    }

    private static List<String> documents(Path file) throws IOException {
        return List.of(Files.readString(file).split("(?m)^---$", -1));
    }
}
