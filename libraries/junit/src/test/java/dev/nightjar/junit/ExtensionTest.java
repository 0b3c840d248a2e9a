/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import dev.nightjar.junit.NightjarTest.Scope;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.extension.TestInstancePostProcessor;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.testkit.engine.EngineExecutionResults;
import org.junit.platform.testkit.engine.EngineTestKit;

/** Runs the static nested classes as user tests. Each of them records the clusters that it receives. */
@Tag("fixtures")
@Tag("packaging")
class ExtensionTest {
    private static final Map<String, String> PARALLEL = Map.of(
            "junit.jupiter.execution.parallel.enabled", "true",
            "junit.jupiter.execution.parallel.mode.default", "concurrent",
            "junit.jupiter.execution.parallel.config.strategy", "fixed",
            "junit.jupiter.execution.parallel.config.fixed.parallelism", "4");

    private static final Set<NightjarCluster> SEEN = ConcurrentHashMap.newKeySet();

    @BeforeEach
    void clearSeen() {
        SEEN.clear();
    }

    private static EngineExecutionResults run(Map<String, String> configuration, Class<?>... classes) {
        return EngineTestKit.engine("junit-jupiter")
                .configurationParameters(configuration)
                .selectors(Stream.of(classes).map(type -> selectClass(type)).toArray(DiscoverySelector[]::new))
                .execute();
    }

    private static List<Throwable> failures(EngineExecutionResults results) {
        return results.allEvents().failed().stream()
                .flatMap(event -> event.getRequiredPayload(TestExecutionResult.class).getThrowable().stream())
                .toList();
    }

    private static void assertPasses(EngineExecutionResults results, int tests, int clusters) {
        assertThat(failures(results)).isEmpty();
        assertThat(results.testEvents().succeeded().count()).isEqualTo(tests);
        assertThat(SEEN).hasSize(clusters);
    }

    private static void assertAllClosed() {
        assertThat(SEEN)
                .allSatisfy(cluster -> assertThatThrownBy(cluster::revision).hasMessageContaining("closed"));
    }

    @Test
    void injects_one_cluster_everywhere_in_a_class() {
        assertPasses(run(Map.of(), PerClass.class), 3, 1);
        assertAllClosed();
        assertThat(PerClass.staticCluster).isNull();
    }

    @NightjarTest(
            seedResource = "seed.properties",
            seed = {"config/size=a=b"},
            flags = "max-txn-ops=1")
    static class PerClass {
        static @Nullable NightjarCluster staticCluster;

        @Endpoints
        @Nullable
        List<URI> field;

        PerClass(NightjarCluster cluster) {
            SEEN.add(cluster);
        }

        @BeforeAll
        @AfterAll
        static void aroundAll(NightjarCluster cluster) {
            assertThat(staticCluster).isSameAs(cluster);
            assertThat(cluster.getPrefix("")).isEqualTo(Map.of("config/colour", "grün", "config/size", "a=b"));
        }

        @BeforeEach
        void beforeEach(NightjarCluster cluster) {
            assertThat(field).isEqualTo(cluster.endpoints());
        }

        @Test
        void injects_every_endpoint_type(
                @Endpoints String joined,
                @Endpoints URI first,
                @Endpoints List<String> list,
                @Endpoints String[] strings,
                @Endpoints URI[] uris) {
            assertThat(joined).matches("http://127\\.0\\.0\\.1:\\d+");
            assertThat(list).containsExactly(joined).containsExactly(strings);
            assertThat(field).containsExactly(first).containsExactly(uris);
        }

        @ParameterizedTest
        @ValueSource(strings = "argument")
        void ignores_plain_parameters(String argument, @Endpoints String endpoint) {
            assertThat(argument).isEqualTo("argument");
            assertThat(endpoint).startsWith("http://");
        }

        @Nested
        class Inner {
            @Test
            void uses_the_enclosing_cluster(NightjarCluster cluster) {
                assertThat(cluster).isSameAs(staticCluster);
            }
        }
    }

    @Test
    void gives_each_method_its_own_cluster_in_a_parallel_run() {
        assertPasses(run(PARALLEL, PerMethod.class), 3, 3);
        assertAllClosed();
    }

    @Retention(RetentionPolicy.RUNTIME)
    @NightjarTest(scope = Scope.METHOD)
    @interface Composed {}

    @Composed
    static class PerMethod {
        private final NightjarCluster constructed;

        PerMethod(NightjarCluster cluster) {
            constructed = cluster;
        }

        @RepeatedTest(3)
        void starts_empty(NightjarCluster cluster) {
            SEEN.add(cluster);
            assertThat(cluster).isSameAs(constructed);
            assertThat(cluster.put("key", "")).isEqualTo(2);
        }
    }

    @Test
    void nearest_annotation_wins() {
        assertPasses(run(Map.of(), Overriding.class), 3, 3);
        assertAllClosed();
    }

    @NightjarTest(seed = "from=class", scope = Scope.METHOD)
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    static class Overriding {
        @Nullable
        NightjarCluster field;

        void check(NightjarCluster cluster, String from) {
            SEEN.add(cluster);
            assertThat(field).isSameAs(cluster);
            assertThat(cluster.get("from")).contains(from);
        }

        @Test
        void uses_the_class_annotation(NightjarCluster cluster) {
            check(cluster, "class");
        }

        @Test
        @NightjarTest(seed = "from=method", users = @NightjarTest.User(name = "alice", password = "wonder"))
        void uses_the_method_annotation(NightjarCluster cluster) {
            check(cluster, "method");
            try (Jetcd anonymous = Jetcd.of(cluster)) {
                assertThatThrownBy(() -> anonymous.put("key", "")).hasMessageContaining("user name is empty");
            }
        }

        @Nested
        @NightjarTest(seed = "from=nested")
        class Inner {
            @Test
            void uses_the_nested_class_annotation(NightjarCluster cluster) {
                check(cluster, "nested");
            }
        }
    }

