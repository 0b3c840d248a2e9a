/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Random;

/** A private file that is appended to and read back. It has no name on Unix, so not even a kill leaves it. Not thread-safe. */
final class Spool implements Closeable {
    private static final int BUFFER_BYTES = 64 << 10;

    private final FileChannel file;
    private final DataOutputStream output;

    Spool(Path directory) throws IOException {
        Path path = directory.resolve(".nightjar-spool-" + Long.toHexString(new Random().nextLong()));
        file = OwnerOnlyFiles.open(path, CREATE_NEW, READ, WRITE, DELETE_ON_CLOSE);
        output = new DataOutputStream(new BufferedOutputStream(Channels.newOutputStream(file), BUFFER_BYTES));
    }

    /** Returns the stream that appends. It must not be closed. */
    DataOutputStream output() {
        return output;
    }

    long size() throws IOException {
        output.flush();
        return file.size();
    }

    void truncate(long bytes) throws IOException {
        output.flush();
        file.truncate(bytes);
    }

    /** Returns a stream from an offset to the end. It need not be closed. */
    DataInputStream input(long offset) throws IOException {
        output.flush();
        InputStream input = new InputStream() {
            private long position = offset;

            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
            }

            @Override
            public int read(byte[] target, int start, int length) throws IOException {
                int count = file.read(ByteBuffer.wrap(target, start, length), position);
                position += Math.max(count, 0);
                return count;
            }
        };
        return new DataInputStream(new BufferedInputStream(input, BUFFER_BYTES));
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
