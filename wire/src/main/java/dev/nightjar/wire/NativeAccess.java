/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

/** Decides whether native libraries are used. */
public final class NativeAccess {
    private NativeAccess() {}

    /** Without {@code --enable-native-access}, the JVM prints a warning for any attempt to load one, even if it fails. */
    public static boolean isEnabled() {
        return NativeAccess.class.getModule().isNativeAccessEnabled();
    }
}
