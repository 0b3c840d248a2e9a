/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.deploy.DeployFiles.at;
import static dev.nightjar.integration.deploy.DeployFiles.objects;
import static dev.nightjar.integration.deploy.DeployFiles.string;
import static dev.nightjar.integration.deploy.DeployFiles.strings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Helm;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests what the Helm chart renders. {@link KubernetesTest} runs it. */
@Tag("operations")
class ChartTest {
    private static final String MANIFEST = "packaging/deploy/kubernetes/nightjar.yaml";
    private static final String ALERTS =
            "--set=metrics.serviceMonitor.enabled=true,metrics.prometheusRule.enabled=true";
    private static final String STANDBY = "--values=" + ToolCache.clients().resolve("helm/standby.yaml");
    private static final String CERT_MANAGER =
            "--set=auth.client.certManager.enabled=true,auth.peer.certManager.enabled=true";

    @Test
    void passes_lint_and_has_the_version_of_the_project() {
        var _ = Helm.run(List.of("lint", "--strict", Helm.CHART));
        var _ = Helm.run(List.of("lint", "--strict", Helm.CHART, Helm.ALL_FEATURES, ALERTS));

        JsonObject chart = DeployFiles.yaml(Helm.CHART + "/Chart.yaml").getFirst();
        assertThat(string(chart, "appVersion")).isEqualTo(string(chart, "version"));
        assertThat(DeployFiles.text("pom.xml")).contains("\n  <version>" + string(chart, "version") + "</version>");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        replicas=5                                                  | 'replicas'
        replicaCount=0                                              | minimum
        readReplicas.replicaCount=33                                | maximum
        auth.rbac.rootPasword=x                                     | rootPasword
        auth.peer.useAutoTLS=true                                   | useAutoTLS
        persistence.storageclass=fast                               | 'persistence.storageclass'
        service.port=2379                                           | 'service.port'
        setAside=yes-please                                         | does not match pattern
        backup.restore=sometimes                                    | if-exists
        backup.restore=always                                       | need backup.url
        backup.history=a/b/1                                        | apply only to a restore
        auth.rbac.resetRootPassword=true                            | needs the new password
        autoCompactionMode=revision                                 | number of revisions
        auth.client.secureTransport=true                            | client TLS needs
        auth.client.enableAuthentication=true                       | client TLS needs
        auth.client.existingSecret=a,auth.peer.existingSecret=a     | different Secrets
        auth.peer.certFilename=cert.pem                             | need auth.peer.existingSecret
        auth.rbac.rootPassword=x,auth.peer.secureTransport=false    | need auth.peer.secureTransport
        metrics.prometheusRule.enabled=true                         | needs metrics.serviceMonitor
        extraEnvVars[0].name=ETCD_DATA_DIR                          | the chart sets --data-dir
        extraEnvVars[0].name=NIGHTJAR_FORCE_NEW_CLUSTER             | the chart sets --force-new-cluster
        """)
    void rejects_values_that_would_not_work(String values, String message) {
        // The first line has the command, which repeats the values.
        assertThatThrownBy(() -> render("--set=" + values)).hasMessageFindingMatch("(?s)\\nError: .*" + message);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        standby.endpoints={etcd:2379}    | does not match pattern
        standby.endpoints=null           | need standby.endpoints
        auth.rbac.create=true            | gets its users from the source
        backup.restore=always            | cannot be always
        standby.passwordSecret=          | must be set together
        standby.certKeyFilename=         | a client certificate for the source needs
        auth.peer.secureTransport=false  | needs auth.peer.secureTransport
        """)
    void rejects_values_that_would_not_work_on_a_standby(String value, String message) {
        assertThatThrownBy(() -> render(STANDBY, "--set=" + value))
                .hasMessageFindingMatch("(?s)\\nError: .*" + message);
    }

