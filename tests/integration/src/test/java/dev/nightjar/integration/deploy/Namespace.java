/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonPrimitive;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Helm;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A new namespace in the cluster of {@code KUBECONFIG}, which enforces the restricted Pod Security level. */
final class Namespace implements AutoCloseable {
    private static final int WAIT_SECONDS = 240;
    private static final String WAIT = "--timeout=" + WAIT_SECONDS + "s";

    private final String name = "nightjar-test-" + UUID.randomUUID().toString().substring(0, 8);
    private final String image;

    Namespace() {
        assertThat(System.getenv("KUBECONFIG"))
                .withFailMessage("this test needs a Kubernetes cluster, such as one from kind: set KUBECONFIG")
                .isNotEmpty();
        image = ContainerEngine.image();
        kubectl("create", "namespace", name);
        kubectl("label", "namespace", name, "pod-security.kubernetes.io/enforce=restricted");
        kubectl("wait", "--for=create", "serviceaccount/default", WAIT);
    }

    String name() {
        return name;
    }

    String image() {
        return image;
    }

    /** Runs a command that must succeed, and returns its standard output. */
    String kubectl(String... arguments) {
        List<String> command = new ArrayList<>(List.of("kubectl", "--namespace=" + name));
        command.addAll(List.of(arguments));
        return Commands.run(DeployFiles.ROOT, Duration.ofSeconds(WAIT_SECONDS + 30), command);
    }

    /**
     * Deletes objects and waits until they are gone. It compares UIDs, because kubectl can wait for ever if a StatefulSet has
     * created a pod of the same name again.
     */
    void delete(String... arguments) {
        String uids = "--output=custom-columns=:metadata.uid";
        Stream<String> objects = Stream.of(arguments).filter(argument -> !argument.startsWith("--grace-period"));
        List<String> deleted = kubectl(Stream.concat(Stream.of("get", uids, "--no-headers"), objects)
                        .toArray(String[]::new))
                .lines()
                .toList();
        kubectl(Stream.concat(Stream.of("delete", "--wait=false"), Stream.of(arguments))
                .toArray(String[]::new));
        Await.until(
                "the deletion of " + List.of(arguments),
                Duration.ofSeconds(WAIT_SECONDS),
                () -> deleted.stream().noneMatch(kubectl("get", "pods,pvc", uids)::contains));
    }

    /** Runs a Helm command on the release {@code nightjar}. */
    String helm(String command, String... arguments) {
        return Helm.run(List.of(command, "nightjar", "--namespace=" + name), arguments);
    }

    String exec(String pod, String script) {
        return kubectl("exec", pod, "--", "bash", "-c", script);
    }

    /** Repeats a script in a pod until it succeeds, and returns that run's output. */
    String await(String pod, String script) {
        return exec(
                pod,
                "until output=$(%s); do ((SECONDS < %d)) || exit 1; sleep 1; done; echo \"$output\""
                        .formatted(script, WAIT_SECONDS));
    }

    void awaitReady(String pod) {
        kubectl("wait", "--for=create", "pod/" + pod, WAIT);
        kubectl("wait", "--for=condition=Ready", "pod/" + pod, WAIT);
    }

    /** Waits until a StatefulSet has this many pods, all of them current and ready. */
    void awaitRollout(String statefulSet, int pods) {
        kubectl("rollout", "status", "statefulset/" + statefulSet, WAIT);
        kubectl("wait", "--for=jsonpath={.status.replicas}=" + pods, "statefulset/" + statefulSet, WAIT);
        // The status can be older than the deletion of a pod.
        IntStream.range(0, pods).forEach(ordinal -> awaitReady(statefulSet + "-" + ordinal));
    }

    /** Runs a script in a new pod of the image, which has the Secret {@code client-tls}, if any, in {@code /tls}. */
    void startPod(String pod, String script) {
        kubectl(
                "run",
                pod,
                "--image=" + image,
                "--labels=nightjar-client=true,run=" + pod,
                "--restart=Never",
                """
            --overrides={"spec": {
              "terminationGracePeriodSeconds": 0,
              "enableServiceLinks": false,
              "securityContext": {
                "runAsNonRoot": true, "runAsUser": 2379, "seccompProfile": {"type": "RuntimeDefault"}},
              "containers": [{
                "name": "main", "image": "%s", "imagePullPolicy": "IfNotPresent", "command": ["bash", "-c", %s],
                "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}},
                "volumeMounts": [{"name": "tls", "mountPath": "/tls"}]}],
              "volumes": [{"name": "tls", "secret": {"secretName": "client-tls", "optional": true}}]}}
            """.formatted(image, new JsonPrimitive(script)));
        awaitReady(pod);
    }

    /** Returns the pods, the warnings and the end of each log. */
    String describe() {
        return kubectl("get", "events", "--field-selector=type=Warning")
                + kubectl("logs", "--selector=!none", "--prefix", "--tail=40", "--ignore-errors")
                + kubectl("get", "pods,persistentvolumeclaims");
    }

    @Override
    public void close() {
        kubectl("delete", "namespace", name, "--wait=false");
    }
}
