/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.deploy;

import static dev.nightjar.verify.deploy.DeployFiles.at;
import static dev.nightjar.verify.deploy.DeployFiles.objects;
import static dev.nightjar.verify.deploy.DeployFiles.string;
import static dev.nightjar.verify.deploy.DeployFiles.strings;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.api.etcdserverpb.MemberAddRequest;
import dev.nightjar.api.etcdserverpb.MemberListRequest;
import dev.nightjar.api.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.api.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.ServerHttp;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs the pods of {@code packaging/deploy/kubernetes/nightjar.yaml} as processes. */
@EnabledOnOs(OS.LINUX)
@Tag("operations")
class StatefulSetTest {
    private static final String NAMESPACE = "storage";
    private static final Pattern VARIABLE = Pattern.compile("\\$\\((\\w+)\\)");

    private final List<JsonObject> resources = DeployFiles.yaml("packaging/deploy/kubernetes/nightjar.yaml");
    private final JsonObject statefulSet = resource("StatefulSet", "nightjar");
    private final JsonObject container =
            objects(statefulSet, "spec.template.spec.containers").getFirst();

    @Test
    void members_can_start_and_resolve_each_other_before_any_is_ready() {
        JsonObject headless = resource("Service", string(statefulSet, "spec.serviceName"));

        assertThat(string(statefulSet, "spec.podManagementPolicy")).isEqualTo("Parallel");
        assertThat(string(headless, "spec.clusterIP")).isEqualTo("None");
        assertThat(string(headless, "spec.publishNotReadyAddresses")).isEqualTo("true");
    }

    @Test
    void service_links_do_not_add_variables_with_the_prefix_of_server_settings() {
        assertThat(string(statefulSet, "spec.template.spec.enableServiceLinks")).isEqualTo("false");
    }

    @Test
    void services_and_policies_select_the_pods_and_their_ports() {
        List<JsonObject> services = List.of(resource("Service", "nightjar"), resource("Service", "nightjar-members"));

        for (JsonObject service : services) {
            assertThat(objects(service, "spec.ports"))
                    .allSatisfy(port -> assertThat(containerPort(string(port, "targetPort")))
                            .isEqualTo(at(port, "port").getAsInt()));
        }
        assertThat(List.of(
                        at(services.get(0), "spec.selector"),
                        at(services.get(1), "spec.selector"),
                        at(resource("PodDisruptionBudget", "nightjar"), "spec.selector.matchLabels"),
                        at(resource("NetworkPolicy", "nightjar"), "spec.podSelector.matchLabels")))
                .containsOnly(at(statefulSet, "spec.template.metadata.labels"));
    }

    @Test
    void pods_form_a_cluster_and_survive_rescheduling_and_a_lost_volume(@TempDir Path directory) throws Exception {
        assertThat(at(statefulSet, "spec.replicas").getAsInt()).isEqualTo(3);
        ContainerNetwork network = new ContainerNetwork(directory);
        try (Container first = new Container(pod(0), network, directory);
                Container second = new Container(pod(1), network, directory);
                Container third = new Container(pod(2), network, directory)) {
            // A pod without DNS records and without a quorum must not be restarted, nor receive requests.
            first.startUnresolvable(Map.of());
            awaitProbes(first, "startupProbe", "livenessProbe");
            assertThat(passes(first, "readinessProbe")).isFalse();

            first.registerHostName();
            second.start();
            third.start();
            awaitReady(first, second, third);
            first.put("key", "before");

            second.stop();
            first.put("key", "after");
            second.start();
            awaitReady(second);
            second.assertValue("key", "after");

            replaceMember(third, first);
            awaitReady(first, second, third);
            third.assertValue("key", "after");
        }
    }