    @Test
    void standby_has_the_credentials_for_its_source_and_restores_no_backup() {
        List<JsonObject> objects = render(STANDBY);
        String password = "\"items\":[{\"key\":\"password\",\"path\":\"password\"}]";

        assertThat(ofKind(objects, "StatefulSet")).hasSize(2).allSatisfy(members -> {
            assertThat(command(members))
                    .contains(
                            "--standby-of=https://etcd-0:2379,https://etcd-1:2379",
                            "--standby-cacert=/etc/nightjar/source/ca.crt",
                            "--standby-cert=/etc/nightjar/source/tls.crt",
                            "--standby-key=/etc/nightjar/source/tls.key",
                            "--standby-user=standby",
                            "--standby-password-file=/etc/nightjar/auth/password")
                    .noneMatch(flag -> flag.startsWith("--root-password-file"));
            assertThat(members.toString()).contains("\"etcd-tls\"", "\"etcd-password\"," + password);
        });
        assertThat(command(ofKind(objects, "StatefulSet").getFirst())).contains("--backup-restore=never");
        assertThat(only(objects, "Job").toString())
                .contains("{\"name\":\"ROOT_USER\",\"value\":\"standby\"}", "\"etcd-password\"", password);
    }

    @ParameterizedTest
    @ValueSource(strings = {"create=true", "rootPassword=secret", "existingSecret=root"})
    void every_member_gets_the_root_password(String value) {
        List<JsonObject> objects = render("--set=readReplicas.replicaCount=32,auth.rbac." + value);

        assertThat(ofKind(objects, "StatefulSet"))
                .hasSize(2)
                .allSatisfy(members ->
                        assertThat(command(members)).contains("--root-password-file=/etc/nightjar/auth/password"));
    }

    @Test
    void decisions_of_a_recovery_become_flags() {
        List<JsonObject> objects = render("--set=auth.rbac.create=true,auth.rbac.resetRootPassword=true,"
                + "backup.url=s3://bucket/prefix,backup.history=a/b/1,backup.bumpRevision=1000000000");

        assertThat(command(only(objects, "StatefulSet")))
                .contains(
                        "--reset-root-password",
                        "--backup-restore-history=a/b/1",
                        "--backup-restore-bump-revision=1000000000");
    }

    @Test
    void setting_data_aside_restarts_no_member() {
        List<JsonObject> objects = render("--set=setAside=000000000000000c-00000000000000ab-7");

        assertThat(string(only(objects, "ConfigMap"), "data.SET_ASIDE"))
                .isEqualTo("000000000000000c-00000000000000ab-7");
        assertThat(only(objects, "StatefulSet")).isEqualTo(only(render(), "StatefulSet"));
        assertThat(only(objects, "StatefulSet").toString()).contains("ETCD_SET_ASIDE", "\"key\":\"SET_ASIDE\"");
    }

    @Test
    void output_is_stable_with_existing_secrets_or_cert_manager() {
        for (String option : List.of(Helm.ALL_FEATURES, CERT_MANAGER)) {
            assertThat(Helm.template("storage", option, ALERTS))
                    .isEqualTo(Helm.template("storage", option, ALERTS, "--is-upgrade"))
                    .doesNotContain("kind: Secret");
        }
    }

    @Test
    void secrets_are_not_generated_without_access_to_the_cluster() {
        assertThatThrownBy(() -> Helm.template("storage"))
                .hasMessageContaining("generated peer certificate: set auth.peer.existingSecret");
        assertThatThrownBy(() -> Helm.template("storage", CERT_MANAGER, "--set=auth.rbac.create=true"))
                .hasMessageContaining("generated root password: set auth.rbac.existingSecret");

        String password = "--set=auth.rbac.create=true,auth.rbac.rootPassword=given";
        assertThat(Helm.template("storage", CERT_MANAGER, password))
                .isEqualTo(Helm.template("storage", CERT_MANAGER, password));
    }

