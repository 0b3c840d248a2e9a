/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.deploy.DeployFiles.objects;
import static dev.nightjar.integration.deploy.DeployFiles.string;
import static dev.nightjar.integration.deploy.DeployFiles.strings;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.CertificateFiles;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.EtcdBinaries;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the image in place of others. To need no registry, those are represented by a real etcd that is mounted into this
 * image, with their working directory or environment.
 */
@Tag("containers")
class ImageTest {
    private final String image = ContainerEngine.image();

    /** The name of the container and of its volume. */
    private final String name = "nightjar-test-" + UUID.randomUUID();

    @AfterEach
    void remove() {
        var _ = ContainerEngine.tryRun("rm", "--force", name);
        var _ = ContainerEngine.tryRun("volume", "rm", name);
    }

    @Test
    void configuration_is_that_of_etcds_image() {
        JsonObject config = JsonParser.parseString(
                        ContainerEngine.run("image", "inspect", "--format={{json .Config}}", image))
                .getAsJsonObject();

        assertThat(string(config, "WorkingDir")).isEqualTo("/var/lib/etcd");
        assertThat(strings(config.get("Cmd"))).containsExactly("/usr/local/bin/etcd");
        assertThat(config.getAsJsonObject("ExposedPorts").keySet()).containsOnly("2379/tcp", "2380/tcp");
        assertThat(strings(config.get("Env"))).noneMatch(variable -> variable.startsWith("ETCD"));
        assertThat(engine("image inspect " + image))
                .doesNotContainPattern("\"(Entrypoint|Volumes|Healthcheck|User|StopSignal)\": (?!null|\"\")");
        assertThat(run("", "ls /var/etcd /etc/ssl/certs"))
                .isEqualToIgnoringWhitespace("/etc/ssl/certs: ca-certificates.crt /var/etcd:");
        assertThat(run("--user=nonroot", "id -u")).isEqualTo("65532");
    }

