/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.junit.internal.LazyBackend;
import dev.nightjar.recipes.SessionSupplier;
import java.util.function.Consumer;
import org.springframework.context.ApplicationListener;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.event.ApplicationContextEvent;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.ContextRefreshedEvent;

/** Makes each reset of a test cluster include the live refresh and the session of a context, for as long as the context is open. */
final class TestClusterResets implements ApplicationListener<ApplicationContextEvent>, Consumer<Runnable> {
    private final ConfigurableApplicationContext context;
    private final LazyBackend backend;

    TestClusterResets(ConfigurableApplicationContext context, LazyBackend backend) {
        this.context = context;
        this.backend = backend;
    }

    @Override
    public void onApplicationEvent(ApplicationContextEvent event) {
        if (context.equals(event.getApplicationContext())) {
            if (event instanceof ContextRefreshedEvent && isConnected()) {
                backend.addResetInterceptor(this);
            } else if (event instanceof ContextClosedEvent) {
                backend.removeResetInterceptor(this);
            }
        }
    }

    /** A test may have set other endpoints, even unreachable ones. */
    private boolean isConnected() {
        String endpoints = context.getEnvironment().getProperty(TestClusterProperties.ENDPOINTS, "");
        return backend.get().endpoints().stream().anyMatch(endpoints::contains);
    }

    @Override
    public void accept(Runnable reset) {
        ConfigRefresher refresher =
                context.getBeanProvider(ConfigRefresher.class).getIfAvailable();
        if (refresher == null) {
            reset.run();
        } else {
            refresher.refreshAfter(reset);
        }
        // A session would notice only at its next renewal that the reset has revoked its lease.
        for (String name : context.getBeanNamesForType(SessionSupplier.class, false, false)) {
            if (context.getBeanFactory().getSingleton(name) instanceof SessionSupplier sessions) {
                sessions.reset();
            }
        }
    }
}
