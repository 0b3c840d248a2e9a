/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The platform, environment and standard directories of the machine that runs the tests. */
final class Host {
    private final Map<String, String> environment;
    private final Properties properties;
    private final Path root;

    /** @param root the root of the file system */
    Host(Map<String, String> environment, Properties properties, Path root) {
        this.properties = properties;
        this.root = root;
        // Git Bash on Windows passes ProgramFiles as PROGRAMFILES.
        this.environment = os().equals("windows") ? new TreeMap<>(String.CASE_INSENSITIVE_ORDER) : new TreeMap<>();
        this.environment.putAll(environment);
    }

    static Host current() {
        return new Host(System.getenv(), System.getProperties(), Path.of("/"));
    }

    /** Returns the environment variables in the order of their names. */
    Map<String, String> environment() {
        return environment;
    }

    /** Returns a system property, or an empty string. */
    String property(String name) {
        return properties.getProperty(name, "");
    }

    Path root() {
        return root;
    }

    /** Returns the classifier of {@code nightjar-runtime} for this machine, as os-maven-plugin spells it. */
    String platform() {
        String arch = property("os.arch");
        String cpu = switch (arch) {
            case "amd64" -> "x86_64";
            case "aarch64" -> "aarch_64";
            case "ppc64le" -> "ppcle_64";
            case "ppc64" -> "ppc_64";
            case "s390x" -> "s390_64";
            case "x86", "i386" -> "x86_32";
            case "arm" -> "arm_32";
            case "loongarch64" -> "loongarch_64";
            default -> arch;
        };
        return os() + "-" + cpu + (Files.exists(root.resolve("etc/alpine-release")) ? "-alpine" : "");
    }

    private String os() {
        String name = property("os.name").toLowerCase(Locale.ROOT);
        if (name.startsWith("windows")) {
            return "windows";
        }
        return name.startsWith("mac") ? "osx" : name;
    }

    /** Returns Nightjar's directory in the user's cache, or nothing if the user has no home directory. */
    Stream<Path> cache() {
        Stream<Path> standard = switch (os()) {
            case "windows" -> Stream.concat(path(environment.get("LOCALAPPDATA")), inHome("AppData/Local"));
            case "osx" -> inHome("Library/Caches");
            default -> inHome(".cache");
        };
        return cacheOr(standard);
    }

    /** Returns the cache of {@code build-support/find-jdk}, which follows the XDG convention on every platform. */
    Stream<Path> scriptCache() {
        return cacheOr(inHome(".cache"));
    }

    private Stream<Path> cacheOr(Stream<Path> standard) {
        return Stream.concat(path(environment.get("XDG_CACHE_HOME")), standard)
                .filter(Path::isAbsolute) // user.home is "?" for a user ID without an account
                .limit(1)
                .map(cache -> cache.resolve("nightjar"));
    }

    private Stream<Path> inHome(String directory) {
        return path(property("user.home")).map(home -> home.resolve(directory));
    }

    /** Returns the path that a variable or property names, or nothing if it is unset or malformed. */
    static Stream<Path> path(@Nullable String text) {
        try {
            return text == null || text.isBlank() ? Stream.empty() : Stream.of(Path.of(text));
        } catch (InvalidPathException malformed) {
            return Stream.empty();
        }
    }
}
