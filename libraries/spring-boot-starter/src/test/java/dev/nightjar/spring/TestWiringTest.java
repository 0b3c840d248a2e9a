/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Nightjar;
import dev.nightjar.Store;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarExtension;
import dev.nightjar.junit.NightjarTest;
import dev.nightjar.recipes.SessionSupplier;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.Extension;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.testkit.engine.EngineExecutionResults;
import org.junit.platform.testkit.engine.EngineTestKit;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Runs sample test classes whose Spring configurations are equal, so that Spring would give them one context. */
@Tag("fixtures")
@Tag("full")
class TestWiringTest {
    private static final String IMPORT = "spring.config.import=nightjar:app/";
    private static final Map<Class<?>, ConfigurableApplicationContext> CONTEXTS = new ConcurrentHashMap<>();

    private static EngineExecutionResults execute(Class<?>... classes) {
        CONTEXTS.clear();
        return EngineTestKit.engine("junit-jupiter")
                .selectors(
                        Stream.of(classes).map(DiscoverySelectors::selectClass).toArray(DiscoverySelector[]::new))
                .execute();
    }

    private static void assertPass(Class<?>... classes) {
        assertThat(execute(classes).allEvents().failed().list()).isEmpty();
        assertThat(CONTEXTS).containsKeys(classes);
    }

    @Test
    void each_cluster_gets_a_context_that_closes_with_it() {
        assertPass(SpringFirst.class, NightjarFirst.class, Secure.class);

        assertThat(CONTEXTS.get(NightjarFirst.Inner.class)).isSameAs(CONTEXTS.get(NightjarFirst.class));
        assertThat(Set.copyOf(CONTEXTS.values())).hasSize(3).noneMatch(ConfigurableApplicationContext::isActive);
    }

    @Test
    void classes_that_share_a_cluster_share_a_context() {
        assertPass(Shared.class, AlsoShared.class);

        assertThat(Set.copyOf(CONTEXTS.values())).hasSize(1).allMatch(ConfigurableApplicationContext::isActive);
    }

    @Test
    void a_cluster_for_each_method_is_rejected() {
        assertThat(execute(PerMethod.class).allEvents().failed().list().toString())
                .contains("use resetBeforeEach");
    }

    @Test
    void a_static_extension_is_wired_like_the_annotation() {
        assertPass(StaticField.class, InheritedField.class);

        assertThat(CONTEXTS.get(InheritedField.Inner.class)).isSameAs(CONTEXTS.get(InheritedField.class));
        assertThat(Set.copyOf(CONTEXTS.values())).hasSize(2).noneMatch(ConfigurableApplicationContext::isActive);
    }

    @Test
    void a_context_without_spring_application_is_wired() {
        assertPass(PlainContext.class);
    }

    @ParameterizedTest
    @ValueSource(
            classes = {
                OnMethod.class,
                OnMethodAndClass.class,
                OnInheritedMethod.class,
                InstanceField.class,
                UntypedInstanceField.class,
                EmbeddedByHand.class,
                OnlyNested.class,
                TwoClusters.class,
                StartedByHand.class,
                ImportBeforeDynamicProperty.class
            })
    void a_cluster_that_cannot_be_wired_fails_the_test(Class<?> sample) {
        EngineExecutionResults results = execute(sample);

        assertThat(results.testEvents().succeeded().list()).isEmpty();
        assertThat(results.allEvents().failed().stream()
                        .flatMap(event -> event.getRequiredPayload(TestExecutionResult.class).getThrowable().stream()))
                .first(InstanceOfAssertFactories.THROWABLE)
                .hasStackTraceContaining("cannot connect the Spring context of " + sample.getName());
    }

    @Test
    void a_context_without_the_client_needs_no_wiring() {
        assertThat(execute(WithoutClient.class).testEvents().succeeded().list()).hasSize(1);
    }

