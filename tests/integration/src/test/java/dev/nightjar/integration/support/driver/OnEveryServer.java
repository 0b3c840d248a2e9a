/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.AnnotationBasedArgumentsProvider;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.ArgumentsSource;
import org.junit.jupiter.params.support.ParameterDeclarations;

/**
 * Runs a test class once per selected {@link ServerKind}, which is passed to its constructor. The tag makes the suite
 * {@code on-etcd} repeat the class on etcd.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Tag("scenario")
@ParameterizedClass(name = "{0}", allowZeroInvocations = true)
@ArgumentsSource(OnEveryServer.Provider.class)
public @interface OnEveryServer {
    ClusterSize value() default ClusterSize.ANY;

    /** Provides the kinds selected by the annotation and the build. */
    class Provider extends AnnotationBasedArgumentsProvider<OnEveryServer> {
        @Override
        protected Stream<? extends Arguments> provideArguments(
                ParameterDeclarations parameters, ExtensionContext context, OnEveryServer annotation) {
            return ServerKind.selected(annotation.value()).map(Arguments::of);
        }
    }
}
