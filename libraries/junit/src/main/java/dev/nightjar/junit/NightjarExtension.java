/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import dev.nightjar.junit.internal.ClassCluster;
import dev.nightjar.junit.internal.ClusterSpec;
import dev.nightjar.junit.internal.Launcher;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * The programmatic form of {@link NightjarTest}. A static field gives a cluster for the class, and an instance field
 * one for each test instance. Parameters are injected as with the annotation. Thread-safe.
 *
 * <pre>{@code
 * @RegisterExtension
 * static final NightjarExtension nightjar = NightjarExtension.builder().members(3).build();
 *
 * @DynamicPropertySource // for Spring without the starter
 * static void endpoints(DynamicPropertyRegistry registry) {
 *     registry.add("etcd.endpoints", nightjar::connectString);
 * }
 * }</pre>
 *
 * <p>The cluster starts before the tests, or earlier if it is used earlier, so the order of extensions does not matter.
 */
public final class NightjarExtension
        implements ExecutionCondition,
                BeforeAllCallback,
                BeforeEachCallback,
                AfterEachCallback,
                AfterAllCallback,
                ParameterResolver {
    private final ClusterSpec spec;
    private final boolean shared;
    private final boolean resetBeforeEach;

    // Guarded by this.
    private Launcher launcher = Launcher.fromSystemProperties();
    private @Nullable Fixture fixture;
    private final List<Runnable> beforeClose = new ArrayList<>();

    /** The number of classes and tests using the fixture. Nested classes and subclasses share a static field. */
    private int users;

    private NightjarExtension(ClusterSpec spec, boolean shared, boolean resetBeforeEach) {
        this.spec = spec;
        this.shared = shared;
        this.resetBeforeEach = resetBeforeEach;
    }

    /** Returns a builder whose default is one empty member. */
    public static Builder builder() {
        return new Builder();
    }

    /** Returns the cluster of the current class or test. */
    public NightjarCluster cluster() {
        return fixture().cluster();
    }

    /** Returns {@link NightjarCluster#endpoints}. */
    public List<URI> endpoints() {
        return cluster().endpoints();
    }

    /** Returns {@link NightjarCluster#connectString}. */
    public String connectString() {
        return cluster().connectString();
    }

    /**
     * Called by JUnit. Reads the configuration parameters before any other callback can use the cluster, and offers the
     * cluster to the Spring Boot starter.
     */
    @Override
    public synchronized ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        launcher = Launcher.from(context::getConfigurationParameter);
        if (context.getTestMethod().isEmpty()) {
            Cleanup.register(context, ClassCluster.publish(context.getRequiredTestClass(), this::classCluster));
        }
        return ConditionEvaluationResult.enabled("Nightjar disables no test");
    }

    /** Called by JUnit. Starts the cluster. */
    @Override
    public void beforeAll(ExtensionContext context) {
        acquire(context).beforeAll();
    }

    /** Called by JUnit. Starts or resets the cluster. */
    @Override
    public void beforeEach(ExtensionContext context) {
        acquire(context).beforeEach(context);
    }

    /** Called by JUnit. Prints the server's log if the test has failed. */
    @Override
    public void afterEach(ExtensionContext context) {
        fixture().printLogIfFailed(context);
    }

    /** Called by JUnit. Prints the server's log if a class-level method has failed. */
    @Override
    public void afterAll(ExtensionContext context) {
        fixture().printLogIfFailed(context);
    }

    /** Called by JUnit. */
    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return Injection.supports(parameter);
    }

    /** Called by JUnit. */
    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return Injection.resolve(parameter, cluster());
    }

    private synchronized Fixture fixture() {
        if (fixture == null) {
            fixture = Fixture.of(spec, launcher, shared, resetBeforeEach);
        }
        return fixture;
    }

    private synchronized Fixture acquire(ExtensionContext context) {
        launcher = Launcher.from(context::getConfigurationParameter);
        users++;
        Cleanup.register(context, this::release);
        return fixture();
    }

    private ClassCluster classCluster() {
        return new ClassCluster(spec, cluster().backend(), this::runBeforeClose);
    }

    private synchronized void runBeforeClose(Runnable action) {
        if (!shared) {
            beforeClose.add(action);
        }
    }

    private void release() {
        List<Runnable> actions;
        synchronized (this) {
            if (--users > 0) {
                return;
            }
            actions = List.copyOf(beforeClose);
            beforeClose.clear();
        }
        try {
            // The actions run without the lock, because closing a Spring context waits for threads that may ask for the
            // endpoints.
            actions.forEach(Runnable::run);
        } finally {
            closeIfUnused();
        }
    }

    private synchronized void closeIfUnused() {
        Fixture unused = fixture;
        if (users == 0 && unused != null) {
            fixture = null;
            unused.release();
        }
    }

    /** Configures an extension. */
    public static final class Builder extends ClusterBuilder<Builder> {
        private boolean shared;
        private boolean resetBeforeEach;

        private Builder() {}

        /**
         * Uses one cluster for all test classes with equal settings, which runs until the JVM exits. Choose this when
         * something outlives the class, such as a Spring context that is cached for other classes.
         */
        public Builder shared() {
            shared = true;
            return this;
        }

        /**
         * Calls {@link NightjarCluster#reset} before each test and its {@code @BeforeEach} methods. That also deletes
         * what {@code @BeforeAll} has written. In a parallel run, the tests that use this cluster run one at a time.
         */
        public Builder resetBeforeEach() {
            resetBeforeEach = true;
            return this;
        }

        /** Returns the extension, for a field with {@code @RegisterExtension}. Nothing is started yet. */
        public NightjarExtension build() {
            return new NightjarExtension(spec(), shared, resetBeforeEach);
        }

        @Override
        Builder self() {
            return this;
        }
    }
}
