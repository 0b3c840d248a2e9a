/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.ExtensionRegistryLite;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.SeekableByteChannel;
import java.util.ArrayDeque;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * A queue of keys that is first filled, and then read once. What exceeds a megabyte goes to a temporary file, whose
 * failure is a {@code CtlException}. Not thread-safe.
 */
public final class KeySpool implements KeySource, AutoCloseable {
    private static final int MAX_MEMORY_BYTES = 1 << 20;
    private static final int ENTRY_OVERHEAD_BYTES = 128;
    private static final int BUFFER_BYTES = 64 << 10;

    private final Queue<KeyValue> memory = new ArrayDeque<>();
    private @Nullable SeekableByteChannel file;
    private @Nullable CodedOutputStream out;
    private @Nullable CodedInputStream in;
    private long bytes;
    private long size;

    public void add(KeyValue key) {
        size++;
        bytes += key.getSerializedSize() + ENTRY_OVERHEAD_BYTES;
        if (bytes <= MAX_MEMORY_BYTES) {
            memory.add(key);
            return;
        }
        try {
            if (out == null) {
                file = TemporaryFiles.open();
                out = CodedOutputStream.newInstance(Channels.newOutputStream(file), BUFFER_BYTES);
            }
            out.writeMessageNoTag(key);
        } catch (IOException e) {
            throw TemporaryFiles.failure(e);
        }
    }

    /** Returns the number of keys that have been added. */
    public long size() {
        return size;
    }

    @Override
    public @Nullable KeyValue next() {
        if (!memory.isEmpty() || file == null || out == null) {
            return memory.poll();
        }
        try {
            if (in == null) {
                out.flush();
                in = CodedInputStream.newInstance(Channels.newInputStream(file.position(0)), BUFFER_BYTES);
            }
            in.resetSizeCounter(); // the stream would end after 2 GiB
            return in.isAtEnd() ? null : in.readMessage(KeyValue.parser(), ExtensionRegistryLite.getEmptyRegistry());
        } catch (IOException e) {
            throw TemporaryFiles.failure(e);
        }
    }

    @Override
    public void close() {
        try {
            if (file != null) {
                file.close();
            }
        } catch (IOException e) {
            throw TemporaryFiles.failure(e);
        }
    }
}
