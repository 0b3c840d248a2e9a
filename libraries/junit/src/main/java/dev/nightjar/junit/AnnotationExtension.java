/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import dev.nightjar.junit.NightjarTest.Scope;
import dev.nightjar.junit.internal.ClassCluster;
import dev.nightjar.junit.internal.ClusterSpec;
import dev.nightjar.junit.internal.Launcher;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.net.URI;
import java.net.URL;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Implements {@link NightjarTest}. Stateless: each fixture is kept in the store of the context that determines its
 * lifetime, keyed by the annotated element.
 */
final class AnnotationExtension
        implements ExecutionCondition,
                BeforeAllCallback,
                BeforeEachCallback,
                AfterEachCallback,
                AfterAllCallback,
                ParameterResolver {
    private static final ExtensionContext.Namespace NAMESPACE =
            ExtensionContext.Namespace.create(AnnotationExtension.class);

    /** An annotation, with the context of the annotated class or method. */
    private record Declaration(NightjarTest annotation, AnnotatedElement element, ExtensionContext context) {
        boolean isPerMethod() {
            return annotation.scope() == Scope.METHOD;
        }

        /**
         * Returns the key under which a fixture injected into a constructor is kept until the test on the same thread
         * starts.
         */
        Object constructorKey() {
            return List.of(element, Thread.currentThread());
        }
    }

    /**
     * Injects static cluster handles in the earliest callback for a class. With {@code PER_CLASS}, Spring loads its
     * context before {@code beforeAll} and may read such a handle. Handles start lazily, so a disabled class starts no
     * cluster.
     */
    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        if (context.getTestMethod().isEmpty()) {
            injectStatics(context, true);
            Cleanup.register(
                    context, ClassCluster.publish(context.getRequiredTestClass(), () -> classCluster(context)));
        }
        return ConditionEvaluationResult.enabled("Nightjar disables no test");
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        injectStatics(context, false);
        if (!nearest(context).isPerMethod()) {
            fixture(context).beforeAll();
            context.getTestInstance().ifPresent(instance -> injectFields(instance, context));
        }
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        fixture(context).beforeEach(context);
        context.getRequiredTestInstances().getAllInstances().forEach(instance -> injectFields(instance, context));
    }

    @Override
    public void afterEach(ExtensionContext context) {
        printLogIfFailed(context);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        printLogIfFailed(context);
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return Injection.supports(parameter);
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        Declaration declaration = nearest(context);
        // A constructor gets the context of its class, even if the instance is for one test.
        boolean forNextTest = declaration.isPerMethod()
                && context.getTestMethod().isEmpty()
                && parameter.getDeclaringExecutable() instanceof Constructor<?>
                && context.getTestInstanceLifecycle().orElse(null) != TestInstance.Lifecycle.PER_CLASS;
        Fixture fixture = forNextTest
                ? getOrCreate(declaration, declaration.context(), declaration.constructorKey())
                : fixture(context);
        return Injection.resolve(parameter, fixture.cluster());
    }

    private static ClassCluster classCluster(ExtensionContext context) {
        Declaration declaration = nearest(context);
        if (declaration.isPerMethod()) {
            throw new ExtensionConfigurationException("the Spring context of " + context.getDisplayName()
                    + " would outlive the cluster of @NightjarTest(scope = METHOD); use resetBeforeEach instead");
        }
        Fixture fixture = fixture(context);
        return new ClassCluster(
                spec(declaration.annotation()), fixture.cluster().backend(), action -> {
                    if (!fixture.isShared()) {
                        Cleanup.register(declaration.context(), action);
                    }
                });
    }

    private static void injectStatics(ExtensionContext context, boolean handlesOnly) {
        for (Field field : Injection.fields(context.getRequiredTestClass(), true)) {
            if (!handlesOnly || field.getType() == NightjarCluster.class) {
                Injection.inject(field, null, () -> fixture(context), context);
            }
        }
    }

    private static void injectFields(Object instance, ExtensionContext context) {
        for (Field field : Injection.fields(instance.getClass(), false)) {
            Injection.inject(field, instance, () -> fixture(context), context);
        }
    }

    private static void printLogIfFailed(ExtensionContext context) {
        Fixture fixture = context.getStore(NAMESPACE).get(nearest(context).element(), Fixture.class);
        if (fixture != null) {
            fixture.printLogIfFailed(context);
        }
    }

    private static Declaration nearest(ExtensionContext context) {
        for (ExtensionContext current = context;
                current != null;
                current = current.getParent().orElse(null)) {
            Optional<NightjarTest> annotation =
                    AnnotationSupport.findAnnotation(current.getElement(), NightjarTest.class);
            if (annotation.isPresent()) {
                return new Declaration(annotation.get(), current.getElement().orElseThrow(), current);
            }
        }
        throw new ExtensionConfigurationException("no @NightjarTest applies to " + context.getDisplayName());
    }

    private static Fixture fixture(ExtensionContext context) {
        Declaration declaration = nearest(context);
        if (!declaration.isPerMethod()) {
            return getOrCreate(declaration, declaration.context(), declaration.element());
        }
        if (context.getTestMethod().isEmpty()) {
            throw new ExtensionConfigurationException("@NightjarTest(scope = METHOD) has no cluster outside a test, so "
                    + context.getDisplayName() + " cannot inject it into a static field, @BeforeAll, @AfterAll or the"
                    + " constructor of a PER_CLASS instance");
        }
        Fixture constructed =
                declaration.context().getStore(NAMESPACE).remove(declaration.constructorKey(), Fixture.class);
        if (constructed != null) {
            context.getStore(NAMESPACE).put(declaration.element(), constructed);
            Cleanup.register(context, constructed::release);
        }
        return getOrCreate(declaration, context, declaration.element());
    }

    private static synchronized Fixture getOrCreate(Declaration declaration, ExtensionContext owner, Object key) {
        Fixture fixture = owner.getStore(NAMESPACE).get(key, Fixture.class);
        if (fixture == null) {
            NightjarTest annotation = declaration.annotation();
            fixture = Fixture.of(
                    spec(annotation),
                    Launcher.from(owner::getConfigurationParameter),
                    annotation.scope() == Scope.SHARED,
                    annotation.resetBeforeEach());
            owner.getStore(NAMESPACE).put(key, fixture);
            Cleanup.register(owner, fixture::release);
        }
        return fixture;
    }

    private static ClusterSpec spec(NightjarTest annotation) {
        NightjarCluster.Builder builder = NightjarCluster.builder().members(annotation.members());
        if (!annotation.seedResource().isEmpty()) {
            builder.seedResource(annotation.seedResource());
        }
        forEachPair(annotation.seed(), builder::seed);
        forEachPair(annotation.flags(), builder::flag);
        if (annotation.tls()) {
            builder.tls();
        }
        if (!(annotation.certFile() + annotation.keyFile() + annotation.caFile()).isEmpty()) {
            if (annotation.certFile().isEmpty() || annotation.keyFile().isEmpty()) {
                throw new ExtensionConfigurationException("@NightjarTest needs both certFile and keyFile");
            }
            String caFile = annotation.caFile().isEmpty() ? annotation.certFile() : annotation.caFile();
            builder.tls(file(annotation.certFile()), file(annotation.keyFile()), file(caFile));
        }
        if (!annotation.clientCaFile().isEmpty()) {
            builder.clientCertAuth(file(annotation.clientCaFile()));
        }
        if (annotation.auth() || annotation.users().length > 0) {
            builder.auth(annotation.rootPassword());
        }
        for (NightjarTest.User user : annotation.users()) {
            builder.user(user.name(), user.password(), user.prefixes());
        }
        return builder.spec();
    }

    private static Path file(String name) {
        URL resource = ClusterBuilder.resourceLoader().getResource(name.replaceFirst("^/", ""));
        return resource != null && resource.getProtocol().equals("file")
                ? Path.of(URI.create(resource.toString()))
                : Path.of(name);
    }

    private static void forEachPair(String[] pairs, BiConsumer<String, String> action) {
        for (String pair : pairs) {
            int equals = pair.indexOf('=');
            if (equals < 0) {
                throw new ExtensionConfigurationException("@NightjarTest expects name=value, not \"" + pair + "\"");
            }
            action.accept(pair.substring(0, equals), pair.substring(equals + 1));
        }
    }
}