    @Test
    void shared_cluster_outlives_its_classes_and_their_resets_do_not_overlap() {
        assertPasses(run(PARALLEL, FirstSharer.class, SecondSharer.class), 10, 1);
        assertPasses(run(Map.of(), FirstSharer.class), 5, 1);
        SEEN.forEach(NightjarCluster::close);
    }

    @NightjarTest(scope = Scope.SHARED, resetBeforeEach = true, seed = "seed=value")
    abstract static class Sharer {
        @RepeatedTest(5)
        void sees_only_its_own_writes(NightjarCluster cluster) {
            SEEN.add(cluster);
            for (int i = 0; i < 10; i++) {
                assertThat(cluster.getPrefix("")).hasSize(i + 1);
                cluster.put("key" + i, "");
            }
        }
    }

    static class FirstSharer extends Sharer {}

    static class SecondSharer extends Sharer {}

    @Test
    void static_extension_has_one_cluster_and_an_instance_extension_one_per_test() {
        assertPasses(run(Map.of(), Registered.class), 3, 3);
        assertAllClosed();
    }

    static class Registered {
        @RegisterExtension
        static final NightjarExtension FOR_CLASS =
                NightjarExtension.builder().seed("key", "value").build();

        @Test
        void injects(@Endpoints String endpoints) {
            SEEN.add(FOR_CLASS.cluster());
            assertThat(endpoints).isEqualTo(FOR_CLASS.connectString());
        }

        @AfterAll
        static void outlivesTheNestedClass(NightjarCluster cluster) {
            assertThat(SEEN).contains(cluster);
            assertThat(cluster.get("key")).contains("value");
        }

        @Nested
        class Inner {
            @RegisterExtension
            final NightjarExtension forTest = NightjarExtension.builder().build();

            @RepeatedTest(2)
            void has_both_clusters() {
                SEEN.add(forTest.cluster());
                assertThat(forTest.endpoints()).isNotEqualTo(FOR_CLASS.endpoints());
            }
        }
    }

    @Test
    void endpoints_are_available_when_spring_would_load_its_context() {
        assertPasses(run(Map.of(), EarlyAnnotated.class, EarlyRegistered.class), 2, 2);
        assertAllClosed();
    }

    /** Imitates Spring, which reads the properties of a {@code PER_CLASS} instance before any {@code beforeAll}. */
    static class ContextLoader implements TestInstancePostProcessor {
        @Override
        public void postProcessTestInstance(Object instance, ExtensionContext context) {
            NightjarCluster cluster = instance instanceof EarlyAnnotated
                    ? Objects.requireNonNull(EarlyAnnotated.cluster)
                    : EarlyRegistered.EXTENSION.cluster();
            cluster.put("context", cluster.connectString());
        }
    }

    @ExtendWith(ContextLoader.class)
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    abstract static class Early {
        @Test
        void uses_the_same_cluster(NightjarCluster injected) {
            SEEN.add(injected);
            assertThat(injected.get("context")).contains(injected.connectString());
        }
    }

    @NightjarTest
    static class EarlyAnnotated extends Early {
        static @Nullable NightjarCluster cluster;
    }

    static class EarlyRegistered extends Early {
        @RegisterExtension
        static final NightjarExtension EXTENSION = NightjarExtension.builder().build();
    }

    @Test
    void prints_the_log_only_for_a_failed_test() {
        PrintStream original = System.err;
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        System.setErr(new PrintStream(printed, true, StandardCharsets.UTF_8));
        try {
            assertThat(failures(run(Map.of(), Failing.class))).hasSize(1);
        } finally {
            System.setErr(original);
        }
        assertThat(printed.toString(StandardCharsets.UTF_8))
                .containsOnlyOnce("Nightjar's log at the failure of")
                .contains("failure of fails(", "raise NOSPACE")
                .containsPattern("m0 \\S+ INFO");
    }

    @NightjarTest
    static class Failing {
        @Test
        void passes() {}

        @Test
        void aborts() {
            Assumptions.assumeTrue(false);
        }

        @Test
        void fails(NightjarCluster cluster) {
            cluster.raiseNoSpace();
            cluster.put("key", "");
        }
    }

    @Test
    void reports_invalid_configuration() {
        assertThat(failures(run(Map.of(), ClassLevelParameter.class)))
                .singleElement(InstanceOfAssertFactories.THROWABLE)
                .hasMessageContaining("has no cluster outside a test");
        assertThat(failures(run(Map.of(), MalformedSeed.class)))
                .singleElement(InstanceOfAssertFactories.THROWABLE)
                .hasMessageContaining("name=value");
        assertThat(failures(
                        run(Map.of("nightjar.child.process", "true", "nightjar.java.home", "/none"), Failing.class)))
                .singleElement(InstanceOfAssertFactories.THROWABLE)
                .hasMessageContaining("is /none, which is not a JDK");
    }

    @Composed
    static class ClassLevelParameter {
        @BeforeAll
        static void beforeAll(NightjarCluster cluster) {}

        @Test
        void test() {}
    }

    @NightjarTest(seed = "key")
    static class MalformedSeed {
        @Test
        void test() {}
    }
}
