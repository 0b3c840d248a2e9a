/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.nightjar.StartException;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.net.URLConnection;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.UUID;

/**
 * A Java runtime in a {@code nightjar-runtime} jar. {@code RuntimeLinker} in {@code libraries/runtime} describes the
 * format. Thread-safe.
 *
 * <p>The runtime is unpacked into a directory that is named after its index, and so after its contents. There is no
 * marker of completion, which could outlive files that a cache cleaner deletes. Instead, each use compares the files
 * with the index, and writes those that are missing or differ in size. Intact files are never touched, because another
 * JVM may be running them, and Windows cannot replace such files. Writers hold a file lock, which the operating system
 * releases if they are killed, and rename each file into place once it is complete.
 */
final class RuntimeArtifact {
    private static final String RESOURCES = "META-INF/nightjar/";

    /**
     * Held while unpacking, because a JVM cannot wait for its own file lock. A string literal is the same object for
     * copies of this class in other class loaders.
     */
    private static final Object JVM_LOCK = "nightjar-runtime lock";

    private final ClassLoader loader;
    private final String platform;
    private final String directoryName;
    private final List<Entry> entries;

    private record Entry(long sizeBytes, boolean executable, String path) {
        static Entry parse(String line) {
            String[] fields = line.split(" ", 4);
            return new Entry(Long.parseLong(fields[1]), fields[2].equals("x"), fields[3]);
        }

        boolean matches(Path file) {
            return Files.isRegularFile(file)
                    && file.toFile().length() == sizeBytes
                    && (!executable || Files.isExecutable(file));
        }
    }

    private RuntimeArtifact(ClassLoader loader, byte[] index) {
        List<String> lines = new String(index, UTF_8).lines().toList();
        this.loader = loader;
        this.platform = lines.get(0);
        this.directoryName = platform + "-" + UUID.nameUUIDFromBytes(index);
        this.entries = lines.stream().skip(1).map(Entry::parse).toList();
    }

    /** Returns the runtimes of all platforms that a class loader has, in its search order. */
    static List<RuntimeArtifact> findAll(ClassLoader loader) {
        List<RuntimeArtifact> runtimes = new ArrayList<>();
        try {
            for (URL index : Collections.list(loader.getResources(RESOURCES + "runtime.index"))) {
                URLConnection connection = index.openConnection();
                connection.setUseCaches(false); // a cached jar stays open, and Windows could not replace it
                try (InputStream in = connection.getInputStream()) {
                    runtimes.add(new RuntimeArtifact(loader, in.readAllBytes()));
                }
            }
        } catch (IOException e) {
            throw new StartException("cannot read nightjar-runtime from the class path: " + e, e);
        }
        return runtimes;
    }

    String platform() {
        return platform;
    }

    /** Returns the {@code java} executable below {@code cache}. Writes nothing if the runtime is complete there. */
    Path unpack(Path cache) throws IOException {
        Path home = cache.toAbsolutePath().resolve("runtimes").resolve(directoryName);
        if (!damaged(home).isEmpty()) {
            Files.createDirectories(home);
            synchronized (JVM_LOCK) {
                try (FileChannel lock = FileChannel.open(home.resolve(".lock"), CREATE, WRITE)) {
                    lock.lock(); // released with the channel
                    for (Entry entry : damaged(home)) {
                        write(entry, home);
                    }
                }
            }
        }
        return home.resolve(platform.startsWith("windows") ? "bin/java.exe" : "bin/java");
    }

    private List<Entry> damaged(Path home) {
        return entries.stream()
                .filter(entry -> !entry.matches(home.resolve(entry.path())))
                .toList();
    }

    private void write(Entry entry, Path home) throws IOException {
        Path partial = home.resolve(".partial");
        Files.deleteIfExists(partial);
        String resource = RESOURCES + platform + "/" + entry.path();
        try (InputStream in = loader.getResourceAsStream(resource);
                FileChannel out = FileChannel.open(partial, CREATE_NEW, WRITE)) {
            if (in == null || in.transferTo(Channels.newOutputStream(out)) != entry.sizeBytes()) {
                throw new IOException(resource + " is missing or damaged on the class path");
            }
            out.force(false); // otherwise a power loss could leave a file of the right size with other contents
        }
        if (entry.executable() && !(partial.toFile().setExecutable(true, false) && Files.isExecutable(partial))) {
            throw new IOException("programs cannot be run from " + home + "; it may be mounted with noexec");
        }
        Path file = home.resolve(entry.path());
        Files.createDirectories(file.getParent());
        Files.move(partial, file, StandardCopyOption.ATOMIC_MOVE);
    }
}
