/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * An action that JUnit runs when a context ends, after the callbacks of all extensions and in reverse order of
 * registration. JUnit closes a {@code CloseableResource} before 5.13, and an {@code AutoCloseable} since then.
 */
@SuppressWarnings("deprecation")
final class Cleanup implements AutoCloseable, ExtensionContext.Store.CloseableResource {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(Cleanup.class);

    private final Runnable action;

    private Cleanup(Runnable action) {
        this.action = action;
    }

    static void register(ExtensionContext context, Runnable action) {
        Cleanup cleanup = new Cleanup(action);
        context.getStore(NAMESPACE).put(cleanup, cleanup);
    }

    @Override
    public void close() {
        action.run();
    }
}