    @Test
    void a_test_can_choose_among_its_clusters() {
        assertPass(Chosen.class);
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void each_test_starts_with_the_seed_after_a_reset(CapturedOutput log) {
        assertPass(Resetting.class);

        assertThat(log.getAll()).doesNotContain(" ERROR ");
    }

    abstract static class Sample {
        @Test
        void is_connected(
                @Autowired ConfigurableApplicationContext context, @Autowired Store store, NightjarCluster cluster) {
            assertThat(context.getBean(NightjarProperties.class).endpoints()).containsExactly(cluster.connectString());
            assertThat(context.getEnvironment().getProperty("nightjar.embedded.enabled"))
                    .isEqualTo("false");
            assertThat(cluster.get("app/name"))
                    .contains(context.getEnvironment().getRequiredProperty("name"));
            store.put("writer", getClass().getName());
            assertThat(cluster.get("writer")).contains(getClass().getName());
            CONTEXTS.put(getClass(), context);
        }
    }

    @SpringBootTest(IMPORT)
    @NightjarTest(seed = "app/name=spring")
    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    static class SpringFirst extends Sample {}

    @NightjarTest(seed = "app/name=nightjar")
    @SpringBootTest(IMPORT)
    static class NightjarFirst extends Sample {
        @Nested
        class Inner extends Sample {}
    }

    @SpringBootTest(IMPORT)
    @NightjarTest(seed = "app/name=secure", tls = true, auth = true)
    static class Secure extends Sample {}

    @SpringBootTest(IMPORT)
    @NightjarTest(seed = "app/name=shared", scope = NightjarTest.Scope.SHARED)
    static class Shared extends Sample {}

    static class AlsoShared extends Shared {}

    @SpringBootTest(IMPORT)
    @NightjarTest(scope = NightjarTest.Scope.METHOD)
    static class PerMethod extends Sample {}

    @SpringBootTest(IMPORT)
    static class StaticField extends Sample {
        @RegisterExtension
        static final NightjarExtension NIGHTJAR =
                NightjarExtension.builder().seed("app/name", "field").build();
    }

    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    static class InheritedField extends StaticField {
        @Nested
        class Inner extends Sample {}
    }

    @SpringJUnitConfig(Application.class)
    @TestPropertySource(properties = "name=plain")
    @NightjarTest(seed = "app/name=plain")
    static class PlainContext extends Sample {}

    @SpringBootTest
    abstract static class Empty {
        @Test
        void runs() {}
    }

    @SpringBootTest
    static class OnMethod {
        @Test
        @NightjarTest
        void runs() {}
    }

    @NightjarTest
    static class OnMethodAndClass extends OnMethod {}

    @SpringBootTest(classes = WithoutClient.Slice.class)
    static class WithoutClient extends OnMethod {
        @Configuration(proxyBeanMethods = false)
        static class Slice {}
    }

    @Retention(RetentionPolicy.RUNTIME)
    @NightjarTest
    @interface WithCluster {}

    interface Contract {
        @Test
        @WithCluster
        default void holds() {}
    }

    static class OnInheritedMethod extends Empty implements Contract {}

    static class InstanceField extends Empty {
        @RegisterExtension
        final NightjarExtension nightjar = NightjarExtension.builder().build();
    }

    @TestPropertySource(properties = {"nightjar.endpoints=unreachable.invalid:1", "nightjar.discovery.enabled=false"})
    static class UntypedInstanceField extends Empty {
        @RegisterExtension
        final Extension nightjar = NightjarExtension.builder().build();
    }

    static class EmbeddedByHand extends Empty {
        @AutoClose
        static final Nightjar SERVER = Nightjar.builder().start();
    }

    static class OnlyNested extends Empty {
        @Nested
        @WithCluster
        class Inner extends Empty {}
    }

    @NightjarTest
    static class TwoClusters extends Empty {
        @RegisterExtension
        static final NightjarExtension SECOND = NightjarExtension.builder().build();
    }

    static class StartedByHand extends Empty {
        @AutoClose
        final NightjarCluster cluster = NightjarCluster.builder().start();
    }

    static class Chosen extends TwoClusters {
        @DynamicPropertySource
        static void endpoints(DynamicPropertyRegistry registry) {
            registry.add("nightjar.endpoints", SECOND::connectString);
        }

        @Test
        void is_connected(@Autowired ConfigurableApplicationContext context, @Autowired Store store) {
            store.put("writer", "chosen");
            assertThat(SECOND.cluster().get("writer")).contains("chosen");
            CONTEXTS.put(getClass(), context);
        }
    }

    @SpringBootTest("spring.config.import=optional:nightjar:app/")
    static class ImportBeforeDynamicProperty extends Chosen {}

    @SpringBootTest({IMPORT, "nightjar.discovery.port=8080"})
    @NightjarTest(seed = "app/min=1", resetBeforeEach = true)
    static class Resetting {
        @RepeatedTest(30)
        void sees_the_seed(
                @Autowired ConfigurableApplicationContext context, NightjarCluster cluster, RepetitionInfo info) {
            Supplier<?> limits = context.getBean("limits", Supplier.class);
            List<Set<String>> changes = context.getBean(Application.class).changes;
            assertThat(limits.get()).isEqualTo("1..0");
            long lease = context.getBean(SessionSupplier.class).get().leaseId();
            assertThat(context.getBean(Store.class).lease(lease))
                    .as("the lease of the session")
                    .isPresent();
            assertThat(changes).as("refreshes for the unchanged key").noneMatch(names -> names.contains("min"));
            CONTEXTS.put(getClass(), context);

            int repetition = info.getCurrentRepetition();
            if (repetition > 20) {
                cluster.put("app/max", "9");
            }
            if (repetition > 25) {
                Application.eventually().until(() -> limits.get().equals("1..9"));
            }
            if (repetition == 28) {
                cluster.member(0).stop(); // a killed member would log an error if it was writing
            }
        }
    }
}
