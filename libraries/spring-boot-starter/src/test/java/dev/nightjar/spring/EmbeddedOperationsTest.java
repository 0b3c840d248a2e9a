/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static dev.nightjar.spring.Application.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.nightjar.Nightjar;
import dev.nightjar.Store;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import javax.management.JMException;
import javax.management.MBeanServer;
import javax.management.ObjectName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.actuate.endpoint.jmx.JmxEndpointsSupplier;
import org.springframework.boot.actuate.endpoint.jmx.JmxOperation;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;

/** Calls the Actuator endpoints through JMX, which has the same rules of exposure and access as HTTP. */
@Tag("java-client")
class EmbeddedOperationsTest {
    private static final String EXPOSE = "management.endpoints.jmx.exposure.include=*";

    @TempDir
    Path directory;

    private ConfigurableApplicationContext run(String... properties) {
        return new SpringApplicationBuilder(Application.class)
                .properties(ActuatorFilter.ENABLE, "spring.jmx.enabled=true")
                .properties("nightjar.embedded.data-directory=" + directory.resolve("data"))
                .properties(properties)
                .run();
    }

    private static JsonNode call(ApplicationContext context, String endpoint, String operation, Object... arguments)
            throws JMException {
        MBeanServer server = context.getBean(MBeanServer.class);
        var pattern = new ObjectName("org.springframework.boot:type=Endpoint,name=" + endpoint + ",*");
        ObjectName name = server.queryNames(pattern, null).iterator().next(); // that of any running instance
        String[] types = new String[arguments.length];
        Arrays.fill(types, String.class.getName());
        return new ObjectMapper().valueToTree(server.invoke(name, operation, arguments, types));
    }

    private static Map<String, Object> health(ApplicationContext context) {
        return context.getBean("nightjarHealthIndicator", HealthIndicator.class)
                .health()
                .getDetails();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        health | endpoint.nightjarsnapshot.access=unrestricted | ''
        *      | endpoints.access.max-permitted=unrestricted   | cluster
        *      | endpoints.access.default=read-only            | cluster
        *      | endpoint.nightjarsnapshot.access=unrestricted | cluster save
        *      | endpoint.nightjarmember.access=unrestricted   | cluster remove
        """)
    void an_operation_needs_exposure_and_access(String exposed, String access, String expected) {
        try (var context = run("management.endpoints.jmx.exposure.include=" + exposed, "management." + access)) {
            Stream<String> operations = context.getBean(JmxEndpointsSupplier.class).getEndpoints().stream()
                    .filter(endpoint -> endpoint.getEndpointId().toString().startsWith("nightjar"))
                    .flatMap(endpoint -> endpoint.getOperations().stream())
                    .map(JmxOperation::getName);
            assertThat(String.join(" ", operations.sorted().toList())).isEqualTo(expected);
        }
    }

    @Test
    void test_cluster_leaves_the_backup_of_the_application_alone() throws IOException {
        Path archive = directory.resolve("production");
        Path config = Files.writeString(
                directory.resolve("production.properties"), // named as by an environment variable
                "nightjar.embedded.flags.backup.url=" + archive.toUri());

        try (var cluster = ApplicationCluster.start(Application.class, 1, "spring.config.import=" + config.toUri())) {
            cluster.instance(0).getBean(Store.class).put("a", "1");
        }

        assertThat(archive).doesNotExist();
    }

    @Test
    void shows_the_backup_and_the_metrics_and_saves_a_snapshot(@TempDir Path parent) throws JMException {
        Path snapshots = parent.resolve("not/yet");
        try (var context = run(
                EXPOSE,
                "management.endpoint.nightjarsnapshot.access=unrestricted",
                "nightjar.embedded.snapshot-directory=" + snapshots,
                "nightjar.embedded.flags.backup-url="
                        + directory.resolve("backup").toUri())) {
            long revision = context.getBean(Store.class).put("a", "1").revision();

            eventually()
                    .untilAsserted(() -> assertThat(call(context, "Nightjar", "cluster")
                                    .at("/members/0/backup/revision")
                                    .asLong())
                            .isEqualTo(revision));
            Path file = Path.of(
                    call(context, "Nightjarsnapshot", "save").path("file").asText());
            assertThat(file).hasParent(snapshots).isNotEmptyFile();
            eventually()
                    .untilAsserted(() -> assertThat(context.getBean(PrometheusMeterRegistry.class)
                                    .scrape())
                            .contains("etcd_server_has_leader 1.0", "etcd_mvcc_put_total 1.0")
                            .containsPattern("etcd_disk_wal_fsync_duration_seconds_count [1-9]"));
        }
    }

    @Test
    void three_instances_survive_a_stopped_one_and_remove_it() throws JMException {
        try (var cluster = ApplicationCluster.start(
                Application.class,
                3,
                ActuatorFilter.ENABLE,
                EXPOSE,
                "spring.jmx.enabled=true",
                "spring.jmx.unique-names=true",
                "management.endpoint.nightjarmember.access=unrestricted",
                "spring.config.import=nightjar:app/", // which needs the instances to start together
                "spring.config.on-not-found=ignore")) {
            var first = cluster.instance(0);
            assertThat(health(first)).containsEntry("toleratedFailures", "1").doesNotContainKey("warning");

            cluster.stop(2);
            first.getBean(Store.class).put("app/max", "7");
            eventually()
                    .untilAsserted(() -> assertThat(health(first))
                            .containsEntry("warning", "no failure is tolerated: 2 of 3 voters are available"));
            cluster.restart(2);
            assertThat(cluster.instance(2).getEnvironment().getProperty("max")).isEqualTo("7");

            String id = cluster.instance(2).getBean(Nightjar.class).memberId();
            cluster.stop(2);
            List<JsonNode> responding = call(first, "Nightjar", "cluster").findValues("responding");
            assertThat(responding).map(JsonNode::asBoolean).containsExactlyInAnyOrder(true, true, false);
            assertThatThrownBy(() -> call(first, "Nightjarmember", "remove", "../x"))
                    .hasStackTraceContaining("not a hexadecimal member id");
            call(first, "Nightjarmember", "remove", id);
            assertThat(first.getBean(Nightjar.class).members()).hasSize(2);
            eventually()
                    .untilAsserted(() -> assertThat(health(first).get("pendingChange"))
                            .asString()
                            .contains("were removed"));
        }
    }

    @Test
    void a_cluster_whose_instances_fail_to_start_gives_the_cause() {
        assertThatThrownBy(() -> ApplicationCluster.start(Application.class, 2, "nightjar.embedded.typo=1"))
                .hasMessage("instance 0 failed to start")
                .hasStackTraceContaining("unknown property nightjar.embedded.typo");
    }
}
