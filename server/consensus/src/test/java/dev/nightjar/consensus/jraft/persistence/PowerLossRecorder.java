/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft.persistence;

import dev.nightjar.fs.FileHandle;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.fs.ForwardingFileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Records, before each change of a real directory tree, what a power loss would leave of it. Unsynced data reads as
 * zeros. Anything that bypasses this file system counts as unsynced. Not thread-safe.
 */
final class PowerLossRecorder extends ForwardingFileSystem {

    private final Path root;
    private final Map<Object, Inode> inodes = new HashMap<>();
    private final List<Map<Path, byte[]>> images = new ArrayList<>();

    /** The synced state of a file or directory. */
    private static final class Inode {
        boolean isDirectory;
        byte[] content = {};
        Map<String, Inode> entries = Map.of();
    }

    PowerLossRecorder(Path root) {
        super(FileSystem.real());
        this.root = root;
    }

    /** Returns and forgets the recorded images, each of which maps relative paths to contents. */
    List<Map<Path, byte[]>> takeImages() {
        List<Map<Path, byte[]>> taken = List.copyOf(images);
        images.clear();
        return taken;
    }

    /** Records two images: one has lost all unsynced directory entries and file sizes, and the other none. */
    void recordImages() throws IOException {
        Map<Path, byte[]> synced = new HashMap<>();
        collect(Path.of(""), inode(root), synced);
        images.add(synced);
        Map<Path, byte[]> current = new HashMap<>();
        try (Stream<Path> paths = Files.walk(root)) {
            for (Path file : paths.filter(Files::isRegularFile).toList()) {
                byte[] content = inode(file).content;
                int size = (int) Files.size(file);
                current.put(root.relativize(file), size == content.length ? content : Arrays.copyOf(content, size));
            }
        }
        images.add(current);
    }

    private static void collect(Path path, Inode inode, Map<Path, byte[]> image) {
        if (inode.isDirectory) {
            inode.entries.forEach((name, entry) -> collect(path.resolve(name), entry, image));
        } else {
            image.put(path, inode.content);
        }
    }

    private static Object keyOf(Path path) throws IOException {
        return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
    }

    private Inode inode(Path path) throws IOException {
        Inode inode = inodes.computeIfAbsent(keyOf(path), _ -> new Inode());
        inode.isDirectory = Files.isDirectory(path);
        return inode;
    }

    @Override
    protected void beforeChange(Path path) throws IOException {
        recordImages();
    }

    @Override
    public FileHandle open(Path path, OpenMode mode) throws IOException {
        FileHandle opened = delegate.open(path, mode);
        if (mode.creates()) {
            inodes.remove(keyOf(path)); // inode numbers are reused
        }
        return new ForwardingFile(path, opened) {
            @Override
            public void sync() throws IOException {
                recordImages();
                inode(path).content = Files.readAllBytes(path);
            }
        };
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        recordImages();
        Map<String, Inode> entries = new HashMap<>();
        for (String name : list(directory)) {
            entries.put(name, inode(directory.resolve(name)));
        }
        inode(directory).entries = entries;
    }
}
