/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Path;

/** A list of relative paths, which may exceed the heap. Not thread-safe. */
final class NameLog implements Closeable {
    private final Spool spool;
    private long count;

    /** Takes a relative path. */
    interface Visitor {
        void visit(Path name) throws IOException;
    }

    NameLog(Path directory) throws IOException {
        spool = new Spool(directory);
    }

    void add(Path name) throws IOException {
        spool.output().writeUTF(name.toString());
        count++;
    }

    void forEach(Visitor visitor) throws IOException {
        DataInputStream input = spool.input(0);
        for (long i = 0; i < count; i++) {
            visitor.visit(Path.of(input.readUTF()));
        }
    }

    void clear() throws IOException {
        spool.truncate(0);
        count = 0;
    }

    @Override
    public void close() throws IOException {
        spool.close();
    }
}
