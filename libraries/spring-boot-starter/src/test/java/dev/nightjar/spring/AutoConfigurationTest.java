/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.AuthException;
import dev.nightjar.LeaseNotFoundException;
import dev.nightjar.Store;
import dev.nightjar.StoreObserver;
import dev.nightjar.UnavailableException;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.autoconfigure.ssl.SslBundleRegistrar;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundleRegistry;
import org.springframework.boot.ssl.SslStoreBundle;
import org.springframework.boot.ssl.pem.PemSslStoreBundle;
import org.springframework.boot.ssl.pem.PemSslStoreDetails;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import org.springframework.cloud.client.discovery.event.HeartbeatEvent;
import org.springframework.cloud.client.serviceregistry.Registration;
import org.springframework.cloud.client.serviceregistry.ServiceRegistry;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;

@NightjarTest(resetBeforeEach = true)
@Tag("packaging")
class AutoConfigurationTest {
    private static void awaitHealth(ApplicationContext context, String status) {
        HealthIndicator indicator = context.getBean("nightjarHealthIndicator", HealthIndicator.class);
        Application.eventually()
                .untilAsserted(() ->
                        assertThat(indicator.health().getStatus().getCode()).isEqualTo(status));
    }

    private static MeterRegistry meters(ApplicationContext context) {
        MeterRegistry registry = new SimpleMeterRegistry();
        context.getBean("nightjarMetrics", MeterBinder.class).bindTo(registry);
        return registry;
    }

    @Test
    void requests_are_timed_by_operation_and_outcome_and_reach_observer_beans(NightjarCluster cluster) {
        List<String> observed = new CopyOnWriteArrayList<>();
        StoreObserver observer = operation -> _ -> observed.add(operation);
        try (var context = Application.builder(cluster)
                .initializers(starting -> starting.getBeanFactory().registerSingleton("observer", observer))
                .run("--nightjar.namespace=a/", "--nightjar.discovery.enabled=false")) {
            MeterRegistry meters = meters(context);
            Store store = context.getBean(Store.class);

            store.put("key", "1");
            assertThat(store.get("key")).isPresent();
            store.withNamespace("b/").async().put("key", "2").join();
            assertThatThrownBy(() -> store.revokeLease(7)).isInstanceOf(LeaseNotFoundException.class);
            assertThatThrownBy(() -> store.async().revokeLease(7).join())
                    .hasCauseInstanceOf(LeaseNotFoundException.class);

            assertThat(cluster.getPrefix("")).containsOnlyKeys("a/key", "a/b/key");
            assertThat(meters.get("nightjar.client.requests").timers())
                    .map(timer -> timer.getId().getTag("operation") + " "
                            + timer.getId().getTag("outcome") + " " + timer.count())
                    .containsExactlyInAnyOrder(
                            "put success 2", "get success 1", "revokeLease LeaseNotFoundException 2");
            assertThat(observed).containsExactly("put", "get", "put", "revokeLease", "revokeLease");
        }
    }

    @Test
    void health_and_gauge_follow_the_connection(NightjarCluster cluster) {
        try (var context = Application.run(cluster, "--nightjar.failover-timeout=500ms")) {
            Gauge connected = meters(context).get("nightjar.client.connected").gauge();
            awaitHealth(context, "UP");
            Application.eventually().until(() -> connected.value() == 1);

            cluster.member(0).kill();
            awaitHealth(context, "DOWN");
            Application.eventually().until(() -> connected.value() == 0);
        }
    }

    @Test
    @NightjarTest(users = @NightjarTest.User(name = "app", password = "right", prefixes = "app/"))
    void a_wrong_password_is_unhealthy_and_fails_even_an_optional_import(NightjarCluster cluster) {
        String user = "--nightjar.username=app";
        try (var right = Application.run(cluster, user, "--nightjar.password=right");
                var wrong = Application.run(cluster, user, "--nightjar.password=wrong")) {
            awaitHealth(right, "UP");
            awaitHealth(wrong, "DOWN");
        }
        assertThatThrownBy(() -> Application.run(
                        cluster, user, "--nightjar.password=wrong", "--spring.config.import=optional:nightjar:app/"))
                .hasCauseInstanceOf(AuthException.class);
    }

