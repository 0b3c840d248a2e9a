/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import dev.nightjar.Store;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.net.URI;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.ExtensionConfigurationException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/** Resolves the values of injected parameters and fields. */
final class Injection {
    private Injection() {}

    static boolean supports(ParameterContext parameter) {
        Class<?> type = parameter.getParameter().getType();
        return type == NightjarCluster.class
                || (type == Store.class && !isAutowired(parameter))
                || parameter.isAnnotated(Endpoints.class);
    }

    /** Returns whether Spring resolves a parameter. JUnit fails a test if two extensions claim the same one. */
    private static boolean isAutowired(ParameterContext parameter) {
        return Stream.of(
                        parameter.getParameter().getAnnotations(),
                        parameter.getDeclaringExecutable().getAnnotations())
                .flatMap(Stream::of)
                .map(annotation -> annotation.annotationType().getPackageName())
                .anyMatch("org.springframework.beans.factory.annotation"::equals);
    }

    static Object resolve(ParameterContext parameter, NightjarCluster cluster) {
        Type type = parameter.getParameter().getParameterizedType();
        if (parameter.isAnnotated(Endpoints.class)) {
            return endpoints(type, cluster);
        }
        return type == Store.class ? cluster.store() : cluster;
    }

    /** Returns the static or the instance fields that can be injected, including inherited ones. */
    static List<Field> fields(Class<?> type, boolean statics) {
        return ReflectionSupport.findFields(
                type,
                field -> Modifier.isStatic(field.getModifiers()) == statics
                        && (field.isAnnotationPresent(Endpoints.class)
                                || (field.getType() == NightjarCluster.class
                                        && !Modifier.isFinal(field.getModifiers()))),
                HierarchyTraversalMode.TOP_DOWN);
    }

    /**
     * Sets a field if it is null. It is cleared when the context ends, so that it can get the next cluster. A static
     * field keeps a shared cluster, because other subclasses may be using it in parallel.
     *
     * @param instance null for a static field
     */
    static void inject(Field field, @Nullable Object instance, Supplier<Fixture> source, ExtensionContext context) {
        field.setAccessible(true);
        if (read(field, instance) != null) {
            return;
        }
        Fixture fixture = source.get();
        boolean endpoints = field.isAnnotationPresent(Endpoints.class);
        write(field, instance, endpoints ? endpoints(field.getGenericType(), fixture.cluster()) : fixture.cluster());
        if (instance != null || !fixture.isShared()) {
            Cleanup.register(context, () -> write(field, instance, null));
        }
    }

    private static @Nullable Object read(Field field, @Nullable Object instance) {
        try {
            return field.get(instance);
        } catch (IllegalAccessException e) {
            throw new ExtensionConfigurationException("cannot read " + field, e);
        }
    }

    private static void write(Field field, @Nullable Object instance, @Nullable Object value) {
        try {
            field.set(instance, value);
        } catch (IllegalAccessException e) {
            throw new ExtensionConfigurationException("cannot inject " + field, e);
        }
    }

    private static Object endpoints(Type type, NightjarCluster cluster) {
        List<URI> uris = cluster.endpoints();
        List<String> strings = uris.stream().map(URI::toString).toList();
        if (type == String.class) {
            return cluster.connectString();
        } else if (type == URI.class) {
            return uris.get(0);
        } else if (type == String[].class) {
            return strings.toArray(String[]::new);
        } else if (type == URI[].class) {
            return uris.toArray(URI[]::new);
        } else if (isListOf(type, String.class)) {
            return strings;
        } else if (isListOf(type, URI.class)) {
            return uris;
        }
        throw new ExtensionConfigurationException(
                "@Endpoints needs String, URI, or a List or array of one of them, not " + type.getTypeName());
    }

    private static boolean isListOf(Type type, Class<?> element) {
        return type instanceof ParameterizedType generic
                && generic.getRawType() instanceof Class<?> raw
                && raw.isAssignableFrom(List.class)
                && generic.getActualTypeArguments()[0] == element;
    }
}
