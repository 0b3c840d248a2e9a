/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.KeyRange;
import dev.nightjar.Nightjar;
import dev.nightjar.Store;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.availability.ApplicationAvailability;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslBundleKey;
import org.springframework.boot.ssl.SslBundleRegistry;
import org.springframework.boot.ssl.jks.JksSslStoreBundle;
import org.springframework.boot.ssl.jks.JksSslStoreDetails;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.PayloadApplicationEvent;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.integration.support.locks.LockRegistry;

@Tag("packaging")
class EmbeddedTest {
    private static final String PASSWORD = "password";

    @TempDir
    Path directory;

    private final List<ConfigurableApplicationContext> started = new ArrayList<>();
    private final List<String> events = new CopyOnWriteArrayList<>();

    @AfterEach
    void closeAll() {
        started.forEach(ConfigurableApplicationContext::close);
    }

    private SpringApplicationBuilder builder(String name) {
        return new SpringApplicationBuilder(Application.class)
                .properties("nightjar.embedded.data-directory=" + directory.resolve(name))
                .listeners((ApplicationListener<?>) event -> {
                    Object payload = event instanceof PayloadApplicationEvent<?> carrier ? carrier.getPayload() : event;
                    if (payload instanceof LeaderElectedEvent elected) {
                        events.add("elected " + elected.token());
                    } else if (payload instanceof LeaderRevokedEvent revoked) {
                        events.add("revoked " + revoked.token());
                    }
                });
    }

    private ConfigurableApplicationContext run(SpringApplicationBuilder builder, String... arguments) {
        ConfigurableApplicationContext context = builder.run(arguments);
        started.add(context);
        return context;
    }

    private static Health health(ApplicationContext context) {
        return context.getBean("nightjarHealthIndicator", HealthIndicator.class).health();
    }

    private static void awaitUp(ApplicationContext context) {
        Application.eventually()
                .untilAsserted(() -> assertThat(health(context).getDetails()).containsKey("role"));
    }

    private static List<String> freeAddresses() {
        List<String> addresses = new ArrayList<>();
        InetAddress loopback = InetAddress.getLoopbackAddress();
        for (int port = ThreadLocalRandom.current().nextInt(3000, 6000); addresses.size() < 3; port += 2) {
            try (ServerSocket client = new ServerSocket(port, 1, loopback);
                    ServerSocket peer = new ServerSocket(client.getLocalPort() + 1, 1, loopback)) {
                addresses.add("127.0.0.1:" + peer.getLocalPort());
            } catch (IOException inUse) {
                assertThat(port).as("%s", inUse).isLessThan(7000);
            }
        }
        return addresses;
    }

    /** Returns a store with a self-signed certificate, which serves as both keystore and truststore. */
    private Path keyStore(String name) throws Exception {
        Path file = directory.resolve(name + ".p12");
        String keytool =
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString();
        List<String> command = new ArrayList<>(List.of(keytool, "-keystore", file.toString(), "-storepass", PASSWORD));
        command.addAll(List.of("-genkeypair -keyalg EC -dname CN=orders -ext san=ip:127.0.0.1".split(" ", -1)));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return file;
    }

    private SpringApplicationBuilder instance(List<String> members, int index, Path keyStore) {
        return builder("instance-" + index)
                .properties(
                        "nightjar.embedded.members=" + String.join(",", members),
                        "nightjar.embedded.self=" + (index < members.size() ? members.get(index) : "unlisted"),
                        "nightjar.election.name=orders",
                        "nightjar.locks.ttl=10m", // so that only a release can pass on a lock
                        "nightjar.ssl.bundle=peers",
                        "spring.ssl.bundle.jks.peers.keystore.location=file:" + keyStore,
                        "spring.ssl.bundle.jks.peers.keystore.password=" + PASSWORD,
                        "spring.ssl.bundle.jks.peers.truststore.location=file:" + keyStore,
                        "spring.ssl.bundle.jks.peers.truststore.password=" + PASSWORD);
    }

