/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import java.net.InetAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Map;
import java.util.Objects;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cloud.client.serviceregistry.Registration;
import org.springframework.core.env.Environment;

/** This application as an instance of its service. Its port is known once the web server has started. */
record LocalRegistration(Environment environment, NightjarDiscoveryProperties properties, Map<String, String> metadata)
        implements Registration {
    @Override
    public String getServiceId() {
        return environment.getProperty("spring.application.name", "application");
    }

    @Override
    public String getInstanceId() {
        return Objects.requireNonNullElseGet(properties.instanceId(), () -> getUri().getAuthority());
    }

    @Override
    public String getHost() {
        return Objects.requireNonNullElseGet(
                properties.host(),
                () -> Binder.get(environment)
                        .bind("server.address", InetAddress.class)
                        .map(address -> address.isAnyLocalAddress() ? null : address.getHostAddress())
                        .orElseGet(() -> environment.getRequiredProperty("spring.cloud.client.ip-address")));
    }

    @Override
    public int getPort() {
        return Objects.requireNonNullElseGet(
                properties.port(), () -> environment.getProperty("local.server.port", Integer.class, 0));
    }

    @Override
    public boolean isSecure() {
        return Objects.requireNonNullElseGet(
                properties.secure(),
                () -> Binder.get(environment)
                        .bind("server.ssl", Bindable.mapOf(String.class, String.class))
                        .map(ssl -> environment.getProperty("server.ssl.enabled", Boolean.class, true))
                        .orElse(false));
    }

    @Override
    public URI getUri() {
        try {
            return new URI(isSecure() ? "https" : "http", null, getHost(), getPort(), null, null, null);
        } catch (URISyntaxException e) {
            throw new IllegalArgumentException("invalid nightjar.discovery.host: " + e.getMessage(), e);
        }
    }

    @Override
    public Map<String, String> getMetadata() {
        return metadata;
    }
}
