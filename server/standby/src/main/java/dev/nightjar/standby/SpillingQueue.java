/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby;

import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/** A queue of messages that spills to a temporary file when its share of the heap is full. Thread-safe. */
final class SpillingQueue implements AutoCloseable {

    /** The file may take this fraction (1/n) of the free disk space. */
    private static final int DISK_DIVISOR = 8;

    private final Path path;
    private final long maxHeapBytes;
    private final long maxFileBytes;

    /** Older than all messages in the file. */
    private final Queue<byte[]> heap = new ArrayDeque<>();

    private long heapBytes;
    private @Nullable FileChannel file;
    private long fileLimit;
    private long readOffset;
    private long writeOffset;

    /** @param maxFileBytes counts all messages since the file was last empty */
    SpillingQueue(Path path, long maxHeapBytes, long maxFileBytes) {
        this.path = path;
        this.maxHeapBytes = maxHeapBytes;
        this.maxFileBytes = maxFileBytes;
    }

    /** Adds a message, or returns false if the queue is full. The earlier messages survive a failure. */
    synchronized boolean offer(byte[] message) throws IOException {
        if (file == null && (heap.isEmpty() || heapBytes + message.length <= maxHeapBytes)) {
            heap.add(message);
            heapBytes += message.length;
            return true;
        }
        FileChannel channel = file != null ? file : open();
        if (writeOffset + Integer.BYTES + message.length > fileLimit) {
            return false;
        }
        ByteBuffer[] record = {ByteBuffer.allocate(Integer.BYTES).putInt(0, message.length), ByteBuffer.wrap(message)};
        channel.position(writeOffset);
        while (record[0].hasRemaining() || record[1].hasRemaining()) {
            var _ = channel.write(record);
        }
        writeOffset = channel.position();
        return true;
    }

    private FileChannel open() throws IOException {
        Path directory = path.resolveSibling(".");
        OwnerOnlyFiles.createDirectories(directory);
        fileLimit = Math.min(maxFileBytes, Files.getFileStore(directory).getUsableSpace() / DISK_DIVISOR);
        readOffset = 0;
        writeOffset = 0;
        file = OwnerOnlyFiles.open(
                path,
                StandardOpenOption.CREATE,
                StandardOpenOption.TRUNCATE_EXISTING,
                StandardOpenOption.READ,
                StandardOpenOption.WRITE,
                StandardOpenOption.DELETE_ON_CLOSE);
        return file;
    }

    /** Removes the oldest message, or returns null if there is none. */
    synchronized byte @Nullable [] poll() throws IOException {
        byte[] message = heap.poll();
        if (message != null) {
            heapBytes -= message.length;
            return message;
        }
        if (file != null && readOffset < writeOffset) {
            message = read(file, read(file, Integer.BYTES).getInt(0)).array();
        }
        if (readOffset == writeOffset) {
            close();
        }
        return message;
    }

    private ByteBuffer read(FileChannel channel, int bytes) throws IOException {
        ByteBuffer buffer = ByteBuffer.allocate(bytes);
        while (buffer.hasRemaining()) {
            if (channel.read(buffer, readOffset + buffer.position()) < 0) {
                throw new EOFException(path + " has been truncated");
            }
        }
        readOffset += bytes;
        return buffer;
    }

    /** Deletes the file. */
    @Override
    public synchronized void close() throws IOException {
        FileChannel open = file;
        file = null;
        if (open != null) {
            open.close();
        }
    }
}
