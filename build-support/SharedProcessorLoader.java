/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

import java.net.URL;
import java.net.URLClassLoader;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Lets all compilations in Maven's JVM share the classes of their processor path. By default, javac loads Error Prone
 * again for each compilation, and the JIT compiler starts over each time.
 *
 * <p>The profile {@code lint} names this class in javac's option {@code -XDprocloader}, and {@code ./check} puts it on
 * the boot class path. If it is missing, javac uses its own class loader.
 */
public final class SharedProcessorLoader extends ClassLoader {
    private static final Map<String, ClassLoader> BY_PATH = new ConcurrentHashMap<>();

    /** The shared loader is the parent, because javac would close it. */
    public SharedProcessorLoader(URL[] path, ClassLoader parent) {
        super(BY_PATH.computeIfAbsent(Arrays.toString(path), _ -> new URLClassLoader(path, parent)));
    }
}
