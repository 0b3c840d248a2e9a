/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.function.Consumer;

/**
 * Measures the JSON of one message by producing and discarding it, so that the size cannot differ from what is sent
 * later. Used by one thread at a time.
 */
final class JsonMeter {
    private final JsonAnswer json;
    private long size;

    /** @param json an unused converter like the one that will write the message */
    JsonMeter(JsonAnswer json) {
        this.json = json;
        count(0, json::beginMessage);
    }

    /** Consumes the next bytes of the message, without its prefix, as {@link JsonAnswer#write} does. */
    void add(ByteBuf fields) {
        count(fields.readableBytes() * 3 / 2, out -> json.write(fields, out));
    }

    /** Ends the message and returns the size of its JSON. */
    long finish() {
        count(0, json::endMessage);
        return size;
    }

    private void count(int expectedBytes, Consumer<ByteBuf> writer) {
        ByteBuf scratch = Unpooled.buffer(expectedBytes);
        try {
            writer.accept(scratch);
            size += scratch.readableBytes();
        } finally {
            scratch.release();
        }
    }
}