    /** Follows the steps for a lost volume in {@code docs/operating/deployment.md}. */
    private void replaceMember(Container lost, Container healthy) throws Exception {
        String peerUrl = "http://" + lost.hostName() + ":"
                + URI.create("//" + lost.endpoint(containerPort("peer"))).getPort();
        lost.stop();
        lost.replaceVolume();
        try (ApiClient api = new ApiClient(healthy.endpoint(Container.CLIENT_PORT))) {
            // Each step checks the membership first, because a call that failed may still have taken effect.
            Await.untilSuccess(
                    "the member is removed",
                    Container.TIMEOUT,
                    () -> member(api, peerUrl)
                            .ifPresent(member -> api.cluster()
                                    .memberRemove(MemberRemoveRequest.newBuilder()
                                            .setID(member.getID())
                                            .build())));
            Await.untilSuccess("the learner is added", Container.TIMEOUT, () -> {
                if (member(api, peerUrl).isEmpty()) {
                    var _ = api.cluster()
                            .memberAdd(MemberAddRequest.newBuilder()
                                    .addPeerURLs(peerUrl)
                                    .setIsLearner(true)
                                    .build());
                }
            });
            lost.startUnresolvable(Map.of("NIGHTJAR_INITIAL_CLUSTER_STATE", "existing"));
            lost.registerHostName();
            awaitProbes(lost, "startupProbe", "livenessProbe");
            Await.untilSuccess(
                    "the learner is promoted",
                    Container.TIMEOUT,
                    () -> member(api, peerUrl)
                            .filter(Member::getIsLearner)
                            .ifPresent(member -> api.cluster()
                                    .memberPromote(MemberPromoteRequest.newBuilder()
                                            .setID(member.getID())
                                            .build())));
        }
    }

    private static Optional<Member> member(ApiClient api, String peerUrl) {
        return api
                .cluster()
                .memberList(MemberListRequest.newBuilder().setLinearizable(true).build())
                .getMembersList()
                .stream()
                .filter(member -> member.getPeerURLsList().contains(peerUrl))
                .findFirst();
    }

    private void awaitReady(Container... pods) throws IOException {
        for (Container pod : pods) {
            awaitProbes(pod, "startupProbe", "livenessProbe", "readinessProbe");
        }
    }

    private void awaitProbes(Container pod, String... probes) throws IOException {
        for (String probe : probes) {
            pod.await("passes its " + probe, () -> passes(pod, probe));
        }
    }

    private boolean passes(Container pod, String probe) {
        JsonElement request = at(container, probe + ".httpGet");
        String endpoint = pod.endpoint(containerPort(string(request, "port")));
        try {
            return ServerHttp.send(endpoint, "GET", string(request, "path"), "").statusCode() == 200;
        } catch (UncheckedIOException _) {
            return false; // not listening yet
        }
    }

    /** Builds a pod from the template, as the StatefulSet controller and the kubelet do. */
    private Container.Spec pod(int ordinal) {
        String name = string(statefulSet, "metadata.name") + "-" + ordinal;
        Map<String, String> fields = Map.of("metadata.name", name, "metadata.namespace", NAMESPACE);
        Map<String, String> environment = new HashMap<>();
        for (JsonObject variable : objects(container, "env")) {
            String value = variable.has("value")
                    ? expand(string(variable, "value"), environment)
                    : requireNonNull(fields.get(string(variable, "valueFrom.fieldRef.fieldPath")));
            environment.put(string(variable, "name"), value);
        }
        String claim = string(objects(statefulSet, "spec.volumeClaimTemplates").getFirst(), "metadata.name");
        return new Container.Spec(
                String.join(".", name, string(statefulSet, "spec.serviceName"), NAMESPACE, "svc"),
                strings(at(container, "command")).stream()
                        .map(argument -> expand(argument, environment))
                        .toList(),
                environment,
                string(named(objects(container, "volumeMounts"), claim), "mountPath"));
    }

    private static String expand(String text, Map<String, String> environment) {
        return VARIABLE.matcher(text)
                .replaceAll(reference -> requireNonNull(environment.get(reference.group(1)), reference.group()));
    }

    private int containerPort(String name) {
        return at(named(objects(container, "ports"), name), "containerPort").getAsInt();
    }

    private JsonObject resource(String kind, String name) {
        return resources.stream()
                .filter(resource -> string(resource, "kind").equals(kind)
                        && string(resource, "metadata.name").equals(name))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no " + kind + " named " + name));
    }

    private static JsonObject named(List<JsonObject> entries, String name) {
        return entries.stream()
                .filter(entry -> string(entry, "name").equals(name))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no " + name + " in " + entries));
    }
}
