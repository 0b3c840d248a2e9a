/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import org.jspecify.annotations.Nullable;
import org.springframework.boot.autoconfigure.AutoConfigurationImportFilter;
import org.springframework.boot.autoconfigure.AutoConfigurationMetadata;
import org.springframework.context.EnvironmentAware;
import org.springframework.core.env.Environment;

/** Leaves out Actuator's auto-configuration, which slows down every start, unless a test sets {@link #ENABLE}. */
final class ActuatorFilter implements AutoConfigurationImportFilter, EnvironmentAware {
    static final String ENABLE = "test.actuator=true";

    private boolean enabled;

    @Override
    public void setEnvironment(Environment environment) {
        enabled = environment.containsProperty("test.actuator");
    }

    @Override
    public boolean[] match(@Nullable String[] classes, AutoConfigurationMetadata metadata) {
        boolean[] matches = new boolean[classes.length];
        for (int i = 0; i < classes.length; i++) {
            String name = String.valueOf(classes[i]);
            // Before it is shaded, the server brings a part of OpenTelemetry, which Actuator cannot configure.
            matches[i] = !name.startsWith("org.springframework.boot.actuate.")
                    || (enabled && !name.matches(".*(OpenTelemetry|Otlp).*"));
        }
        return matches;
    }
}