    @Test
    void instances_start_in_order_and_hand_over_their_locks_and_leadership() throws Exception {
        List<String> members = freeAddresses();
        Path keys = keyStore("keys");
        var first = run(
                instance(members, 0, keys),
                "--spring.config.import=optional:nightjar:app/",
                "--nightjar.request-timeout=3s");
        assertThat(health(first).getStatus().getCode()).isEqualTo("DOWN");
        assertThat(health(first).getDetails().get("error")).asString().contains("this member is empty");
        run(instance(members, 1, keys));
        run(instance(members, 2, keys));
        var unlisted = run(instance(members, 3, keys));
        started.forEach(EmbeddedTest::awaitUp);
        assertThat(health(unlisted).getDetails()).containsEntry("role", "client");

        unlisted.getBean(Store.class).put("app/max", "7");
        Application.eventually()
                .until(() -> first.getBean("limits", Supplier.class).get().equals("0..7"));

        // Both ports are closed to an instance with another authority, until its bundle is reloaded.
        var outsider = run(instance(members, 4, keyStore("other")));
        Application.eventually()
                .untilAsserted(() -> assertThat(health(outsider).getDetails().get("error"))
                        .asString()
                        .containsIgnoringCase("certificate"));
        var details = JksSslStoreDetails.forLocation("file:" + keys).withPassword(PASSWORD);
        outsider.getBean(SslBundleRegistry.class)
                .updateBundle("peers", SslBundle.of(new JksSslStoreBundle(details, details), SslBundleKey.NONE));
        awaitUp(outsider);

        Application.eventually().until(() -> events.size() == 1);
        var leader = started.stream()
                .filter(context ->
                        context.getBean(ElectionCandidate.class).leadership().isPresent())
                .findFirst()
                .orElseThrow();
        long token = leader.getBean(ElectionCandidate.class)
                .leadership()
                .orElseThrow()
                .token();
        var other = leader.equals(first) ? unlisted : first;
        leader.getBean(LockRegistry.class).obtain("report").lock();
        assertThat(other.getBean(LockRegistry.class).obtain("report").tryLock()).isFalse();

        leader.close();

        assertThat(other.getBean(LockRegistry.class).obtain("report").tryLock(1, TimeUnit.MINUTES))
                .isTrue();
        Application.eventually().until(() -> events.size() == 3);
        assertThat(events).startsWith("elected " + token, "revoked " + token);
        assertThat(Long.parseLong(events.get(2).replace("elected ", ""))).isGreaterThan(token);
    }

    @Test
    void a_single_member_serves_all_beans_and_an_import_without_a_port() {
        String namespace = "--nightjar.namespace=orders/";
        var context =
                run(builder("data"), namespace, "--spring.application.name=orders", "--nightjar.discovery.port=80");
        context.getBean(Store.class).put("app/max", "7");
        var lock = new LockConfiguration(Instant.now(), "job", Duration.ofMinutes(1), Duration.ZERO);

        assertThat(context.getBean(LockProvider.class).lock(lock)).isPresent();
        Application.eventually()
                .until(() -> context.getBean("nightjarDiscoveryClient", DiscoveryClient.class)
                        .getServices()
                        .contains("orders"));
        assertThat(health(context).getStatus().getCode()).isEqualTo("UP");
        assertThat(context.getBeanNamesForType(NightjarClient.class)).isEmpty();
        Nightjar member = context.getBean(Nightjar.class);
        assertThat(member.endpoints()).isEmpty();
        assertThat(member.store().range(KeyRange.prefix("orders/")).entries()).hasSize(3);
        context.close();

        // A start that fails after the import releases the directory, and so does a shutdown.
        assertThatThrownBy(() -> builder("data").run(namespace, "--spring.config.import=nightjar:missing.yaml"))
                .hasMessageContaining("missing.yaml");
        for (int i = 0; i < 2; i++) {
            try (var importing = builder("data").run(namespace, "--spring.config.import=nightjar:app/")) {
                assertThat(importing.getEnvironment().getProperty("max")).isEqualTo("7");
            }
        }
    }

