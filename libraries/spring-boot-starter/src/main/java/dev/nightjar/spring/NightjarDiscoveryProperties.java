/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The {@code nightjar.discovery.*} properties, which need Spring Cloud.
 *
 * @param enabled Whether to provide a DiscoveryClient and to register this instance.
 * @param register Whether to register this instance under spring.application.name.
 * @param prefix Prefix of the keys of the registry.
 * @param ttl How long a crashed instance stays registered.
 * @param instanceId ID of this instance. Defaults to its host and port.
 * @param host Host name or address to register. Defaults to server.address, or else to the first address that is not a
 *     loopback address.
 * @param port Port to register. Defaults to the port of the web server.
 * @param secure Whether to register an https URL. Defaults to whether the web server uses TLS.
 * @param metadata Metadata to register.
 */
@ConfigurationProperties("nightjar.discovery")
public record NightjarDiscoveryProperties(
        @DefaultValue("true") boolean enabled,
        @DefaultValue("true") boolean register,
        @DefaultValue("/services/") String prefix,
        @DefaultValue("10s") Duration ttl,
        @Nullable String instanceId,
        @Nullable String host,
        @Nullable Integer port,
        @Nullable Boolean secure,
        @DefaultValue Map<String, String> metadata) {}
