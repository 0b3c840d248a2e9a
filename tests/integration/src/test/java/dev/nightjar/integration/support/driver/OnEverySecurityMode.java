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
 * Runs a test class once per combination of selected {@link ServerKind} and {@link SecurityMode}, which are passed to
 * its constructor.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Tag("scenario")
@ParameterizedClass(name = "{0} {1}", allowZeroInvocations = true)
@ArgumentsSource(OnEverySecurityMode.Provider.class)
public @interface OnEverySecurityMode {
    ClusterSize value() default ClusterSize.ANY;

    /** Provides each selected server kind with each security mode. */
    class Provider extends AnnotationBasedArgumentsProvider<OnEverySecurityMode> {
        @Override
        protected Stream<? extends Arguments> provideArguments(
                ParameterDeclarations parameters, ExtensionContext context, OnEverySecurityMode annotation) {
            return ServerKind.selected(annotation.value())
                    .flatMap(kind ->
                            Stream.of(SecurityMode.values()).map(securityMode -> Arguments.of(kind, securityMode)));
        }
    }
}
