/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package com.alipay.sofa.jraft.util;

import dev.nightjar.consensus.jraft.JraftTasks;
import java.util.Locale;
import java.util.concurrent.ThreadFactory;
import org.jspecify.annotations.NullMarked;

/**
 * Creates daemon threads that the owning member joins when it is closed. JRaft does not wait for its threads to exit.
 */
@NullMarked
public final class NamedThreadFactory implements ThreadFactory {

    private final ThreadFactory delegate;

    public NamedThreadFactory(String prefix, boolean daemon) {
        String name = prefix.endsWith("-") ? prefix.substring(0, prefix.length() - 1) : prefix;
        delegate = JraftTasks.threadFactory("nightjar-" + name.toLowerCase(Locale.ROOT));
    }

    @Override
    public Thread newThread(Runnable task) {
        return delegate.newThread(task);
    }
}
