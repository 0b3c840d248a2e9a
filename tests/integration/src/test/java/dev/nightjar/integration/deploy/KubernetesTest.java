/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.integration.support.driver.Helm;
import dev.nightjar.integration.support.driver.S3Server;
import dev.nightjar.integration.support.driver.ToolCache;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the Helm chart and the plain manifest in the cluster of {@code KUBECONFIG}, which must have the image.
 * One node is enough. The tests claim fourteen volumes in all, and use the cluster only through its API server.
 */
@Tag("containers")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
class KubernetesTest {
    private static final String MEMBERS = "--selector=app.kubernetes.io/name=nightjar";
    private static final String VOTERS = MEMBERS + ",app.kubernetes.io/component=voter";
    private static final String PLAINTEXT = "ETCDCTL_ENDPOINTS=nightjar:2379";
    private static final String TLS = "ETCDCTL_ENDPOINTS=https://nightjar:2379 ETCDCTL_CACERT=/tls/ca.crt"
            + " ETCDCTL_CERT=/tls/tls.crt ETCDCTL_KEY=/tls/tls.key";

    private final Namespace namespace = new Namespace();

    @RegisterExtension
    final AfterEachCallback cleanUp = context -> {
        try (namespace) {
            context.getExecutionException().ifPresent(e -> e.addSuppressed(new AssertionError(namespace.describe())));
        }
    };

    @Test
    void no_acknowledged_write_is_lost_in_the_life_of_a_release() throws Exception {
        startS3();
        createClientSecret();
        String values = "auth.rbac.create=true,auth.client.existingSecret=client-tls,networkPolicy.enabled=true,"
                + "readReplicas.replicaCount=1,readReplicas.persistence.enabled=false,"
                + "backup.url=s3://backups/test?endpoint=http://s3:9000,backup.existingSecret=s3,backup.interval=1s";
        namespace.startPod(
                "anonymous",
                "until %s etcdctl get key 2>>/tmp/errors; do sleep 1; done; touch /tmp/served; sleep inf"
                        .formatted(TLS));
        install(values);
        namespace.awaitRollout("nightjar-replica", 1);
        String secrets = generatedSecrets();
        String password = namespace.exec("nightjar-0", "cat /etc/nightjar/auth/password");
        Workload workload = new Workload(namespace, "workload", TLS + " ETCDCTL_USER=root:" + password);
        check(workload, 3);
        namespace.helm("test", "--logs");

        upgradeAndScale(workload);

        List<String> before = voters(workload);
        namespace.delete("pvc/data-nightjar-0", "pod/nightjar-0");
        check(workload, 3);
        assertThat(voters(workload))
                .filteredOn(voter -> !before.contains(voter))
                .singleElement()
                .asString()
                .contains(" nightjar-0,");

        namespace.delete("pods", MEMBERS);
        check(workload, 3);

        namespace.helm("uninstall", "--cascade=foreground", "--wait");
        install(values);
        check(workload, 3);
        assertThat(generatedSecrets()).isEqualTo(secrets);

        loseAllVolumes(workload);
        assertThat(namespace.exec("anonymous", "test ! -e /tmp/served && cat /tmp/errors"))
                .contains("user name is empty");

        upgrade("readReplicas.replicaCount=0");
        assertThat(workload.etcdctl("member list")).hasLineCount(3);
    }

    private void upgradeAndScale(Workload workload) {
        List<String> voters = voters(workload);
        List<String> oldContainers = containers();
        upgrade("autoCompactionRetention=2h");
        check(workload, 3);
        List<String> containers = containers();
        assertThat(containers).doesNotContainAnyElementsOf(oldContainers);

        upgrade("replicaCount=5");
        check(workload, 5);
        upgrade("replicaCount=3");
        check(workload, 3);
        upgrade("replicaCount=5"); // on the volumes of the removed members
        check(workload, 5);
        namespace.helm("rollback");
        check(workload, 3);
        assertThat(containers()).as("scaling restarts no member").isEqualTo(containers);
        assertThat(voters(workload)).isEqualTo(voters);
    }

    private void loseAllVolumes(Workload workload) {
        namespace.awaitRollout("nightjar-replica", 1);
        List<String> backedUp = workload.awaitProgress();
        String last = backedUp.getLast();
        namespace.await("nightjar-0", """
            curl -s nightjar-{0,1,2}.nightjar-headless:2381/metrics |
              awk '$1 == "nightjar_backup_revision" && $2 >= %s' | grep .
            """.formatted(last.substring(last.indexOf('@') + 1)));

        // Without S3, the members cannot upload their last changes as they stop.
        namespace.exec("s3", "kill -STOP $(cat /tmp/pid)");
        var _ = workload.awaitProgress();
        namespace.kubectl("delete", "pvc", VOTERS, "--wait=false");
        namespace.delete("pods", VOTERS, "--grace-period=1");
        namespace.exec("s3", "kill -KILL $(cat /tmp/pid)");
        String waiting = namespace.await(
                "nightjar-replica-0",
                "curl -s nightjar-0.nightjar-headless:2381/readyz | grep 'the read replica at .* has revision'");
        assertThat(waiting).contains("--backup-restore-history=");
        namespace.delete("pod/nightjar-replica-0");

        namespace.awaitRollout("nightjar", 3);
        workload.checkRestored(backedUp);
        workload.etcdctl("member list | grep ', nightjar-replica-0,'");
        namespace.awaitRollout("nightjar-replica", 1);
        namespace.helm("test", "--logs");
    }

