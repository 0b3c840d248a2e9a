/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.recipes.ServiceRegistry;
import java.util.HashMap;
import java.util.List;
import org.springframework.cloud.client.DefaultServiceInstance;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import reactor.core.publisher.Flux;
import reactor.core.scheduler.Schedulers;

/** Reads the registry for each call. Thread-safe. */
record RegistryDiscoveryClient(ServiceRegistry registry) implements DiscoveryClient {
    @Override
    public String description() {
        return "Nightjar";
    }

    @Override
    public List<String> getServices() {
        return registry.services();
    }

    @Override
    public List<ServiceInstance> getInstances(String service) {
        return registry.instances(service).stream()
                .map(RegistryDiscoveryClient::convert)
                .toList();
    }

    private static ServiceInstance convert(dev.nightjar.recipes.ServiceInstance instance) {
        boolean secure = instance.uri().getScheme().equalsIgnoreCase("https");
        return new DefaultServiceInstance(
                instance.id(),
                instance.service(),
                instance.host(),
                instance.port(),
                secure,
                new HashMap<>(instance.metadata()));
    }

    record Reactive(DiscoveryClient blocking) implements ReactiveDiscoveryClient {
        @Override
        public String description() {
            return blocking.description();
        }

        @Override
        public Flux<String> getServices() {
            return Flux.defer(() -> Flux.fromIterable(blocking.getServices())).subscribeOn(Schedulers.boundedElastic());
        }

        @Override
        public Flux<ServiceInstance> getInstances(String service) {
            return Flux.defer(() -> Flux.fromIterable(blocking.getInstances(service)))
                    .subscribeOn(Schedulers.boundedElastic());
        }
    }
}
