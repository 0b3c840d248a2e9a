/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.nightjar.cli.text.Quoted;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The names under which readers find the keys: {@code DIR/db/url} is a link to {@code ../..data/db/url}. Not thread-safe.
 *
 * <p>Unlike in a ConfigMap, subdirectories are real, so other files can be kept beside the keys at any depth. A link is
 * recognized as ours by its target, and a directory by a marker file. Nothing else is ever deleted or followed.
 */
final class KeyLinks {
    private static final Path ROOT = Path.of("");

    private final Path directory;
    private final Path markers;
    private final FileModes modes;
    private long modifications;

    KeyLinks(Path directory, Path markers, FileModes modes) {
        this.directory = directory;
        this.markers = markers;
        this.modes = modes;
    }

    /** Returns how many links have been created or deleted. */
    long modifications() {
        return modifications;
    }

    /** Records that the directory itself is ours, so that it follows the mode. */
    void ownRoot() throws IOException {
        mark(ROOT);
    }

    private static Path target(Path name) {
        return Path.of("../".repeat(name.getNameCount() - 1) + FileNames.DATA).resolve(name);
    }

    boolean contains(Path name) throws IOException {
        return Entries.kind(directory, name) == Entries.Kind.LINK && isOurLink(name);
    }

    private boolean isOurLink(Path name) throws IOException {
        return Files.readSymbolicLink(directory.resolve(name)).equals(target(name));
    }

    private Path marker(Path name) {
        return markers.resolve(FileNames.flatten(name));
    }

    private void mark(Path name) throws IOException {
        OwnerOnlyFiles.open(marker(name), CREATE, WRITE, NOFOLLOW_LINKS).close();
    }

    /** Creates the link for a key unless it exists. Returns what prevents that, or null. */
    @Nullable
    String add(Path name) throws IOException {
        Path deepest = directory;
        try {
            for (int depth = 1; depth < name.getNameCount(); depth++) {
                Path parent = name.subpath(0, depth);
                Entries.Kind kind = Entries.kind(directory.resolve(parent));
                if (kind == Entries.Kind.ABSENT) {
                    mark(parent);
                    modes.createDirectory(directory.resolve(parent));
                } else if (kind != Entries.Kind.DIRECTORY) {
                    return inTheWay(parent);
                }
                deepest = directory.resolve(parent);
            }
            Entries.Kind kind = Entries.kind(directory.resolve(name));
            if (kind == Entries.Kind.ABSENT) {
                Files.createSymbolicLink(directory.resolve(name), target(name));
                modifications++;
                return null;
            }
            return kind == Entries.Kind.LINK && isOurLink(name) ? null : inTheWay(name);
        } catch (FileSystemException e) { // a read-only mount has no exception of its own
            if (!(e instanceof AccessDeniedException) && Files.isWritable(deepest)) {
                throw e;
            }
            return "its directory is not writable";
        }
    }

    private String inTheWay(Path name) {
        return Quoted.of(directory.resolve(name).toString()) + " is in the way, and is not the hook's to replace";
    }

    /** Deletes the link for a key, and those of our directories that this leaves empty. */
    void remove(Path name) throws IOException {
        try {
            if (!contains(name)) {
                return;
            }
        } catch (AccessDeniedException _) {
            return; // add has reported that it could not create the link
        }
        Files.delete(directory.resolve(name));
        modifications++;
        Path parent = name.getParent();
        while (parent != null && prune(parent)) {
            parent = parent.getParent();
        }
    }

    private boolean prune(Path name) throws IOException {
        return Files.exists(marker(name))
                && Entries.deleteIfEmpty(directory.resolve(name))
                && Files.deleteIfExists(marker(name));
    }

    /**
     * Deletes all our links that have no file in a generation, and corrects the modes of our directories.
     *
     * @return the number of links that remain
     */
    long retain(Generation generation) throws IOException {
        AtomicLong retained = new AtomicLong();
        Files.walkFileTree(directory, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes) throws IOException {
                if (path.endsWith(FileNames.PRIVATE) && directory.equals(path.getParent())) {
                    return FileVisitResult.SKIP_SUBTREE;
                }
                if (Files.exists(marker(directory.relativize(path)))) {
                    modes.setOnDirectory(path);
                }
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) throws IOException {
                Path name = directory.relativize(path);
                if (!attributes.isSymbolicLink() || !isOurLink(name)) {
                    return FileVisitResult.CONTINUE;
                }
                if (generation.hasFile(name)) {
                    retained.incrementAndGet();
                } else {
                    Files.delete(path);
                    modifications++;
                }
                return FileVisitResult.CONTINUE;
            }

            // Others may keep private directories here, or delete their files meanwhile.
            @Override
            public FileVisitResult visitFileFailed(Path path, IOException failure) throws IOException {
                if (failure instanceof AccessDeniedException || failure instanceof NoSuchFileException) {
                    return FileVisitResult.CONTINUE;
                }
                throw failure;
            }

            @Override
            public FileVisitResult postVisitDirectory(Path path, @Nullable IOException failure) throws IOException {
                if (failure != null) {
                    throw failure;
                }
                if (!path.equals(directory)) {
                    var _ = prune(directory.relativize(path));
                }
                return FileVisitResult.CONTINUE;
            }
        });
        return retained.get();
    }
}