    /** Without persistence, deleting a pod loses its volume. */
    @Test
    void release_recovers_from_a_lost_quorum_and_shrinks_while_it_gains_credentials() throws Exception {
        createClientSecret();
        install("persistence.enabled=false");
        Workload workload = new Workload(namespace, "before", PLAINTEXT);
        check(workload, 3);
        List<String> acknowledged = workload.awaitProgress();

        assertThatThrownBy(() -> upgrade("fullnameOverride=other"))
                .hasMessageContaining("would start an empty cluster");

        // The survivor is the leader, because a follower may lack the last writes.
        namespace.await(
                "nightjar-1",
                "etcdctl --endpoints=nightjar-{0,1,2}.nightjar-headless:2379 move-leader "
                        + memberId(workload, "nightjar-1"));
        namespace.delete("pods", "nightjar-0", "nightjar-2", "--grace-period=1");
        assertThatThrownBy(() -> upgrade("replicaCount=1")).hasMessageContaining("Cannot remove the surplus members");
        upgrade("replicaCount=3,networkPolicy.enabled=true");
        assertThat(namespace.kubectl("get", "statefulset/nightjar")).contains("0/3");

        namespace.kubectl("annotate", "--overwrite", "pod/nightjar-1", "force-new-cluster=true");
        namespace.exec("nightjar-1", "kill 1");
        namespace.awaitReady("nightjar-1");
        workload.checkRestored(acknowledged);
        namespace.delete("pod/before");
        workload = new Workload(namespace, "workload", PLAINTEXT);
        check(workload, 3);
        List<String> recovered = voters(workload);
        namespace.exec("nightjar-1", "kill 1"); // with the annotation, which has been used
        namespace.await("nightjar-0", "! curl -sf nightjar-1.nightjar-headless:2381/readyz");
        check(workload, 3);
        assertThat(voters(workload)).isEqualTo(recovered);

        upgrade("replicaCount=1");
        check(workload, 1);
        upgrade("replicaCount=4");
        check(workload, 4);
        String written = workload.awaitProgress().getLast();
        namespace.delete("pod/workload");

        upgrade("replicaCount=3,auth.rbac.rootPassword=first,"
                + "auth.client.existingSecret=client-tls,auth.client.enableAuthentication=true");
        namespace.awaitRollout("nightjar", 3);
        namespace.startPod("admin", "sleep inf");
        namespace.await(
                "admin", "echo second | " + TLS + " etcdctl --user=root:first user passwd root --interactive=false");
        upgrade("auth.rbac.rootPassword=second");
        namespace.helm("test", "--logs");
        upgrade("auth.rbac.rootPassword=third,auth.rbac.resetRootPassword=true");
        namespace.awaitRollout("nightjar", 3);
        assertThat(namespace.exec(
                        "admin", TLS + " etcdctl --user=root:third get " + written.substring(0, written.indexOf('='))))
                .isNotEmpty();
    }

    @Test
    void removal_lasts_through_restarts_and_upgrades_until_the_release_grows_again() {
        // The IDs are those that OpenShift would assign.
        install("persistence.enabled=false,readReplicas.replicaCount=1,podSecurityContext.runAsUser=1000680000,"
                + "podSecurityContext.runAsGroup=0,podSecurityContext.fsGroup=1000680000");
        Workload workload = new Workload(namespace, "workload", PLAINTEXT);
        check(workload, 3);
        namespace.awaitRollout("nightjar-replica", 1);

        for (String pod : List.of("nightjar-2", "nightjar-1")) {
            // The removal of the leader can succeed although the call fails.
            String id = memberId(workload, pod);
            namespace.await(
                    "nightjar-0",
                    "etcdctl member remove %s; list=$(etcdctl member list) && [[ $list != *%s* ]]".formatted(id, id));
            awaitRemoved(pod); // its container has restarted, with its data
        }
        namespace.delete("pod/nightjar-2");
        upgrade("networkPolicy.enabled=true");
        awaitRemoved("nightjar-2");
        assertThat(voters(workload)).hasSize(1);

        upgrade("replicaCount=1,readReplicas.replicaCount=0");
        check(workload, 1);

        upgrade("replicaCount=3,readReplicas.replicaCount=1");
        check(workload, 3);
        namespace.awaitRollout("nightjar-replica", 1);
    }