    @Test
    void a_required_import_waits_for_the_quorum() throws Exception {
        List<String> members = freeAddresses();
        Path keys = keyStore("keys");
        run(instance(members, 0, keys));
        run(instance(members, 1, keys));

        // Forming the cluster takes longer than this timeout.
        var last = run(
                instance(members, 2, keys),
                "--spring.config.import=nightjar:app/",
                "--spring.config.on-not-found=ignore",
                "--nightjar.request-timeout=100ms");

        assertThat(last.getBean(Nightjar.class).peerEndpoints()).isNotEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "optional:nightjar:app/"}) // an import starts the member before the context
    void a_member_follows_its_bundle_and_keeps_the_key_off_the_disk(String imports) throws Exception {
        Path data = directory.resolve("instance-0");
        Path fixtures = Files.createDirectories(data.resolve("fixtures"));
        for (String leftover : List.of("bundle-key.pem", "bundle-ca.pem", "bundle123.tmp")) {
            Files.writeString(fixtures.resolve(leftover), "-----BEGIN PRIVATE KEY-----");
        }
        var context =
                run(instance(freeAddresses().subList(0, 1), 0, keyStore("keys")), "--spring.config.import=" + imports);
        context.getBean(Store.class).withTimeout(Duration.ofMinutes(1)).put("a", "1");

        var details =
                JksSslStoreDetails.forLocation("file:" + keyStore("renewed")).withPassword(PASSWORD);
        SslBundle renewed = SslBundle.of(new JksSslStoreBundle(details, details), SslBundleKey.NONE);
        context.getBean(SslBundleRegistry.class).updateBundle("peers", renewed);
        try (NightjarClient client = NightjarClient.builder()
                .endpoints(context.getBean(Nightjar.class).endpoints())
                .sslContext(renewed.createSslContext())
                .requestTimeout(Duration.ofMinutes(1))
                .build()) {
            assertThat(client.store().get("a")).isPresent();
        }
        context.close();

        try (Stream<Path> files = Files.walk(data)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                assertThat(Files.readString(file, StandardCharsets.ISO_8859_1).contains("PRIVATE KEY"))
                        .as("a key in %s", file)
                        .isFalse();
            }
        }
    }

    @Test
    void a_single_member_that_loses_its_directory_fails_the_liveness_check() throws IOException {
        var context = run(builder("data"));
        ApplicationAvailability availability = context.getBean(ApplicationAvailability.class);
        assertThat(availability.getLivenessState()).isEqualTo(LivenessState.CORRECT);

        Files.move(directory.resolve("data"), directory.resolve("moved"));

        Application.eventually().until(() -> availability.getLivenessState() == LivenessState.BROKEN);
        assertThat(health(context).getDetails().get("error"))
                .asString()
                .contains("is not started again", "empty store");
    }

    @Test
    void properties_that_would_give_each_instance_its_own_store_are_rejected() {
        assertThatThrownBy(() -> builder("data").run("--nightjar.embedded.member=a,b,c"))
                .hasStackTraceContaining("unknown property nightjar.embedded.member");
        assertThatThrownBy(() -> withVariables(Map.of("NIGHTJAR_EMBEDDED_PEERS", "a,b,c"))
                        .run())
                .hasStackTraceContaining("unknown property nightjar.embedded.peers");
        assertThatThrownBy(() -> builder("data").run("--nightjar.members=a,b,c"))
                .hasStackTraceContaining("unknown property nightjar.members");
        assertThatThrownBy(() -> builder("data").run("--nightjar.embedded.members=${UNSET_MEMBERS:}"))
                .hasStackTraceContaining("members is empty");
        assertThatThrownBy(() -> builder("data").run("--nightjar.embedded.data-directory=${UNSET_DIRECTORY}"))
                .hasStackTraceContaining("UNSET_DIRECTORY");
        assertThatThrownBy(() -> builder("data").run("--nightjar.ssl.bundle=peers"))
                .hasStackTraceContaining("nightjar.ssl.bundle is set, but nightjar.embedded.members is not");
        assertThatThrownBy(() -> builder("data").run("--nightjar.endpoints=a:2379"))
                .hasStackTraceContaining("both nightjar.endpoints and");
        assertThatThrownBy(() -> new SpringApplicationBuilder(Application.class).run("--nightjar.embedded.members=a"))
                .hasStackTraceContaining("needs nightjar.embedded.data-directory");
    }

    private SpringApplicationBuilder withVariables(Map<String, Object> variables) {
        StandardEnvironment environment = new StandardEnvironment();
        String name = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
        environment.getPropertySources().replace(name, new SystemEnvironmentPropertySource(name, variables));
        return builder("data").environment(environment);
    }

    @Test
    void environment_variables_set_properties_and_flags() {
        var context = run(withVariables(Map.of(
                "NIGHTJAR_EMBEDDED_DATA_DIRECTORY",
                directory.resolve("other").toString(),
                "NIGHTJAR_EMBEDDED_FLAGS_LISTEN_CLIENT_URLS",
                "http://127.0.0.1:0")));

        assertThat(context.getBean(Nightjar.class).dataDirectory()).hasFileName("other");
        assertThat(context.getBean(Nightjar.class).endpoints()).hasSize(1);
    }

    @Test
    @NightjarTest
    void the_same_application_runs_on_an_external_cluster(NightjarCluster cluster) {
        run(
                builder("data"),
                "--nightjar.embedded.enabled=false",
                "--nightjar.endpoints=" + cluster.connectString(),
                "--nightjar.election.name=orders");

        Application.eventually().until(() -> events.size() == 1);
        assertThat(cluster.getPrefix("orders/")).hasSize(1);
        assertThat(directory).isEmptyDirectory();
    }
}