    @Test
    @NightjarTest(tls = true)
    void a_reloaded_bundle_is_used_for_new_connections(NightjarCluster cluster) {
        SslBundleRegistrar untrusting = bundles -> bundles.registerBundle("store", SslBundle.of(SslStoreBundle.NONE));
        try (var context = Application.builder(cluster)
                .initializers(starting -> starting.getBeanFactory().registerSingleton("untrusting", untrusting))
                .run("--nightjar.ssl.bundle=store", "--nightjar.failover-timeout=1s")) {
            awaitHealth(context, "DOWN");

            PemSslStoreDetails trusted = PemSslStoreDetails.forCertificate("file:" + cluster.caFile());
            context.getBean(SslBundleRegistry.class)
                    .updateBundle("store", SslBundle.of(new PemSslStoreBundle(null, trusted)));
            awaitHealth(context, "UP");
        }
    }

    @Test
    void the_applications_own_beans_win(NightjarCluster cluster, Store store) {
        try (NightjarClient client = NightjarClient.connect(cluster.connectString());
                var context = Application.builder(cluster)
                        .initializers(starting -> {
                            starting.getBeanFactory().registerSingleton("client", client);
                            starting.getBeanFactory().registerSingleton("store", store);
                        })
                        .run()) {
            assertThat(context.getBeanNamesForType(NightjarClient.class)).containsExactly("client");
            assertThat(context.getBeanNamesForType(Store.class)).containsExactly("store");
        }
    }

    @Test
    void an_instance_that_starts_in_an_outage_is_registered_until_it_closes(NightjarCluster cluster) {
        cluster.member(0).stop();
        try (var context = Application.run(
                cluster,
                "--spring.application.name=orders",
                "--server.ssl.bundle=web",
                "--nightjar.discovery.host=10.0.0.7",
                "--nightjar.discovery.port=8443",
                "--nightjar.discovery.ttl=10m",
                "--nightjar.request-timeout=2s",
                "--nightjar.discovery.metadata.zone=a")) {
            assertThat(context.getBean(ReactiveDiscoveryClient.class)
                            .getServices()
                            .toIterable())
                    .isEmpty();
            cluster.member(0).start();
            DiscoveryClient discovery = context.getBean(DiscoveryClient.class);
            Application.eventually()
                    .ignoreException(UnavailableException.class)
                    .until(() -> discovery.getServices().contains("orders"));

            assertThat(discovery.getInstances("orders")).singleElement().satisfies(instance -> {
                assertThat(instance.getUri()).hasToString("https://10.0.0.7:8443");
                assertThat(instance.getMetadata()).isEqualTo(Map.of("zone", "a"));
            });
            assertThat(context.getBean(ReactiveDiscoveryClient.class)
                            .getInstances("orders")
                            .collectList()
                            .block())
                    .isEqualTo(discovery.getInstances("orders"));
        }
        assertThat(cluster.getPrefix("/services/")).isEmpty();
    }

    @Test
    void outage_leaves_the_last_instances_and_delays_no_health_check(NightjarCluster cluster) {
        try (var context = Application.run(cluster, "--nightjar.failover-timeout=1s")) {
            DiscoveryClient discovery = context.getBean(DiscoveryClient.class);
            List<Object> heartbeats = new CopyOnWriteArrayList<>();
            context.addApplicationListener(
                    (ApplicationListener<HeartbeatEvent>) event -> heartbeats.add(discovery.getServices()));
            cluster.put("/services/no host name/1", "{\"Addr\":\"10.0.0.6:80\"}");
            cluster.put("/services/orders/1", "{\"Addr\":\"10.0.0.7:80\"}");
            Application.eventually().until(() -> heartbeats.contains(List.of("orders")));

            cluster.member(0).kill();
            awaitHealth(context, "DOWN");

            assertThat(discovery.getInstances("orders")).hasSize(1);
            HealthIndicator indicator = context.getBean("nightjarHealthIndicator", HealthIndicator.class);
            Application.eventually().until(() -> {
                long start = System.nanoTime();
                var _ = indicator.health();
                return System.nanoTime() - start < TimeUnit.MILLISECONDS.toNanos(500);
            });
        }
    }