    private void awaitRemoved(String pod) {
        namespace.await("nightjar-0", "curl -s %s.nightjar-headless:2381/readyz | grep 'member add'".formatted(pod));
    }

    @Test
    void rolling_restart_stops_no_voter_that_the_quorum_needs() {
        install("persistence.enabled=false,initContainers[0].name=gate,"
                + "initContainers[0].image=" + namespace.image() + ",initContainers[0].command={sh,-c,"
                + "while getent hosts hold-$HOSTNAME; do sleep 1; done},"
                + "initContainers[0].securityContext.allowPrivilegeEscalation=false,"
                + "initContainers[0].securityContext.capabilities.drop={ALL}");
        Workload workload = new Workload(namespace, "workload", PLAINTEXT);
        check(workload, 3);
        namespace.kubectl("create", "service", "clusterip", "hold-nightjar-0", "--tcp=1");
        namespace.await("nightjar-1", "getent hosts hold-nightjar-0");
        namespace.delete("pod/nightjar-0");
        List<String> healthy =
                containers().stream().filter(id -> id.contains("//")).toList();

        assertThatThrownBy(() -> upgrade("logLevel=warn")).hasMessageContaining("are not ready: nightjar-0");
        assertThat(namespace.kubectl("get", "pods")).doesNotContain("Terminating");

        String lastPodOnly = "spec: {updateStrategy: {rollingUpdate: {partition: 2}}}"; // saves time
        namespace.kubectl("patch", "statefulset/nightjar", "--patch=" + lastPodOnly);
        namespace.kubectl("rollout", "restart", "statefulset/nightjar");
        namespace.await("nightjar-1", "curl -s nightjar-2.nightjar-headless:2381/stopping | grep true");
        // Several times the delay after which the pod would stop.
        namespace.exec("nightjar-1", "while ((SECONDS < 20)); do etcdctl put probe 1 || exit 1; sleep 1; done");
        assertThat(containers()).containsAll(healthy);

        namespace.kubectl("delete", "service", "hold-nightjar-0");
        check(workload, 3);
        assertThat(containers()).doesNotContain(healthy.getLast());

        // No voter waits for the others if all are deleted.
        namespace.helm("uninstall", "--cascade=foreground", "--wait");
        namespace.kubectl("wait", "--for=delete", "pods", VOTERS, "--timeout=4m");
    }

    @Test
    void first_installation_with_a_wrong_domain_and_too_many_voters_can_be_corrected(@TempDir Path directory)
            throws IOException {
        // The third pod is never scheduled, because its claim is never bound.
        apply(directory, """
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: {name: data-nightjar-2}
            spec: {storageClassName: missing, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
            """);
        startInstallation("clusterDomain=wrong.invalid");

        for (String correction : List.of("clusterDomain=cluster.local", "replicaCount=2")) {
            awaitEmpty("nightjar-0");
            awaitEmpty("nightjar-1");
            assertThat(namespace.helm("upgrade", Helm.CHART, "--reuse-values", "--set=" + correction))
                    .contains("delete pods --selector");
            namespace.delete("pods", MEMBERS);
        }

        check(new Workload(namespace, "workload", PLAINTEXT), 2);
        assertThatThrownBy(() -> upgrade("clusterDomain=wrong.invalid")).hasMessageContaining("store their peer URLs");
    }

    private void awaitEmpty(String pod) {
        namespace.kubectl("wait", "--for=create", "pod/" + pod, "--timeout=4m");
        namespace.kubectl("wait", "--for=jsonpath={.status.phase}=Running", "pod/" + pod, "--timeout=4m");
        namespace.await(pod, "curl -s localhost:2381/readyz | grep 'this member is empty'");
    }

    @Test
    void hook_succeeds_before_the_first_installation_as_under_argo_cd(@TempDir Path directory) throws IOException {
        apply(
                directory,
                Helm.template(
                        namespace.name(),
                        image(),
                        Helm.RENDER_ONCE,
                        "--skip-tests",
                        "--show-only=templates/hooks.yaml",
                        "--set=auth.rbac.create=true,auth.client.certManager.enabled=true,serviceAccount.create=true"));

        assertThat(namespace.kubectl("wait", "--for=condition=Complete", "job/nightjar-remove-members", "--timeout=4m"))
                .contains("condition met");
    }

    @Test
    void plain_manifest_forms_a_cluster(@TempDir Path directory) throws IOException {
        apply(
                directory,
                DeployFiles.text("packaging/deploy/kubernetes/nightjar.yaml")
                        .replace("nightjar:local", namespace.image())
                        .replace("kubernetes.io/hostname", "none")); // lets the members share a node

        check(new Workload(namespace, "workload", PLAINTEXT), 3);
    }

