/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Locates the etcd, etcdctl and etcdutl binaries. They are built from the pinned Go module
 * {@code tests/integration/clients/peers}, unless the system property {@value #ETCD_PROPERTY} points to an etcd binary with the
 * other two next to it. Earlier versions are always built, from {@code tests/integration/clients/etcd-VERSION}. Thread-safe.
 */
public final class EtcdBinaries {
    /** System property: path of an etcd to use instead of building one. */
    public static final String ETCD_PROPERTY = "nightjar.integration.etcd";

    /** The minor version in {@code tests/integration/clients/peers}. */
    public static final String LATEST = "3.7";

    private EtcdBinaries() {}

    public static Path etcd() {
        String configured = System.getProperty(ETCD_PROPERTY, "");
        return configured.isEmpty()
                ? build("peers", "etcd", "go.etcd.io/etcd/server/v3")
                : requireExecutable(Path.of(configured));
    }

    public static Path etcd(String version) {
        if (version.equals("3.4")) { // it is no Go module that can be built
            return ToolCache.condaPrograms("etcd-3.4", "--no-deps").resolve("etcd");
        }
        return version.equals(LATEST) ? etcd() : build("etcd-" + version, "etcd", "go.etcd.io/etcd/server/v3");
    }

    public static Path etcdctl() {
        String configured = System.getProperty(ETCD_PROPERTY, "");
        return configured.isEmpty()
                ? build("peers", "etcdctl", "go.etcd.io/etcd/etcdctl/v3")
                : requireExecutable(Path.of(configured).resolveSibling("etcdctl"));
    }

    public static Path etcdutl() {
        String configured = System.getProperty(ETCD_PROPERTY, "");
        return configured.isEmpty()
                ? build("peers", "etcdutl", "go.etcd.io/etcd/etcdutl/v3")
                : requireExecutable(Path.of(configured).resolveSibling("etcdutl"));
    }

    public static Path etcdutl(String version) {
        return version.equals(LATEST) ? etcdutl() : build("etcd-" + version, "etcdutl", "go.etcd.io/etcd/etcdutl/v3");
    }

    private static Path requireExecutable(Path program) {
        if (!Files.isExecutable(program)) {
            throw new AssertionError(ETCD_PROPERTY + ": no executable at " + program);
        }
        return program.toAbsolutePath();
    }

    private static Path build(String directory, String name, String goPackage) {
        Path module = ToolCache.clients().resolve(directory);
        List<Path> inputs = List.of(module.resolve("go.mod"), module.resolve("go.sum"));
        return ToolCache.get(
                        directory + "-" + name,
                        inputs,
                        target -> Commands.run(
                                module,
                                Duration.ofMinutes(15),
                                List.of(
                                        "go",
                                        "build",
                                        "-trimpath",
                                        "-o",
                                        target.resolve(name).toString(),
                                        goPackage)))
                .resolve(name);
    }
}
