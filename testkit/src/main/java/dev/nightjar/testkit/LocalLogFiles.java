/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.testkit;

import dev.nightjar.consensus.log.LogFile;
import dev.nightjar.consensus.log.LogFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;

/** A directory of the consensus log on a {@link LocalDisk}. Any thread. */
final class LocalLogFiles implements LogFiles {
    private final LocalDisk disk;
    private final Path directory;
    private final LogFiles real;
    private final Predicate<IOException> room;

    /** @param room see {@link dev.nightjar.server.node.datadir.MemberDisk#log} */
    LocalLogFiles(LocalDisk disk, Path directory, LogFiles real, Predicate<IOException> room) {
        this.disk = disk;
        this.directory = directory;
        this.real = real;
        this.room = room;
    }

    @Override
    public List<String> list() throws IOException {
        return real.list();
    }

    @Override
    public boolean exists(String name) throws IOException {
        return real.exists(name);
    }

    @Override
    public LogFile open(String name) throws IOException {
        return new OpenFile(real.open(name), disk.changesOf(directory.resolve(name)), room);
    }

    @Override
    public LogFile create(String name) throws IOException {
        disk.change(0);
        return new OpenFile(real.create(name), created(name), room);
    }

    @Override
    public LogFile createOptional(String name, long bytes) throws IOException {
        disk.change(bytes);
        return new OpenFile(real.createOptional(name, bytes), created(name), failure -> false);
    }

    private UnsyncedChanges created(String name) {
        disk.deleted(directory.resolve(name));
        return disk.changesOf(directory.resolve(name));
    }

    @Override
    public void rename(String from, String to) throws IOException {
        disk.change(0);
        real.rename(from, to);
        disk.renamed(directory.resolve(from), directory.resolve(to));
    }

    @Override
    public void delete(String name) throws IOException {
        disk.change(0);
        real.delete(name);
        disk.deleted(directory.resolve(name));
    }

    @Override
    public void syncDirectory() throws IOException {
        disk.sync(real::syncDirectory);
    }

    @Override
    public String describe(String name) {
        return real.describe(name);
    }

    private final class OpenFile implements LogFile {
        private final LogFile file;
        private final UnsyncedChanges changes;
        private final Predicate<IOException> roomForFile;

        OpenFile(LogFile file, UnsyncedChanges changes, Predicate<IOException> roomForFile) {
            this.file = file;
            this.changes = changes;
            this.roomForFile = roomForFile;
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            return file.read(target, position);
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            long size = file.size();
            awaitRoom(position + source.remaining() - size);
            changes.begin(size, position, source.remaining(), file::read);
            file.write(source, position);
        }

        private void awaitRoom(long growthBytes) throws IOException {
            while (true) {
                try {
                    disk.change(growthBytes);
                    return;
                } catch (IOException e) {
                    if (!roomForFile.test(e)) {
                        throw e;
                    }
                }
            }
        }

        @Override
        public void sync() throws IOException {
            disk.sync(changes, file::sync);
        }

        @Override
        public long size() throws IOException {
            return file.size();
        }

        @Override
        public void truncate(long size) throws IOException {
            disk.change(0);
            changes.begin(file.size(), size, Long.MAX_VALUE, file::read);
            file.truncate(size);
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }
}
