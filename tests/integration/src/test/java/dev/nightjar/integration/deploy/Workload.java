/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.deploy.DeployFiles.objects;
import static dev.nightjar.integration.deploy.DeployFiles.string;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import java.util.Base64;
import java.util.List;

/**
 * A pod that writes and watches through Services, with {@code tests/integration/clients/helm/workload.sh}. A write is
 * represented as {@code KEY=VALUE@REVISION}.
 */
final class Workload {
    /** The new writes that show progress. */
    private static final int PROGRESS_WRITES = 3;

    private final Namespace namespace;
    private final String pod;
    private final String exports;

    /** Starts the pod, with shell assignments of {@code ETCDCTL_} variables. Its keys start with its name. */
    Workload(Namespace namespace, String pod, String variables) {
        this.namespace = namespace;
        this.pod = pod;
        exports = "export PREFIX=%s/ %s\n".formatted(pod, variables);
        namespace.startPod(pod, exports + DeployFiles.text("tests/integration/clients/helm/workload.sh"));
    }

    /** Runs etcdctl with the writer's settings until it succeeds. */
    String etcdctl(String arguments) {
        return namespace.await(pod, exports + "etcdctl " + arguments);
    }

    /** Waits for new writes. Asserts that all are stored, and that the watcher has seen each once and in order. */
    void check() {
        List<String> acknowledged = awaitProgress();
        List<String> stored = stored();
        assertThat(stored).as("stored writes").containsSubsequence(acknowledged);

        String last = stored.getLast();
        namespace.await(
                pod, "grep -q '\"mod_revision\":%s,' /tmp/events".formatted(last.substring(last.indexOf('@') + 1)));
        List<String> events = namespace
                .exec(pod, "grep mod_revision /tmp/events")
                .lines()
                .flatMap(line -> objects(JsonParser.parseString(line), "Events").stream())
                .map(event -> write(event.get("kv")))
                .toList();
        assertThat(events)
                .as("events")
                .startsWith(stored.toArray(String[]::new))
                .doesNotHaveDuplicates();
    }

    /** Asserts that a restore has lost only one run of writes, after these, and has made the watcher reload. */
    void checkRestored(List<String> backedUp) {
        List<String> acknowledged = awaitProgress();
        List<String> stored = stored();
        assertThat(stored).as("restored writes").containsSubsequence(backedUp).contains(acknowledged.getLast());
        assertThat(acknowledged.stream().dropWhile(stored::contains).dropWhile(write -> !stored.contains(write)))
                .as("writes after the restore")
                .isSubsetOf(stored);
        namespace.await(pod, "grep -q '\"CompactRevision\":[1-9]' /tmp/events");
    }

    /** Waits for new writes, and returns all that have been acknowledged. */
    List<String> awaitProgress() {
        long wanted = namespace.await(pod, "cat /tmp/acknowledged").lines().count() + PROGRESS_WRITES;
        return namespace
                .await(pod, "[ $(wc -l </tmp/acknowledged) -ge %d ] && cat /tmp/acknowledged".formatted(wanted))
                .lines()
                .toList();
    }

    private List<String> stored() {
        JsonElement response = JsonParser.parseString(etcdctl("get --prefix $PREFIX --sort-by=MODIFY -w json"));
        return objects(response, "kvs").stream().map(Workload::write).toList();
    }

    private static String write(JsonElement kv) {
        return "%s=%s@%s".formatted(decode(kv, "key"), decode(kv, "value"), string(kv, "mod_revision"));
    }

    private static String decode(JsonElement kv, String field) {
        return new String(Base64.getDecoder().decode(string(kv, field)), UTF_8);
    }
}
