/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.UnavailableException;
import java.util.HashMap;
import java.util.List;
import java.util.function.Supplier;
import org.springframework.cloud.client.DefaultServiceInstance;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.discovery.ReactiveDiscoveryClient;
import reactor.core.publisher.Flux;
import reactor.core.scheduler.Schedulers;

/** Spring Cloud's view of an {@link InstanceCache}. Thread-safe. */
record RegistryDiscoveryClient(InstanceCache cache) implements DiscoveryClient {
    @Override
    public String description() {
        return "Nightjar";
    }

    @Override
    public List<String> getServices() {
        return cache.services();
    }

    @Override
    public List<ServiceInstance> getInstances(String service) {
        return cache.instances(service).stream()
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

    record Reactive(RegistryDiscoveryClient blocking) implements ReactiveDiscoveryClient {
        @Override
        public String description() {
            return blocking.description();
        }

        @Override
        public Flux<String> getServices() {
            // A gateway would fail to start. The cache has logged the error, and announces when it is loaded.
            return read(blocking::getServices).onErrorComplete(UnavailableException.class);
        }

        @Override
        public Flux<ServiceInstance> getInstances(String service) {
            return read(() -> blocking.getInstances(service));
        }

        /** Stays on the caller's thread if it can, so that the route updates of a gateway do not overtake each other. */
        private <T> Flux<T> read(Supplier<List<T>> list) {
            return Flux.defer(() -> Flux.defer(() -> Flux.fromIterable(list.get()))
                    .subscribeOn(blocking.cache.isLoaded() ? Schedulers.immediate() : Schedulers.boundedElastic()));
        }
    }
}