    private void apply(Path directory, String manifest) throws IOException {
        namespace.kubectl("apply", "--filename=" + Files.writeString(directory.resolve("manifest.yaml"), manifest));
    }

    private void install(String values) {
        startInstallation(values);
        namespace.awaitRollout("nightjar", 3);
    }

    /** Installs three members that fit a small node and start quickly. */
    private void startInstallation(String values) {
        namespace.helm(
                "install",
                Helm.CHART,
                image(),
                "--set=" + values,
                "--set=resources.requests.cpu=10m,resources.requests.memory=256Mi,minReadySeconds=0",
                "--set-string=extraEnvVars[0].name=NIGHTJAR_JAVA_OPTS,extraEnvVars[0].value=-XX:TieredStopAtLevel=1",
                "--set-string=extraEnvVars[1].name=ETCD_BCRYPT_COST,extraEnvVars[1].value=4");
    }

    private String image() {
        String image = namespace.image();
        int colon = image.lastIndexOf(':');
        assertThat(colon).as("NIGHTJAR_TEST_IMAGE has a tag").isGreaterThan(image.lastIndexOf('/'));
        return "--set-string=image.repository=%s,image.tag=%s"
                .formatted(image.substring(0, colon), image.substring(colon + 1));
    }

    private void upgrade(String values) {
        namespace.helm("upgrade", Helm.CHART, "--reuse-values", "--set=" + values);
    }

    private void check(Workload workload, int voters) {
        namespace.awaitRollout("nightjar", voters);
        workload.check();
        assertThat(voters(workload)).hasSize(voters);
    }

    private static List<String> voters(Workload workload) {
        return workload.etcdctl("member list")
                .lines()
                .filter(line -> line.endsWith(", false"))
                .toList();
    }

    private static String memberId(Workload workload, String pod) {
        String member = voters(workload).stream()
                .filter(voter -> voter.contains(" " + pod + ","))
                .findFirst()
                .orElseThrow();
        return member.substring(0, member.indexOf(',')).strip();
    }

    private List<String> containers() {
        return namespace
                .kubectl(
                        "get",
                        "pods",
                        VOTERS,
                        "--no-headers",
                        "--output=custom-columns=ID:.status.containerStatuses[0].containerID")
                .lines()
                .toList();
    }

    private String generatedSecrets() {
        return namespace.kubectl(
                "get", "secrets", "nightjar", "nightjar-peer-tls", "--output=jsonpath={.items[*].data}");
    }

    private void createClientSecret() throws Exception {
        String domain = "." + namespace.name() + ".svc.cluster.local";
        X509Bundle authority = new CertificateBuilder()
                .subject("CN=clients")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        CertificateBuilder builder = new CertificateBuilder()
                .subject("O=nightjar")
                .addSanDnsName("nightjar")
                .addSanDnsName("nightjar" + domain);
        for (String pod : List.of("0", "1", "2", "replica-0")) { // the builder rejects wildcards
            builder.addSanDnsName("nightjar-" + pod + ".nightjar-headless" + domain);
        }
        X509Bundle issued = builder.buildIssuedBy(authority);
        namespace.kubectl(
                "create",
                "secret",
                "generic",
                "client-tls",
                "--from-literal=ca.crt=" + authority.getCertificatePEM(),
                "--from-literal=tls.crt=" + issued.getCertificatePEM(),
                "--from-literal=tls.key=" + issued.getPrivateKeyPEM());
    }

    /** Copies MinIO into a pod, so that the cluster needs no other image. It restarts when it is killed. */
    private void startS3() {
        namespace.startPod("s3", """
            export HOME=/tmp MINIO_ROOT_USER=%s MINIO_ROOT_PASSWORD=%s MINIO_BROWSER=off MINIO_UPDATE=off
            until [ -d /tmp/data/backups ]; do sleep 1; done
            while :; do /tmp/minio server --quiet /tmp/data & echo $! >/tmp/pid; wait; done
            """.formatted(S3Server.ACCESS_KEY_ID, S3Server.SECRET_ACCESS_KEY));
        namespace.kubectl("expose", "pod/s3", "--port=9000");
        namespace.kubectl(
                "cp",
                ToolCache.condaPrograms("minio", "--no-deps").resolve("minio").toString(),
                "s3:/tmp/minio");
        namespace.exec("s3", "mkdir -p /tmp/data/backups");
        namespace.kubectl(
                "create",
                "secret",
                "generic",
                "s3",
                "--from-literal=AWS_ACCESS_KEY_ID=" + S3Server.ACCESS_KEY_ID,
                "--from-literal=AWS_SECRET_ACCESS_KEY=" + S3Server.SECRET_ACCESS_KEY);
        namespace.await("s3", "curl --fail --silent localhost:9000/minio/health/cluster");
    }
}
