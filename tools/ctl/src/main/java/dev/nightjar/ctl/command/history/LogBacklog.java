/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.LogResponse;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.nio.file.Files;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;

/** Reverses the pages of a log. They are kept in a temporary file, because they can exceed the heap. Not thread-safe. */
final class LogBacklog implements Closeable {
    private final SeekableByteChannel file;
    private final Deque<Long> offsets = new ArrayDeque<>();

    LogBacklog() throws IOException {
        file = Files.newByteChannel(Files.createTempFile("nightjar-log", null), READ, WRITE, DELETE_ON_CLOSE);
    }

    void add(List<LogEntry> newestFirst) {
        try {
            offsets.push(file.position());
            LogResponse.newBuilder()
                    .addAllEntries(newestFirst.stream()
                            .sorted(Comparator.comparingLong(LogEntry::getRevision))
                            .toList())
                    .build()
                    .writeDelimitedTo(Channels.newOutputStream(file));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void forEachOldestFirst(Consumer<List<LogEntry>> pages) throws IOException {
        for (long offset : offsets) {
            pages.accept(LogResponse.parseDelimitedFrom(Channels.newInputStream(file.position(offset)))
                    .getEntriesList());
        }
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