    @Test
    void openshift_assigns_the_ids_that_the_user_has_not_chosen() {
        String openShift = "--api-versions=security.openshift.io/v1";
        String adapt = "--set=global.compatibility.openshift.adaptSecurityContext=";

        assertThat(render(openShift).toString())
                .contains("runAsNonRoot")
                .doesNotContain("runAsUser", "runAsGroup", "\"fsGroup\"");
        assertThat(render(adapt + "force").toString()).doesNotContain("runAsUser");
        assertThat(render(openShift, adapt + "disabled").toString()).contains("\"runAsUser\":2379");
        assertThat(render(openShift, "--set=podSecurityContext.runAsUser=1000680000")
                        .toString())
                .contains("\"runAsUser\":1000680000");
    }

    @Test
    void hook_can_tell_a_restart_from_scaling() {
        String installed = string(only(render(), "ConfigMap"), "data.POD_CHECKSUM");

        assertThat(only(render("--set=replicaCount=5,readReplicas.replicaCount=1"), "Job")
                        .toString())
                .contains(installed);
        assertThat(only(render("--set=image.tag=other"), "Job").toString()).doesNotContain(installed);
    }

    @Test
    void only_a_deleted_voter_gets_time_to_wait_for_the_others() {
        List<JsonObject> sets = ofKind(render("--set=readReplicas.replicaCount=1"), "StatefulSet");
        String grace = "spec.template.spec.terminationGracePeriodSeconds";
        JsonObject voter =
                objects(sets.getFirst(), "spec.template.spec.containers").getFirst();

        assertThat(strings(at(voter, "lifecycle.preStop.exec.command"))).endsWith("nightjar", "10", "3600");
        assertThat(sets).extracting(set -> at(set, grace).getAsInt()).containsExactly(3650, 40);
        assertThat(at(voter, "livenessProbe.terminationGracePeriodSeconds").getAsInt())
                .isEqualTo(40);
        assertThat(render("--set=quorumWaitSeconds=0").toString()).doesNotContain("preStop");
    }

    @Test
    void cert_manager_issues_client_and_peer_certificates_from_different_authorities() {
        List<JsonObject> objects = render(CERT_MANAGER, "--set=auth.client.certManager.issuerRef.name=company");

        assertThat(ofKind(objects, "Certificate"))
                .extracting(
                        issued -> string(issued, "spec.secretName") + " from " + string(issued, "spec.issuerRef.name"))
                .containsExactlyInAnyOrder(
                        "nightjar-client-tls from company",
                        "nightjar-peer-tls from nightjar-peer-ca",
                        "nightjar-peer-ca from nightjar-peer-self-signed");
        assertThat(only(objects, "StatefulSet").toString()).contains("nightjar-client-tls", "nightjar-peer-tls");
    }

    @Test
    void disruption_budget_and_policy_select_the_right_pods() {
        List<JsonObject> objects = render(Helm.ALL_FEATURES);
        JsonObject policy = only(objects, "NetworkPolicy");
        JsonObject clients =
                objects(objects(policy, "spec.ingress").get(1), "from").getFirst();

        assertThat(selected(objects, at(only(objects, "PodDisruptionBudget"), "spec.selector")))
                .containsExactly("nightjar");
        assertThat(selected(objects, at(policy, "spec.podSelector"))).containsExactly("nightjar", "nightjar-replica");
        assertThat(selected(objects, at(clients, "podSelector"))).containsExactly("nightjar-remove-members");
    }

