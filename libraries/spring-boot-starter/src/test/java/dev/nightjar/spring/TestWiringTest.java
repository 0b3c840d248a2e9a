/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.Store;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.testkit.engine.EngineExecutionResults;
import org.junit.platform.testkit.engine.EngineTestKit;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.context.ConfigurableApplicationContext;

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

    abstract static class Sample {
        @Test
        void is_connected(
                @Autowired ConfigurableApplicationContext context, @Autowired Store store, NightjarCluster cluster) {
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
}
