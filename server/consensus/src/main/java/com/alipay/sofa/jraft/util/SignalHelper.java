/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package com.alipay.sofa.jraft.util;

import org.jspecify.annotations.NullMarked;

/**
 * Disables JRaft's signal handling. The original takes over SIGUSR2 even if no handler is configured, and the JVM needs
 * that signal to sample threads for profiling.
 */
@NullMarked
public final class SignalHelper {
    private SignalHelper() {}

    public static boolean supportSignal() {
        return false;
    }
}