    @Test
    void packaged_chart_works_under_an_alias_and_has_the_alerts_and_the_dashboard(@TempDir Path parent)
            throws IOException {
        var _ = Helm.run(
                List.of("package", Helm.CHART, "--version=1.0.0", "--destination=" + parent.resolve("charts")));
        Files.writeString(parent.resolve("Chart.yaml"), """
            apiVersion: v2
            name: shop
            version: 1.0.0
            dependencies: [{name: nightjar, version: 1.0.0, alias: etcd, condition: etcd.enabled}]
            """);
        Files.writeString(parent.resolve("values.yaml"), """
            global: {imageRegistry: registry.example, unrelated: true}
            etcd:
              enabled: true
              auth: {rbac: {create: false}, peer: {existingSecret: peers}}
              autoCompactionMode: revision
              autoCompactionRetention: 1000000
              metrics: {serviceMonitor: {enabled: true}, prometheusRule: {enabled: true}, dashboard: {enabled: true}}
            """);

        List<JsonObject> objects =
                DeployFiles.parse(Helm.run(List.of("template", "shop", parent.toString(), "--namespace=web")));

        JsonObject members = only(objects, "StatefulSet");
        assertThat(string(members, "spec.serviceName")).isEqualTo("shop-etcd-headless");
        assertThat(members.toString()).contains("registry.example/nightjar:", "--auto-compaction-retention=1000000");
        assertThat(only(objects, "ServiceMonitor").toString()).contains("\"nightjar/web/shop-etcd\"");
        assertThat(objects(
                        objects(only(objects, "PrometheusRule"), "spec.groups").getFirst(), "rules"))
                .hasSameSizeAs(Query.alertRules())
                .allSatisfy(rule -> assertThat(string(rule, "expr"))
                        .contains("job=\"nightjar/web/shop-etcd\"")
                        .doesNotContain("job=~"));
        assertThat(ofKind(objects, "ConfigMap"))
                .extracting(map -> map.getAsJsonObject("data").get("nightjar.json"))
                .contains(new JsonPrimitive(DeployFiles.text(Helm.CHART + "/monitoring/dashboard.json")));
    }

    @Test
    void plain_manifest_is_current_and_has_no_secret() {
        String generated = Commands.run(
                DeployFiles.ROOT,
                Duration.ofMinutes(1),
                List.of("env", "HELM=" + Helm.program(), "packaging/deploy/kubernetes/generate"));

        assertThat(DeployFiles.text(MANIFEST))
                .as("run packaging/deploy/kubernetes/generate >" + MANIFEST)
                .isEqualTo(generated)
                .doesNotContain("kind: Secret");
    }

    @Test
    void plain_manifest_keeps_the_volumes_and_addresses_of_earlier_releases() {
        JsonObject members = only(DeployFiles.yaml(MANIFEST), "StatefulSet");

        assertThat(string(members, "metadata.name")).isEqualTo("nightjar");
        assertThat(string(members, "spec.serviceName")).isEqualTo("nightjar-members");
        assertThat(at(members, "spec.selector.matchLabels")).hasToString("{\"app.kubernetes.io/name\":\"nightjar\"}");
        assertThat(members.toString()).contains("{\"name\":\"data\",\"mountPath\":\"/var/lib/nightjar\"}");
        assertThat(command(members))
                .contains(
                        "--data-dir=/var/lib/nightjar/data",
                        "--initial-advertise-peer-urls=http://$(POD_NAME).nightjar-members.$(POD_NAMESPACE).svc:2380");
    }

    private static List<JsonObject> render(String... options) {
        List<String> command = List.of("template", "nightjar", Helm.CHART, "--namespace=storage", Helm.RENDER_ONCE);
        return DeployFiles.parse(Helm.run(command, options));
    }

    private static List<JsonObject> ofKind(List<JsonObject> objects, String... kinds) {
        return objects.stream()
                .filter(object -> List.of(kinds).contains(string(object, "kind")))
                .toList();
    }

    private static JsonObject only(List<JsonObject> objects, String kind) {
        return assertThat(ofKind(objects, kind)).as(kind).singleElement().actual();
    }

    private static List<String> command(JsonObject statefulSet) {
        return strings(
                objects(statefulSet, "spec.template.spec.containers").getFirst().get("command"));
    }

    /** Returns the names of the workloads whose pods match a selector. */
    private static List<String> selected(List<JsonObject> objects, JsonElement selector) {
        var labels = at(selector, "matchLabels").getAsJsonObject().entrySet();
        return ofKind(objects, "StatefulSet", "Job").stream()
                .filter(workload -> at(workload, "spec.template.metadata.labels")
                        .getAsJsonObject()
                        .entrySet()
                        .containsAll(labels))
                .map(workload -> string(workload, "metadata.name"))
                .toList();
    }
}