    @Test
    void tools_have_their_version_licence_and_sbom_entry(@TempDir Path directory) throws IOException {
        String version = Commands.run(
                        directory,
                        ContainerEngine.TIMEOUT,
                        List.of(EtcdBinaries.etcd().toString(), "--version"))
                .split("\\s", -1)[2];
        Path archive = Files.writeString(directory.resolve("archive.json"), """
                {"metadata": {"component": {"bom-ref": "nightjar"}}, "components": [{"name": "openjdk", "bom-ref": "jdk"}]}""");
        String sbom = Commands.run(
                directory,
                ContainerEngine.TIMEOUT,
                List.of(DeployFiles.ROOT.resolve("packaging/image-sbom").toString(), image, archive.toString()));

        assertThat(objects(JsonParser.parseString(sbom), "components"))
                .extracting(component -> string(component, "name"))
                .contains("openjdk", "stdlib", "go.etcd.io/bbolt", "curl")
                .doesNotHaveDuplicates();
        for (String tool : List.of("etcdctl", "etcdutl")) {
            String module = "go.etcd.io/etcd/" + tool + "/v3";
            assertThat(run("", "/usr/local/bin/" + tool + " version")).startsWith(tool + " version: " + version);
            assertThat(run("", "cat /usr/share/doc/etcd/" + module + "/LICENSE"))
                    .contains("Apache License");
            assertThat(sbom).contains("pkg:golang/" + module + "@v" + version);
        }
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            # working directory, volume,            flags
            /var/lib/etcd,       /var/lib/etcd,     ''
            /var/lib/etcd,       /var/lib,          --name=one
            /var/lib/etcd,       /etcd,             --data-dir /etcd
            /,                   /default.etcd,     ''
            /,                   /data,             --data-dir=data/one --wal-dir=data/wal
            /var/lib/nightjar,   /var/lib/nightjar, ''
            """)
    void swap_keeps_the_data(String workingDirectory, String mountPoint, String flags) {
        writeWithEtcd(volume(mountPoint) + " --workdir=" + workingDirectory, flags);

        start(volume(mountPoint), flags.isEmpty() ? "" : "etcd " + flags);

        assertThat(exec("etcdctl get key --print-value-only")).isEqualTo("value");
    }

    @ParameterizedTest
    @CsvSource({"/bitnami/etcd, /bitnami/etcd/data", "/var/lib/etcd, /var/lib/etcd"})
    void swap_that_would_start_empty_is_refused_until_the_directory_is_set(String mountPoint, String dataDir) {
        String configured = volume(mountPoint) + " --env=ETCD_DATA_DIR=" + dataDir;
        writeWithEtcd(configured, "");

        assertThat(refusal(volume(mountPoint))).contains("ETCD_DATA_DIR", dataDir);

        start(configured, "");
        assertThat(exec("etcdctl get key --print-value-only")).isEqualTo("value");
    }

    @Test
    void swap_is_refused_if_its_user_cannot_look_for_the_data() {
        writeWithEtcd(volume("/etcd"), "--data-dir=/etcd/data");

        assertThat(refusal(volume("/etcd") + " --user=2379")).contains("may not read [/etcd/data]");
    }

    @Test
    void root_password_of_bitnami_gives_no_open_server() {
        assertThat(refusal("--env=ETCD_ROOT_PASSWORD=hunter2"))
                .contains("--root-password-file")
                .doesNotContain("hunter2");
    }

    @ParameterizedTest
    @ValueSource(strings = {"TERM", "INT"})
    void runs_as_any_user_with_only_its_volume_writable_and_exits_as_etcd_does(String signal) {
        var _ = run(volume("/data"), "install --directory --owner=54321 /data/etcd");
        String options =
                volume("/data") + " --user=54321:54321 --read-only --tmpfs=/tmp:ro --cap-drop=ALL --memory=256m";
        writeWithEtcd(options, "--data-dir=/data/etcd");

        start(options, "etcd --data-dir=/data/etcd");

        assertThat(exec("etcdctl get key --print-value-only")).isEqualTo("value");
        assertThat(exec("cat /proc/1/comm")).isEqualTo("etcd");
        stop(signal);
    }

    @Test
    void snapshot_is_saved_and_restored_with_etcds_tools() {
        start(volume("/data"), "");
        var _ = exec("etcdctl put key value");
        var _ = exec("etcdctl snapshot save /data/snapshot.db");
        var _ = exec("etcdutl snapshot restore /data/snapshot.db --data-dir=/data/restored");
        stop("TERM");

        start(volume("/data"), "etcd --data-dir=/data/restored");

        assertThat(exec("etcdctl get key --print-value-only")).isEqualTo("value");
    }

    @ParameterizedTest
    @ValueSource(strings = {"ca-certificates.crt", "private.pem"})
    void mounted_ca_is_trusted_by_etcdctl_and_by_a_server_that_names_it(String file, @TempDir Path directory) {
        CertificateFiles files = new CertificateFiles(directory);
        var _ = files.certificate("one");
        String options = "--volume=" + directory + ":/tls:z --volume=" + files.authority() + ":/etc/ssl/certs/" + file
                + " --env=ETCDCTL_ENDPOINTS=https://127.0.0.1:4001 --env=ETCDCTL_CERT=/tls/one.crt --env=ETCDCTL_KEY=/tls/one.key";
        String flags = "--listen-client-urls=https://127.0.0.1:4001 --advertise-client-urls=https://127.0.0.1:4001"
                + " --cert-file=/tls/one.crt --key-file=/tls/one.key --client-cert-auth";
        writeWithEtcd(options, flags);

        // Unlike etcd, the server does not admit clients by the system's CAs.
        start(options, "etcd " + flags + " --trusted-ca-file=/etc/ssl/certs/" + file);

        assertThat(exec("etcdctl put key value")).isEqualTo("OK");
    }

    private String volume(String mountPoint) {
        return "--volume=" + name + ":" + mountPoint;
    }

    private void writeWithEtcd(String options, String flags) {
        start(options + " --volume=" + EtcdBinaries.etcd() + ":/opt/etcd:ro,z", "/opt/etcd " + flags);
        assertThat(exec("etcdctl put key value")).isEqualTo("OK");
        stop("TERM");
    }

    private void start(String options, String command) {
        var _ = run("--detach --rm=false --name=" + name + " " + options, command);
        Await.until("etcdctl endpoint health succeeds", ContainerEngine.TIMEOUT, () -> {
            assertThat(engine("container inspect --format={{.State.Running}} " + name))
                    .as(() -> ContainerEngine.tryRun("logs", name).errors())
                    .isEqualTo("true");
            return ContainerEngine.tryRun("exec", name, "etcdctl", "endpoint", "health")
                            .exitCode()
                    == 0;
        });
    }

    private void stop(String signal) {
        var _ = engine("kill --signal=" + signal + " " + name);
        assertThat(engine("wait " + name)).as("the exit code").isEqualTo("0");
        var _ = engine("rm " + name);
    }

    /** Returns the log of a server that must fail to start. */
    private String refusal(String options) {
        Commands.Result result = ContainerEngine.tryRun("run --rm --network=none --name=%s %s %s"
                .formatted(name, options, image)
                .split(" +", -1));
        assertThat(result.exitCode()).as(result.errors()).isEqualTo(1);
        return result.errors();
    }

    private String run(String options, String command) {
        return engine("run --rm --network=none " + options + " " + image + " " + command);
    }

    private String exec(String command) {
        return engine("exec " + name + " " + command);
    }

    private static String engine(String commandLine) {
        return ContainerEngine.run(commandLine.strip().split(" +", -1));
    }
}
