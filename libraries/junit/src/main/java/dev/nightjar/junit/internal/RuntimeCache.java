/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.StartException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Chooses the directory into which a {@link RuntimeArtifact} is unpacked. */
final class RuntimeCache {
    private RuntimeCache() {}

    /**
     * Returns the {@code java} executable of a runtime in the configured directory. Without one, tries the user's cache
     * and then the temporary directory, because builds in containers often have no writable home.
     *
     * @throws StartException if no directory is usable
     */
    static Path unpack(RuntimeArtifact runtime, Host host, @Nullable String configured) {
        List<String> failures = new ArrayList<>();
        for (Path cache : (configured == null ? host.cache() : Host.path(configured)).toList()) {
            try {
                return runtime.unpack(cache);
            } catch (IOException e) {
                failures.add("\n  " + cache + ": " + e);
            }
        }
        if (configured == null) {
            String user = host.property("user.name").replaceAll("[^\\w.-]", "_");
            Path cache = Path.of(host.property("java.io.tmpdir"), "nightjar-cache-" + user);
            try {
                createPrivate(cache.toAbsolutePath());
                return runtime.unpack(cache);
            } catch (IOException e) {
                failures.add("\n  " + cache + ": " + e);
            }
        }
        throw new StartException(
                "Cannot unpack nightjar-runtime. Set " + Launcher.CACHE_DIR + " (or "
                        + Launcher.variable(Launcher.CACHE_DIR)
                        + ") to a writable directory from which programs can be run." + String.join("", failures),
                null);
    }

    /** The name is predictable, so another user could have created the directory and put a program into it. */
    private static void createPrivate(Path directory) throws IOException {
        Path probe = Files.createTempFile(directory.getParent(), "nightjar-owner", null);
        try {
            if (directory.getFileSystem().supportedFileAttributeViews().contains("posix")) {
                Files.createDirectories(
                        directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            } else {
                Files.createDirectories(directory);
            }
            if (Files.isSymbolicLink(directory)
                    || !Files.getOwner(directory, LinkOption.NOFOLLOW_LINKS).equals(Files.getOwner(probe))) {
                throw new IOException("it is a link or belongs to another user");
            }
        } finally {
            Files.delete(probe);
        }
    }
}
