/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.Nightjar;
import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import dev.nightjar.junit.internal.ClassCluster;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.core.env.Environment;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Determines which of the clusters that a test class declares, if any, its Spring context connects to. Needs
 * {@code nightjar-junit}, but not JUnit.
 *
 * <p>Spring loads the context before JUnit calls the extensions of instances and methods. The clusters that test
 * instances and methods declare are therefore found by reflection.
 */
sealed interface TestCluster {
    /** The one cluster of the class. */
    record Wired(ClassCluster cluster) implements TestCluster {}

    /** The class has clusters, but none that the context could use for all its tests. */
    record Unwired(Class<?> testClass, String reason) implements TestCluster {
        /** @throws IllegalStateException unless the test has set the endpoints itself */
        void requireEndpoints(Environment environment) {
            if (environment.getProperty(TestClusterProperties.ENDPOINTS, "").isEmpty()) {
                throw failure();
            }
        }

        IllegalStateException failure() {
            return new IllegalStateException("cannot connect the Spring context of " + testClass.getName()
                    + " to a test cluster: " + reason + ". Declare one cluster for the class, with @NightjarTest"
                    + " or a static @RegisterExtension field, and use resetBeforeEach to isolate its tests. Without"
                    + " a configuration import, you can also set nightjar.endpoints with @DynamicPropertySource");
        }
    }

    /** Returns an empty optional if the class declares no cluster. */
    static Optional<TestCluster> of(Class<?> testClass) {
        List<ClassCluster> running = ClassCluster.of(testClass);
        Optional<String> obstacle = shortLived(testClass).findFirst();
        if (obstacle.isEmpty() && running.size() == 1) {
            return Optional.of(new Wired(running.get(0)));
        }
        return obstacle.or(() -> running.isEmpty()
                        ? declarations(testClass)
                                .findFirst()
                                .map(declaration ->
                                        "JUnit does not run the cluster of " + declaration + " for this class")
                        : Optional.of("the class has " + running.size() + " clusters"))
                .map(reason -> new Unwired(testClass, reason));
    }

    /** Describes the clusters that start after the context. */
    private static Stream<String> shortLived(Class<?> testClass) {
        return Stream.concat(
                        annotatedMethods(testClass).map(method -> "the method " + method.getName()),
                        withEnclosing(testClass)
                                .flatMap(TestCluster::fields)
                                .filter(field ->
                                        isExtension(field.getType()) && !Modifier.isStatic(field.getModifiers()))
                                .map(field -> "the instance field " + field.getName()))
                .map(declaration -> "the cluster of " + declaration + " starts after the context");
    }

    /** Includes inner classes, because Spring also loads the context of the class around a nested test. */
    private static Stream<String> declarations(Class<?> testClass) {
        List<Class<?>> classes = new ArrayList<>(withEnclosing(testClass).toList());
        addInnerClasses(testClass, classes);
        return classes.stream().flatMap(type -> {
            boolean annotated =
                    MergedAnnotations.from(type, SearchStrategy.TYPE_HIERARCHY).isPresent(NightjarTest.class)
                            || annotatedMethods(type).findAny().isPresent();
            return annotated
                    ? Stream.of("the class " + type.getSimpleName())
                    : fields(type)
                            .filter(field -> isExtension(field.getType()) || isStartedByHand(field))
                            .map(field -> "the field " + field.getName());
        });
    }

    private static void addInnerClasses(Class<?> outer, List<Class<?>> classes) {
        for (Class<?> type = outer; type != null; type = type.getSuperclass()) {
            for (Class<?> member : type.getDeclaredClasses()) {
                if (ClassUtils.isInnerClass(member) && !classes.contains(member)) {
                    classes.add(member);
                    addInnerClasses(member, classes);
                }
            }
        }
    }

    private static Stream<Class<?>> withEnclosing(Class<?> testClass) {
        return Stream.<Class<?>>iterate(
                testClass, Objects::nonNull, type -> ClassUtils.isInnerClass(type) ? type.getEnclosingClass() : null);
    }

    private static Stream<Method> annotatedMethods(Class<?> type) {
        return Stream.of(ReflectionUtils.getUniqueDeclaredMethods(type))
                .filter(method -> AnnotatedElementUtils.isAnnotated(method, NightjarTest.class));
    }

    private static Stream<Field> fields(Class<?> type) {
        List<Field> fields = new ArrayList<>(List.of(type.getFields())); // includes those of interfaces
        ReflectionUtils.doWithFields(type, fields::add);
        return fields.stream();
    }

    /** An instance field of the type {@link Nightjar} is usually the context's own embedded member. */
    private static boolean isStartedByHand(Field field) {
        return field.getType() == NightjarCluster.class
                || (field.getType() == Nightjar.class && Modifier.isStatic(field.getModifiers()));
    }

    /**
     * Fails a test whose instance has an extension in a field that is declared with a more general type. Only the value
     * of such a field shows that it is an extension.
     */
    static void checkInstance(Object test) {
        for (Field field : fields(test.getClass()).toList()) {
            if (!Modifier.isStatic(field.getModifiers())
                    && Stream.of(field.getAnnotations())
                            .anyMatch(found ->
                                    found.annotationType().getSimpleName().equals("RegisterExtension"))) {
                ReflectionUtils.makeAccessible(field);
                Object value = ReflectionUtils.getField(field, test);
                if (value != null && isExtension(value.getClass()) && !isExtension(field.getType())) {
                    throw new Unwired(
                                    test.getClass(),
                                    "the cluster of the instance field " + field.getName()
                                            + " starts after the context")
                            .failure();
                }
            }
        }
    }

    /** Compares names, because the class cannot be loaded without JUnit. */
    private static boolean isExtension(Class<?> type) {
        return type.getName().equals("dev.nightjar.junit.NightjarExtension");
    }
}
