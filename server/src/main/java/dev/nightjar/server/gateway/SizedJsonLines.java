/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.gateway;

import io.netty.buffer.ByteBuf;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Converts the messages of a stream to lines of JSON in bounded steps, and knows the size of a line from its first
 * byte on. That lets a line of any size be one HTTP/1.1 chunk without being in memory. Used by one thread at a time.
 *
 * <pre>
 *   the message                   the size of its line
 *   ends within the step          is seen in the output
 *   is all there, but ends later  is measured first, in as many steps as that takes
 *   still arrives in parts        was measured by its sender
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

    /** @param stepBytes how much of the input one step converts, and how much it measures */
    SizedJsonLines(JsonAnswer json, Supplier<JsonMeter> meters, int stepBytes) {
        this.json = json;
        this.meters = meters;
        this.stepBytes = stepBytes;
    }

    /**
     * Does one step.
     *
     * @param in all bytes of the stream that have arrived and are not converted
     * @param lastLineBytes the size of the line of the last message of {@code in}, if that message is incomplete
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

    /** How many bytes of the last line are still to be written; 0 between lines. */
    long missingBytes() {
        return missingBytes;
    }

    /** Finds the size of the next line if it is needed; returns whether the line can begin. */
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
