/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static dev.nightjar.integration.deploy.DeployFiles.at;
import static dev.nightjar.integration.deploy.DeployFiles.objects;
import static dev.nightjar.integration.deploy.DeployFiles.string;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import dev.nightjar.integration.support.driver.Helm;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Renders the Helm chart in place of Bitnami's etcd chart, with the default values of charts that depend on it. */
@Tag("operations")
class ChartDependencyTest {
    private static final String IMAGE = "--set=etcd.image.registry=,etcd.image.repository=nightjar,etcd.image.tag=mine";

    @TempDir
    Path parent;

    @ParameterizedTest
    @ValueSource(strings = {"apisix", "milvus", "mayastor"})
    void has_the_addresses_that_the_parent_connects_to(String defaults) throws IOException {
        createParent(defaults);

        List<JsonObject> objects = render(IMAGE);

        for (String service : List.of("shop-etcd", "shop-etcd-headless")) {
            JsonObject port =
                    objects(find(objects, "Service", service), "spec.ports").getFirst();
            assertThat(at(port, "port").getAsInt()).isEqualTo(2379);
        }
        JsonObject members = find(objects, "StatefulSet", "shop-etcd");
        assertThat(string(members, "spec.serviceName")).isEqualTo("shop-etcd-headless");
        assertThat(members.toString()).contains("nightjar:mine", "--listen-client-urls=http:");
    }

    @Test
    void has_the_password_and_the_tls_that_the_parent_expects() throws IOException {
        createParent("apisix");

        List<JsonObject> objects = render(
                IMAGE,
                "--set=etcd.auth.rbac.create=true,etcd.auth.rbac.enabled=true",
                "--set=etcd.auth.tls.enabled=true,etcd.auth.client.existingSecret=tls");

        assertThat(string(find(objects, "Secret", "shop-etcd"), "data.etcd-root-password"))
                .isNotEmpty();
        assertThat(find(objects, "StatefulSet", "shop-etcd").toString())
                .contains("--root-password-file=", "--listen-client-urls=https:");
    }

    @Test
    void parent_that_relies_on_the_default_password_must_choose() throws IOException {
        createParent("apisix");
        Files.writeString(parent.resolve("values.yaml"), "");

        assertThatThrownBy(() -> render(IMAGE)).hasMessageContaining("set etcd.auth.rbac.create to true or false");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        image.repository=bitnami/etcd                | in etcd.image to Nightjar
        image.tag=3.5.25-r1                          | in etcd.image to Nightjar
        auth.rbac.enabled=true                       | set etcd.auth.rbac.create=true
        auth.rbac.allowNoneAuthentication=false      | set etcd.auth.rbac.create=true
        auth.rbac.rootPasword=x                      | rootPasword would have no effect
        auth.tls.enabled=true                        | set etcd.auth.client.existingSecret
        client.secureTransport=true                  | set etcd.auth.client.existingSecret
        auth.token.enabled=true                      | ETCD_AUTH_TOKEN
        startFromSnapshot.enabled=true               | migrate the data
        disasterRecovery.enabled=true                | set etcd.backup.url
        existingConfigmap=settings                   | etcd.extraEnvVars
        extraEnvVars[0].name=ETCD_ROOT_PASSWORD      | use etcd.auth.rbac
        statefulset.replicaCount=5                   | set etcd.replicaCount
        service.port=12379                           | set etcd.service.ports.client=12379
        service.loadBalancerSourceRanges={::1/128}   | no equivalent
        containerPorts.client=12379                  | set etcd.containerPorts.client=2379
        nameOverride=etcd.with.dots                  | would not find the Service
        """)
    void rejects_values_that_it_must_not_ignore(String value, String remedy) throws IOException {
        createParent("apisix");

        // The first line has the command, which repeats the values.
        assertThatThrownBy(() -> render(IMAGE, "--set=etcd." + value))
                .hasMessageFindingMatch("(?s)\\nError: .*" + remedy);
    }

    private void createParent(String defaults) throws IOException {
        var _ = Helm.run(
                List.of("package", Helm.CHART, "--version=1.0.0", "--destination=" + parent.resolve("charts")));
        Files.writeString(parent.resolve("Chart.yaml"), """
            apiVersion: v2
            name: shop
            version: 1.0.0
            dependencies: [{name: nightjar, version: 1.0.0, alias: etcd}]
            """);
        Files.copy(ToolCache.clients().resolve("helm/parents/" + defaults + ".yaml"), parent.resolve("values.yaml"));
    }

    private List<JsonObject> render(String... options) {
        return DeployFiles.parse(
                Helm.run(List.of("template", "shop", parent.toString(), "--set=etcd.renderOnce=true"), options));
    }

    private static JsonObject find(List<JsonObject> objects, String kind, String name) {
        return objects.stream()
                .filter(object -> string(object, "kind").equals(kind))
                .filter(object -> string(object, "metadata.name").equals(name))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no " + kind + " " + name));
    }
}
