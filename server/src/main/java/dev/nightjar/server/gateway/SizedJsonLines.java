/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import dev.nightjar.server.gateway.JsonAnswer.JsonMeter;
import io.netty.buffer.ByteBuf;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Converts the messages of a stream to lines of JSON in bounded steps, determining the size of each line before its
 * first byte is sent. A line of any size can thus be one HTTP/1.1 chunk without being held in memory. Not thread-safe.
 *
 * <pre>
 *   if the message                  the size of its line
 *   ends within the step            is visible in the output
 *   is complete, but ends later     is measured first, in as many steps as needed
 *   is still being sent in parts    was measured by the sender
 * </pre>
 */
final class SizedJsonLines {
    private final JsonAnswer json;
    private final Supplier<JsonMeter> meters;
    private final int stepBytes;

    /** Measures the next message, if that takes more than one step. */
    private @Nullable JsonMeter meter;

    private int measuredBytes;
    private long missingBytes;

    /** Creates an encoder that converts and measures at most {@code stepBytes} of input per step. */
    SizedJsonLines(JsonAnswer json, Supplier<JsonMeter> meters, int stepBytes) {
        this.json = json;
        this.meters = meters;
        this.stepBytes = stepBytes;
    }

    /**
     * Performs one step.
     *
     * @param in all unconverted bytes of the stream
     * @param lastLineBytes the line size of the last message in {@code in}, if that message is incomplete
     */
    void write(ByteBuf in, long lastLineBytes, ByteBuf out) {
        ByteBuf step = in.slice(in.readerIndex(), Math.min(in.readableBytes(), stepBytes));
        boolean ended = true;
        while (ended && (json.isInMessage() || sizeNext(in, step.readableBytes(), lastLineBytes))) {
            int read = step.readerIndex();
            int written = out.writerIndex();
            ended = json.writeMessage(step, out);
            missingBytes = ended ? 0 : missingBytes - (out.writerIndex() - written);
            in.skipBytes(step.readerIndex() - read);
        }
    }

    /** Returns the number of bytes of the current line that are still to be written; 0 between lines. */
    long missingBytes() {
        return missingBytes;
    }

    /** Determines the size of the next line if necessary, and returns whether the line can start. */
    private boolean sizeNext(ByteBuf in, int leftInStep, long lastLineBytes) {
        if (leftInStep < JsonAnswer.PREFIX_BYTES) {
            return false;
        }
        int messageBytes = in.getInt(in.readerIndex() + 1);
        if (messageBytes > in.readableBytes() - JsonAnswer.PREFIX_BYTES) {
            missingBytes = lastLineBytes;
            return true;
        }
        if (messageBytes <= leftInStep - JsonAnswer.PREFIX_BYTES) {
            return true;
        }
        return measure(in.slice(in.readerIndex() + JsonAnswer.PREFIX_BYTES, messageBytes));
    }

    private boolean measure(ByteBuf message) {
        JsonMeter current = meter == null ? meters.get() : meter;
        ByteBuf fields = message.slice(measuredBytes, Math.min(message.readableBytes() - measuredBytes, stepBytes));
        current.add(fields);
        measuredBytes += fields.readerIndex();
        if (measuredBytes < message.readableBytes()) {
            meter = current;
            return false;
        }
        missingBytes = current.finish();
        meter = null;
        measuredBytes = 0;
        return true;
    }
}