    @Test
    void finds_an_endpoint_in_the_format_of_etcds_go_client(NightjarCluster cluster) {
        cluster.put("/services/orders/1", "{\"Op\":0,\"Addr\":\"[::1]:8080\",\"Metadata\":{\"weight\":2}}");
        try (var context = Application.run(cluster)) {
            var instances = context.getBean(DiscoveryClient.class).getInstances("orders");
            assertThat(instances).singleElement().satisfies(instance -> {
                assertThat(instance.getUri()).hasToString("http://[::1]:8080");
                assertThat(instance.getMetadata()).isEqualTo(Map.of("weight", "2"));
            });
        }
    }

    @Test
    @NightjarTest(users = @NightjarTest.User(name = "app", password = "app", prefixes = "/services/orders/"))
    void user_with_access_to_one_service_finds_it(NightjarCluster cluster) {
        cluster.put("/services/orders/1", "{\"Addr\":\"10.0.0.7:80\"}");
        try (var context = Application.run(cluster, "--nightjar.username=app", "--nightjar.password=app")) {
            assertThat(context.getBean(DiscoveryClient.class).getInstances("orders"))
                    .hasSize(1);
        }
    }

    @Test
    void instance_has_the_address_of_its_server_and_can_be_taken_out_of_service(NightjarCluster cluster) {
        try (var context = Application.run(cluster, "--server.address=127.0.0.9", "--nightjar.discovery.port=80")) {
            ServiceRegistry<Registration> registry = context.getBean(AutoRegistration.class);
            Registration local = context.getBean(Registration.class);
            Application.eventually().until(() -> "UP".equals(registry.getStatus(local)));
            assertThat(cluster.getPrefix("/services/")).containsOnlyKeys("/services/application/127.0.0.9:80");

            registry.setStatus(local, "OUT_OF_SERVICE");
            assertThat(cluster.getPrefix("/services/")).isEmpty();
            assertThatThrownBy(() -> registry.setStatus(local, "asleep")).isInstanceOf(IllegalArgumentException.class);
            registry.setStatus(local, "up");
            assertThat(cluster.getPrefix("/services/")).hasSize(1);
        }
    }

    @Test
    void instance_is_not_listed_while_it_refuses_traffic(NightjarCluster cluster) {
        try (var context = Application.run(cluster, "--nightjar.discovery.port=80")) {
            ServiceRegistry<Registration> registry = context.getBean(AutoRegistration.class);
            Registration local = context.getBean(Registration.class);
            Application.eventually()
                    .until(() -> !cluster.getPrefix("/services/").isEmpty());

            AvailabilityChangeEvent.publish(context, ReadinessState.REFUSING_TRAFFIC);
            Application.eventually().until(() -> cluster.getPrefix("/services/").isEmpty());
            registry.setStatus(local, "UP");
            assertThat(cluster.getPrefix("/services/")).isEmpty();
            assertThat(registry.<String>getStatus(local)).isEqualTo("OUT_OF_SERVICE");

            AvailabilityChangeEvent.publish(context, ReadinessState.ACCEPTING_TRAFFIC);
            Application.eventually()
                    .until(() -> !cluster.getPrefix("/services/").isEmpty());
        }
    }

    @Test
    void works_without_actuator_micrometer_cloud_and_the_junit_extension(
            NightjarCluster cluster, @TempDir Path directory) throws Exception {
        String classPath = Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
                .filter(
                        entry -> !entry.matches(
                                ".*(actuator|health|micrometer-core|cloud|reactor|shedlock|integration|junit|spring-test)[^/]*"))
                .collect(Collectors.joining(File.pathSeparator));
        cluster.put("app/greeting", "hello");
        Path output = directory.resolve("output");
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        classPath,
                        Minimal.class.getName(),
                        "--nightjar.endpoints=" + cluster.connectString(),
                        "--nightjar.request-timeout=1m",
                        "--spring.config.import=nightjar:app/")
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        try {
            assertThat(process.waitFor()).as(Files.readString(output)).isZero();
        } finally {
            process.destroyForcibly();
        }
        assertThat(cluster.get("copy")).contains("hello");
    }

    @Test
    void metadata_describes_the_properties() throws Exception {
        Path classes = Path.of(NightjarProperties.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        assertThat(classes.resolve("META-INF/spring-configuration-metadata.json"))
                .content()
                .contains(
                        "nightjar.ssl.bundle",
                        "nightjar.discovery.ttl",
                        "nightjar.config.refresh",
                        "User to log in as.");
    }
}
