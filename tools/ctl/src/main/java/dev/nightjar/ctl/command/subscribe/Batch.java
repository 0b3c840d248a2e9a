/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import org.jspecify.annotations.Nullable;

/**
 * Whole transactions and snapshots, in order, and the position after them. Not thread-safe.
 *
 * @param responses null if there were only bookmarks
 */
record Batch(@Nullable Spool responses, Position position) implements Closeable {

    /** Takes the responses of a batch. */
    interface Visitor {
        void visit(SubscribeResponse response) throws IOException;
    }

    void forEach(Visitor visitor) throws IOException {
        if (responses == null) {
            return;
        }
        InputStream input = responses.input(0);
        for (var response = SubscribeResponse.parseDelimitedFrom(input);
                response != null;
                response = SubscribeResponse.parseDelimitedFrom(input)) {
            visitor.visit(response);
        }
    }

    @Override
    public void close() throws IOException {
        if (responses != null) {
            responses.close();
        }
    }
}
