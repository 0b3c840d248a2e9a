/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.jar.Attributes;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The directory tree of the release archive, made from the shipped scripts, the classes of this build and the JDK of
 * the tests. It has no AOT caches. Use it to test behaviour that depends on the start scripts. Thread-safe.
 */
public final class Installation {
    private static @Nullable Path home;

    private Installation() {}

    /** Returns the installation directory, creating it on first use. */
    public static synchronized Path home() {
        Path created = home;
        if (created == null) {
            try {
                created = create();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            home = created;
        }
        return created;
    }

    /** Returns the path of {@code bin/nightjar}. */
    public static String script() {
        return home().resolve("bin/nightjar").toString();
    }

    /**
     * Creates a server, not yet started, that runs through {@code bin/nightjar} preceded by a wrapper command, if any.
     */
    public static ServerUnderTest newServer(Path directory, List<String> flags, String... wrapper) {
        return new NightjarProcess(directory, flags, List.of()) {
            @Override
            protected List<String> program() {
                return Stream.concat(Stream.of(wrapper), Stream.of(script())).toList();
            }
        };
    }

    private static Path create() throws IOException {
        Path target = Files.createDirectories(ToolCache.module().resolve("target"));
        Path tree = Files.createTempDirectory(target, "installation").resolve("nightjar");
        var _ = Commands.run(
                ToolCache.module(),
                Duration.ofMinutes(1),
                List.of("cp", "-R", "../../packaging/tree", tree.toString()));
        Files.createSymbolicLink(tree.resolve("runtime"), Path.of(System.getProperty("java.home")));
        Files.createSymbolicLink(tree.resolve("bin/etcd"), Path.of("nightjar"));
        Files.createSymbolicLink(tree.resolve("lib/etcd"), Path.of("../runtime/bin/java"));
        Files.writeString(
                tree.resolve("lib/version"),
                Commands.run(ToolCache.module(), Duration.ofMinutes(1), List.of("../../nightjar", "--version")));
        List<Path> classPath = NightjarProcess.classPath();
        writeClassPathJar(tree.resolve("lib/server.jar"), classPath);
        // The shipped client has no logging provider.
        writeClassPathJar(
                tree.resolve("lib/ctl.jar"),
                classPath.stream()
                        .filter(entry -> !entry.getFileName().toString().startsWith("logback-"))
                        .toList());
        return tree;
    }

    /** Refers to the entries through links, because the JVM archives only the classes of relative entries. */
    private static void writeClassPathJar(Path jar, List<Path> classPath) throws IOException {
        Path links = Files.createDirectory(Path.of(jar + ".d"));
        List<String> entries = new ArrayList<>();
        for (Path entry : classPath) {
            Path link = Files.createSymbolicLink(links.resolve(entries.size() + ".jar"), entry.toAbsolutePath());
            entries.add(links.getFileName() + "/" + link.getFileName() + (Files.isDirectory(entry) ? "/" : ""));
        }
        Manifest manifest = new Manifest();
        Attributes attributes = manifest.getMainAttributes();
        attributes.put(Attributes.Name.MANIFEST_VERSION, "1.0");
        attributes.put(Attributes.Name.CLASS_PATH, String.join(" ", entries));
        new JarOutputStream(Files.newOutputStream(jar), manifest).close();
    }
}
