/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides in which JVM a cluster runs, and starts it there.
 *
 * @param javaHome the configured JDK for the child process; null to search for one
 * @param cacheDir the configured directory for unpacking {@code nightjar-runtime}; null for the user's cache
 * @param childProcess whether to use a child process even if this JVM could run the servers
 */
public record Launcher(@Nullable String javaHome, @Nullable String cacheDir, boolean childProcess) {
    static final String JAVA_HOME = "nightjar.java.home";
    static final String CACHE_DIR = "nightjar.cache.dir";
    static final String CHILD_PROCESS = "nightjar.child.process";

    /** Reads the settings from system properties and the environment. */
    public static Launcher fromSystemProperties() {
        return from(name -> Optional.ofNullable(System.getProperty(name)));
    }

    /**
     * Reads the settings from JUnit's configuration parameters, which include system properties, and the environment.
     */
    public static Launcher from(Function<String, Optional<String>> parameters) {
        return new Launcher(
                setting(parameters, JAVA_HOME).orElse(null),
                setting(parameters, CACHE_DIR).orElse(null),
                setting(parameters, CHILD_PROCESS).map(Boolean::parseBoolean).orElse(false));
    }

    private static Optional<String> setting(Function<String, Optional<String>> parameters, String name) {
        return parameters
                .apply(name)
                .filter(value -> !value.isBlank())
                .or(() -> Optional.ofNullable(System.getenv(variable(name))))
                .filter(value -> !value.isBlank())
                .map(String::strip);
    }

    /** Returns the name of the environment variable for a setting. */
    static String variable(String setting) {
        return setting.toUpperCase(Locale.ROOT).replace('.', '_');
    }

    /** Starts a cluster and waits until it serves. */
    public Backend start(ClusterSpec spec) {
        if (!childProcess && !spec.childProcess() && Runtime.version().feature() >= JdkFinder.MIN_VERSION) {
            return LocalBackend.start(spec);
        }
        Path java = new JdkFinder(Host.current(), Launcher.class.getClassLoader()).findJava(javaHome, cacheDir);
        return ChildProcess.sharedFor(java).start(spec);
    }
}
