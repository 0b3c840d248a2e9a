/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.config.ConfigDataLocationNotFoundException;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.cloud.context.refresh.ContextRefresher;
import org.springframework.context.ApplicationContext;
import org.springframework.core.env.Environment;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

@NightjarTest(
        seed = {"/app/min=1", "/shared/max=2"},
        resetBeforeEach = true)
@Tag("full")
class ConfigTest {
    private static final String IMPORT = "--spring.config.import=nightjar:/shared/,nightjar:/app";

    private static Object limits(ApplicationContext context) {
        return context.getBean("limits", Supplier.class).get();
    }

    private static void awaitLimits(ApplicationContext context, String expected) {
        Application.eventually()
                .ignoreException(BeanCreationException.class)
                .untilAsserted(() -> assertThat(limits(context)).isEqualTo(expected));
    }

    private static void setLimits(Store store, int min, int max) {
        store.txn(Op.when().then(Op.put("/app/min", "" + min), Op.put("/shared/max", "" + max)));
    }

    @Test
    void imports_use_the_endpoints_of_a_profile_and_have_the_usual_precedence(
            NightjarCluster cluster, @TempDir Path directory) throws IOException {
        Files.writeString(
                directory.resolve("application.properties"),
                IMPORT.substring(2) + "\nnightjar.endpoints=unused\nmin=7");
        Files.writeString(
                directory.resolve("application-prod.properties"), "nightjar.endpoints=" + cluster.connectString());
        cluster.put("/shared/db/url", "shared");
        cluster.put("/app/db/url", "app");
        cluster.put("/apple", "other");
        cluster.put("/app/nightjar.namespace", "other");

        try (var context = Application.run(
                cluster,
                "--spring.config.additional-location=" + directory.toUri(),
                "--spring.profiles.active=prod",
                "--max=9")) {
            assertThat(limits(context)).isEqualTo("1..9");
            assertThat(context.getEnvironment().getProperty("db.url")).isEqualTo("app");
            assertThat(context.getEnvironment().getProperty("le")).isNull();
            assertThat(context.getBean(NightjarProperties.class).namespace()).isEmpty();
        }
    }

    @Test
    void documents_and_profiles_have_the_usual_precedence(NightjarCluster cluster) {
        cluster.put("/app/application.yml", """
                min: 5
                db: {url: yaml, hosts: [a, b]}
                nightjar.namespace: other
                ---
                spring.config.activate.on-profile: dev
                db.hosts: [c]
                ---
                spring.config.activate.on-profile: prod
                db.url: prod
                """);
        cluster.put(
                "/app,dev/data",
                "db.user=d\u00e9v\ndb.pool=1\n#---\nspring.config.activate.on-profile=prod\ndb.user=prod");
        cluster.put("/app/export/yaml", "true");
        cluster.put("/app,eu/db/pool", "2");

        try (var context = Application.run(
                cluster, IMPORT, "--spring.profiles.active=dev,eu", "--nightjar.config.format=properties")) {
            Environment environment = context.getEnvironment();
            assertThat(Stream.of("min", "db.url", "db.hosts[0]", "db.user", "db.pool", "nightjar.namespace"))
                    .map(environment::getProperty)
                    .containsExactly("1", "yaml", "c", "d\u00e9v", "2", null);

            cluster.put("/app,eu/limits.properties", "min=2");
            awaitLimits(context, "2..2");
        }
    }

