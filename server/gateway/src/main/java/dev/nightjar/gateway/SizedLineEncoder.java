/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import static dev.nightjar.wire.grpc.MessageDeframer.PREFIX_BYTES;

import dev.nightjar.gateway.JsonResponseEncoder.Meter;
import io.netty.buffer.ByteBuf;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Converts the messages of a stream to lines of JSON in bounded steps, determining the size of each line before its
 * first byte is sent. A line of any size can thus be one HTTP/1.1 chunk or WebSocket frame without being held in
 * memory. Not thread-safe.
 *
 * <p>The size of a line is determined in one of three ways:
 *
 * <ul>
 *   <li>If the message ends within the step, the whole line is in the output.
 *   <li>If the message is complete but ends later, it is measured first, in as many steps as needed.
 *   <li>If the message is still being sent in parts, the sender has measured it.
 * </ul>
 */
final class SizedLineEncoder {
    private final JsonResponseEncoder encoder;
    private final Supplier<Meter> meters;
    private final int stepBytes;

    /** Measures the next message, if that takes more than one step. */
    private @Nullable Meter meter;

    private int measuredBytes;
    private long remainingLineBytes;

    /** Creates an encoder that converts and measures at most {@code stepBytes} of input per step. */
    SizedLineEncoder(JsonResponseEncoder encoder, Supplier<Meter> meters, int stepBytes) {
        this.encoder = encoder;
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
        while (ended && (encoder.isInMessage() || sizeNextLine(in, step.readableBytes(), lastLineBytes))) {
            int read = step.readerIndex();
            int written = out.writerIndex();
            ended = encoder.writeMessage(step, out);
            remainingLineBytes = ended ? 0 : remainingLineBytes - (out.writerIndex() - written);
            in.skipBytes(step.readerIndex() - read);
        }
    }

    /** Returns the number of bytes of the current line that are still to be written; 0 between lines. */
    long remainingLineBytes() {
        return remainingLineBytes;
    }

    /** Determines the size of the next line if necessary, and returns whether the line can start. */
    private boolean sizeNextLine(ByteBuf in, int leftInStep, long lastLineBytes) {
        if (leftInStep < PREFIX_BYTES) {
            return false;
        }
        int messageBytes = in.getInt(in.readerIndex() + 1);
        if (messageBytes > in.readableBytes() - PREFIX_BYTES) {
            remainingLineBytes = lastLineBytes;
            return true;
        }
        if (messageBytes <= leftInStep - PREFIX_BYTES) {
            return true;
        }
        return measure(in.slice(in.readerIndex() + PREFIX_BYTES, messageBytes));
    }

    private boolean measure(ByteBuf message) {
        Meter current = meter == null ? meters.get() : meter;
        ByteBuf fields = message.slice(measuredBytes, Math.min(message.readableBytes() - measuredBytes, stepBytes));
        current.add(fields);
        measuredBytes += fields.readerIndex();
        if (measuredBytes < message.readableBytes()) {
            meter = current;
            return false;
        }
        remainingLineBytes = current.finish();
        meter = null;
        measuredBytes = 0;
        return true;
    }
}
