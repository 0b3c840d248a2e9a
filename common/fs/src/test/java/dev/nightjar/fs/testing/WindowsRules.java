/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs.testing;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Rejects on any file system what Windows would reject, and records each violation, since a caller may only log the
 * failure. Thread-safe.
 *
 * <ul>
 *   <li>A mapped file cannot be truncated.
 *   <li>A file that is open or mapped cannot be deleted or replaced, under any of its names. Windows does accept the
 *       deletion of an open file, but on some volumes the name then stays in use until the file is closed.
 *   <li>A directory that contains such a file cannot be renamed.
 *   <li>A name cannot contain any of {@code <>:"\|?*}, or end with a dot or a space.
 * </ul>
 */
public final class WindowsRules {
    private final Map<Path, Usage> files = new HashMap<>();
    private final List<Throwable> violations = new ArrayList<>();

    /** The handles and mappings of a file, which its hard links share. */
    private static final class Usage {
        final Set<FileHandle> handles = new HashSet<>();
        final Set<MemorySegment.Scope> mappings = new HashSet<>();

        boolean isMapped() {
            mappings.removeIf(scope -> !scope.isAlive());
            return !mappings.isEmpty();
        }

        boolean isInUse() {
            return !handles.isEmpty() || isMapped();
        }
    }

    /** Returns a view that obeys these rules. All views must lead to the same files. */
    public FileSystem enforceOn(FileSystem delegate) {
        return new View(delegate);
    }

    /** Returns the rejected operations, each with its stack trace. */
    public synchronized List<Throwable> violations() {
        return List.copyOf(violations);
    }

    private synchronized Usage usage(Path path) {
        return files.computeIfAbsent(path, _ -> new Usage());
    }

    private synchronized void rejectIf(Path path, Predicate<Usage> condition, String reason) throws IOException {
        if (condition.test(usage(path))) {
            IOException violation = new AccessDeniedException(path.toString(), null, reason);
            violations.add(violation);
            throw violation;
        }
    }

    private void checkName(Path path) throws IOException {
        rejectIf(path, _ -> String.valueOf(path.getFileName()).matches(".*[<>:\"\\\\|?*].*|.*[. ]"), "invalid name");
    }

    /** Returns the known paths at or below a path. */
    private synchronized List<Path> tree(Path root) {
        return files.keySet().stream().filter(path -> path.startsWith(root)).toList();
    }

    private final class View extends ForwardingFileSystem {
        View(FileSystem delegate) {
            super(delegate);
        }

        @Override
        public boolean locksMappedFiles() {
            return true;
        }

        @Override
        public FileHandle open(Path path, OpenMode mode) throws IOException {
            checkName(path);
            if (mode == OpenMode.OVERWRITE) {
                rejectIf(path, Usage::isMapped, "cannot overwrite a mapped file");
            }
            return new Handle(path, delegate.open(path, mode));
        }

        @Override
        public void createDirectories(Path directory) throws IOException {
            checkName(directory);
            delegate.createDirectories(directory);
        }

        @Override
        public void delete(Path path) throws IOException {
            rejectIf(path, Usage::isInUse, "cannot delete a file that is open or mapped");
            delegate.delete(path);
            synchronized (WindowsRules.this) {
                files.remove(path);
            }
        }

        @Override
        public void rename(Path source, Path target) throws IOException {
            checkName(target);
            rejectIf(target, Usage::isInUse, "cannot replace a file that is open or mapped");
            for (Path path : tree(source)) {
                if (!path.equals(source)) {
                    rejectIf(path, Usage::isInUse, "cannot rename the directory of a file that is open or mapped");
                }
            }
            delegate.rename(source, target);
            synchronized (WindowsRules.this) {
                files.remove(target);
                for (Path path : tree(source)) {
                    files.put(target.resolve(source.relativize(path)), files.remove(path));
                }
            }
        }

        @Override
        public void link(Path link, Path existing) throws IOException {
            checkName(link);
            delegate.link(link, existing);
            synchronized (WindowsRules.this) {
                files.put(link, usage(existing));
            }
        }

        private final class Handle extends ForwardingFile {
            private final Path path;
            private final Usage usage;

            Handle(Path path, FileHandle file) {
                super(path, file);
                this.path = path;
                synchronized (WindowsRules.this) {
                    usage = usage(path);
                    usage.handles.add(file);
                }
            }

            @Override
            public void setSize(long bytes) throws IOException {
                if (bytes < file.size()) {
                    rejectIf(path, _ -> usage.isMapped(), "cannot truncate a mapped file");
                }
                file.setSize(bytes);
            }

            @Override
            public MemorySegment map(long bytes, Arena arena) throws IOException {
                MemorySegment mapping = file.map(bytes, arena);
                synchronized (WindowsRules.this) {
                    usage.mappings.add(arena.scope());
                }
                return mapping;
            }

            @Override
            public void close() throws IOException {
                file.close();
                synchronized (WindowsRules.this) {
                    usage.handles.remove(file);
                }
            }
        }
    }
}