    @Test
    void imported_value_does_not_change_the_profiles_of_a_named_document(NightjarCluster cluster) {
        cluster.put("/db/data", "stage=prod\nmin=1\n#---\nspring.config.activate.on-profile=prod\nmin=9");
        cluster.put("/db,dev/data", "max=3");
        try (var context = Application.builder(cluster)
                .properties("spring.profiles.active=${stage:dev}", "nightjar.config.format=properties")
                .run("--spring.config.import=nightjar:/db/data")) {
            assertThat(limits(context)).isEqualTo("1..3");
        }
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void what_would_have_no_effect_is_reported(NightjarCluster cluster, CapturedOutput log) {
        cluster.put("/app/application.yaml", "spring.profiles.active: dev");
        String imports =
                "--spring.config.import=nightjar:/app/,optional:nightjar:/absent/,optional:nightjar:/absent.yaml";
        try (var context = Application.run(cluster, imports)) {
            assertThat(context.getEnvironment().getActiveProfiles()).isEmpty();
            assertThat(log.getAll()).contains("spring.profiles.active in nightjar:/app/");
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            nightjar:/app/,nightjar:/typo/ | --min=1                       | nightjar:/typo/
            nightjar:/ap                   | --min=1                       | nightjar:/ap
            nightjar:/app/                 | --nightjar.namespace=/other/  | nightjar:/app/
            nightjar:/db/                  | --spring.profiles.active=prod | nightjar:/db/
            nightjar:/absent.yaml          | --min=1                       | nightjar:/absent.yaml
            nightjar:/db.yaml              | --spring.profiles.active=dev  | nightjar:/db.yaml
            """)
    void required_import_that_finds_nothing_fails_the_start(
            String imports, String argument, String missing, NightjarCluster cluster) {
        cluster.put("/db,dev/min", "5");
        cluster.put("/db-dev.yaml", "min: 5");

        assertThatThrownBy(() -> Application.run(cluster, "--spring.config.import=" + imports, argument)
                        .close())
                .isInstanceOf(ConfigDataLocationNotFoundException.class)
                .hasMessageContainingAll("cannot import " + missing, cluster.connectString(), "optional:" + missing);
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void keys_of_an_active_profile_satisfy_a_required_prefix_and_their_loss_is_logged(
            NightjarCluster cluster, Store store, CapturedOutput log) {
        cluster.put("/db,dev/min", "5");
        try (var context =
                Application.run(cluster, "--spring.config.import=nightjar:/db/", "--spring.profiles.active=dev")) {
            assertThat(limits(context)).isEqualTo("5..0");
            assertThat(log.getAll()).doesNotContain("has no keys");

            store.delete("/db,dev/min");

            awaitLimits(context, "0..0");
            assertThat(log.getAll()).contains("the required import nightjar:/db/ has no keys");
        }
    }

    @Test
    void missing_import_is_ignored_if_missing_files_are(NightjarCluster cluster) {
        try (var context =
                Application.run(cluster, IMPORT + ",nightjar:/typo/", "--spring.config.on-not-found=ignore")) {
            assertThat(limits(context)).isEqualTo("1..2");
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            nightjar:                       | --min=1                               | all keys
            optional:nightjar:              | --min=1                               | all keys
            nightjar:/app,nightjar:/        | --min=1                               | all keys
            optional:nightjar://            | --min=1                               | all keys
            nightjar:                       | --nightjar.namespace=/prod/           | all keys
            nightjar:/locks                 | --min=1                               | nightjar.locks.prefix
            nightjar:/app                   | --nightjar.locks.prefix=/app/locks/   | nightjar.locks.prefix
            optional:nightjar:/services/app | --min=1                               | nightjar.discovery.prefix
            nightjar:/app                   | --nightjar.discovery.prefix=/app/all/ | nightjar.discovery.prefix
            nightjar:/app                   | --nightjar.election.name=/app/leader  | nightjar.election.name
            optional:nightjar://host:2379   | --min=1                               | is an address
            """)
    void import_of_keys_that_are_not_configuration_is_rejected(
            String imports, String argument, String reason, NightjarCluster cluster) {
        assertThatThrownBy(() -> Application.run(cluster, "--spring.config.import=" + imports, argument)
                        .close())
                .hasMessageContainingAll("cannot import nightjar:", reason);
    }

    @Test
    void prefix_of_the_registry_can_be_imported_without_discovery(NightjarCluster cluster) {
        cluster.put("/services/app/min", "5");
        try (var context = Application.run(
                cluster, "--spring.config.import=nightjar:/services/app", "--nightjar.discovery.enabled=false")) {
            assertThat(limits(context)).isEqualTo("5..0");
        }
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void log_tells_effective_changes_from_overridden_ones(NightjarCluster cluster, Store store, CapturedOutput log) {
        cluster.put("/app/application-dev.yaml", "{pool.maxSize: 1, hosts: [a]}");
        cluster.put("/app/moved", "same");
        cluster.put("/shared/gone", "1");
        var environment = new StandardEnvironment();
        String variables = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
        environment
                .getPropertySources()
                .replace(variables, new SystemEnvironmentPropertySource(variables, Map.of("DB_USERNAME", "env")));
        try (var context = Application.builder(cluster)
                .environment(environment)
                .run(IMPORT, "--spring.profiles.active=dev", "--gone=2", "--logging.level.dev.nightjar.spring=info")) {
            cluster.put("/shared/min", "7");
            Application.eventually().until(() -> log.getAll().contains("[min]"));
            assertThat(log.getAll()).contains("[min] at revision").doesNotContain("refreshed");
            assertThat(context.getBean(Application.class).changes).isEmpty();

            store.txn(Op.when()
                    .then(
                            Op.put("/app/pool/max-size", "2"),
                            Op.put("/app/application.yaml", "hosts: [b, c]"),
                            Op.put("/app/db/user-name", "store"),
                            Op.delete("/shared/gone"),
                            Op.delete("/app/moved"),
                            Op.put("/shared/moved", "same"),
                            Op.put("/shared/max", "3")));
            Application.eventually().until(() -> log.getAll().contains("refreshed"));

            assertThat(log.getAll().lines().filter(line -> line.contains("ConfigRefresher")))
                    .map(line -> line.replaceFirst(".*? : ", "").replaceFirst(" at revision \\d+", ""))
                    .containsExactlyInAnyOrder(
                            "the change of [min] is overridden by nightjar:/app",
                            "the change of [hosts[0], hosts[1], pool.max-size] is overridden by"
                                    + " nightjar:/app (dev) [/app/application-dev.yaml]",
                            "the change of [db.user-name] is overridden by systemEnvironment",
                            "the change of [gone] is overridden by commandLineArgs",
                            "refreshed [max]");
        }
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void value_that_cannot_be_decrypted_keeps_the_last_configuration(
            NightjarCluster cluster, Store store, CapturedOutput log) {
        try (var context = Application.run(cluster, IMPORT, "--encrypt.key=secret")) {
            store.txn(Op.when().then(Op.put("/app/min", "2"), Op.put("/app/password", "{cipher}00")));
            Application.eventually().until(() -> log.getAll().contains("Cannot decrypt: key=password"));
            assertThat(context.getEnvironment().getProperty("min")).isEqualTo("1");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"password: [hunter2", "just text"})
    @ExtendWith(OutputCaptureExtension.class)
    void broken_document_keeps_the_last_configuration_and_is_named(
            String broken, NightjarCluster cluster, CapturedOutput log) {
        cluster.put("/app/limits.yaml", "max: 3");
        try (var context = Application.run(cluster, IMPORT)) {
            cluster.put("/app/limits.yaml", broken);
            Application.eventually().until(() -> log.getAll().contains("the key /app/limits.yaml is malformed"));
            assertThat(limits(context)).isEqualTo("1..3");
            assertThatThrownBy(() -> Application.run(cluster, IMPORT)).hasMessageContaining("/app/limits.yaml");
            assertThat(log.getAll()).doesNotContain("hunter2");

            cluster.put("/app/limits.yaml", "max: 4");
            awaitLimits(context, "1..4");
        }
    }

    @Test
    @NightjarTest(
            users =
                    @NightjarTest.User(
                            name = "app",
                            password = "app",
                            prefixes = {"/app/", "/app,eu/"}))
    void prefix_of_a_profile_is_left_out_if_the_user_may_not_read_it(NightjarCluster cluster) {
        cluster.put("/app,eu/max", "8");
        try (var context = Application.run(
                cluster,
                "--spring.config.import=nightjar:/app",
                "--spring.profiles.active=dev,eu",
                "--nightjar.username=app",
                "--nightjar.password=app")) {
            cluster.put("/app/min", "7");
            awaitLimits(context, "7..8");
        }
    }

    @Test
    void one_transaction_is_one_refresh_and_deleted_keys_vanish(NightjarCluster cluster, Store store) {
        try (var context = Application.run(cluster, IMPORT)) {
            setLimits(store, 3, 4);
            awaitLimits(context, "3..4");
            setLimits(store, 3, 4);
            store.delete("/app/min");
            awaitLimits(context, "0..4");

            assertThat(context.getBean(Application.class).changes).containsExactly(Set.of("min", "max"), Set.of("min"));
        }
    }

    @Test
    @Tag("heavy")
    void a_bean_in_use_never_has_half_a_transaction(NightjarCluster cluster, Store store) {
        int changes = Boolean.getBoolean("nightjar.fullSize") ? 50 : 10;
        setLimits(store, 0, 0);
        try (var context = Application.run(cluster, IMPORT)) {
            CompletableFuture<?> writer = CompletableFuture.runAsync(() -> {
                for (int i = 1; i <= changes; i++) {
                    setLimits(store, i, i);
                }
                awaitLimits(context, changes + ".." + changes);
            });
            Set<String> seen = new HashSet<>();
            do {
                seen.add(limits(context).toString());
            } while (!writer.isDone());
            writer.join();

            assertThat(seen).allMatch(limits -> limits.matches("(\\d+)\\.\\.\\1"));
        }
    }

    @Test
    void a_change_during_startup_is_applied_even_if_compacted(NightjarCluster cluster, Store store) {
        SpringApplicationBuilder application = Application.builder(cluster).initializers(starting -> {
            assertThat(starting.getEnvironment().getProperty("min")).isEqualTo("1");
            setLimits(store, 3, 4);
            store.delete("/app/min");
            cluster.compact();
        });
        try (var context = application.run(IMPORT)) {
            awaitLimits(context, "0..4");
        }
    }

    @Test
    void an_outage_during_a_refresh_loses_nothing(NightjarCluster cluster, Store store) {
        try (var context = Application.run(cluster, IMPORT)) {
            CompletableFuture<Boolean> written = new CompletableFuture<>();
            context.addApplicationListener(event -> {
                if (event instanceof EnvironmentChangeEvent change
                        && change.getKeys().contains("max")
                        && written.join()) {
                    cluster.member(0).kill();
                }
            });
            setLimits(store, 3, 4);
            written.complete(true);
            awaitLimits(context, "3..4");
            assertThat(cluster.member(0).isRunning()).isFalse();

            assertThat(context.getBean(ContextRefresher.class).refresh()).isEmpty();
            assertThat(limits(context)).isEqualTo("3..4");

            cluster.member(0).start();
            cluster.put("/app/min", "2");
            awaitLimits(context, "2..4");
        }
    }

    @Test
    void refreshes_continue_after_an_invalid_value(NightjarCluster cluster) {
        try (var context = Application.run(cluster, IMPORT)) {
            cluster.put("/app/min", "many");
            Application.eventually()
                    .untilAsserted(
                            () -> assertThatThrownBy(() -> limits(context)).isInstanceOf(BeanCreationException.class));
            cluster.put("/app/min", "2");
            awaitLimits(context, "2..2");
        }
    }

    @Test
    void a_failing_listener_does_not_keep_beans_stale(NightjarCluster cluster) {
        try (var context = Application.run(cluster, IMPORT)) {
            context.addApplicationListener(event -> {
                if (event instanceof EnvironmentChangeEvent) {
                    throw new AssertionError("expected by the test");
                }
            });
            cluster.put("/app/min", "2");
            awaitLimits(context, "2..2");
        }
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void closing_waits_for_a_refresh_in_progress(NightjarCluster cluster, CapturedOutput log) {
        CompletableFuture<Boolean> refreshing = new CompletableFuture<>();
        CompletableFuture<Boolean> resumed = new CompletableFuture<>();
        try (var context = Application.run(cluster, IMPORT)) {
            context.addApplicationListener(event -> {
                if (event instanceof EnvironmentChangeEvent) {
                    refreshing.complete(true);
                    resumed.join();
                }
            });
            cluster.put("/app/min", "2");
            refreshing.join();

            Thread closer = new Thread(context::close);
            closer.start();
            Application.eventually()
                    .until(() -> !closer.isAlive()
                            || Stream.of(closer.getStackTrace())
                                    .anyMatch(frame -> frame.getMethodName().equals("tryLock")));
            boolean activeDuringRefresh = context.isActive();
            resumed.complete(true);
            Application.eventually().until(() -> !closer.isAlive());

            assertThat(activeDuringRefresh).isTrue();
            assertThat(log.getAll()).doesNotContain(" ERROR ");
        }
    }

    @Test
    void connection_settings_are_not_imported_in_any_spelling(NightjarCluster cluster) {
        cluster.put("/app/Night-Jar/namespace", "other/");
        try (var context = Application.run(cluster, IMPORT)) {
            assertThat(context.getEnvironment().getProperty("nightjar.namespace"))
                    .isNull();
        }
    }

    @Test
    void an_unreachable_cluster_fails_the_start_unless_the_import_is_optional(NightjarCluster cluster) {
        String timeout = "--nightjar.request-timeout=500ms";
        cluster.member(0).stop();
        assertThatThrownBy(() -> Application.run(cluster, IMPORT, timeout))
                .hasMessageContainingAll("nightjar:/app", cluster.connectString())
                .hasCauseInstanceOf(UnavailableException.class);

        try (var context = Application.run(cluster, "--spring.config.import=optional:nightjar:/app/", timeout)) {
            assertThat(limits(context)).isEqualTo("0..0");
            cluster.member(0).start();
            awaitLimits(context, "1..0");
        }
    }
}
