/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.WireFormat;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.wire.HttpCall;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Server-Sent Events for the responses of {@code Subscribe}.
 *
 * <pre>
 *   event: changes
 *   data: {"resume_revision":"7","resume_token":"AAF3…","changes":{"events":[…]}}
 *   id: AAF3…
 * </pre>
 *
 * <p>A browser's {@code EventSource} reconnects when a response ends, but never after a status other than 200. Errors
 * that a retry can resolve are therefore sent as a {@code failure} event.
 */
record EventStreamFormat(BytesEncoding encoding) implements ResponseFormat {

    static final String CONTENT_TYPE = "text/event-stream";

    /** {@code no-transform} and {@code X-Accel-Buffering} keep proxies from compressing and buffering the stream. */
    private static final Map<String, String> HEADERS = Map.of(
            "Cache-Control", "no-store, no-transform", "X-Accel-Buffering", "no", "X-Content-Type-Options", "nosniff");

    /** Sets the client's reconnection delay, in milliseconds. */
    private static final String RETRY = "retry: 1000\n\n";

    @Override
    public JsonResponseEncoder newEncoder() {
        return new JsonResponseEncoder(SubscribeResponse.getDescriptor(), new EventEnvelope(), encoding);
    }

    @Override
    public boolean isLineDelimited() {
        return false;
    }

    @Override
    public void begin(HttpCall http) {
        http.sendHeaders(200, CONTENT_TYPE, HEADERS);
        http.send(Unpooled.copiedBuffer(RETRY, StandardCharsets.US_ASCII));
    }

    @Override
    public boolean isHttpError(Status status) {
        return switch (status.getCode()) {
            case INVALID_ARGUMENT, UNAUTHENTICATED, PERMISSION_DENIED -> true;
            default -> false;
        };
    }

    @Override
    public String errorBody(Status status) {
        return JsonResponseWriter.errorBody(status).toString();
    }

    @Override
    public String errorTrailer(Status status) {
        return "event: failure\ndata: " + errorBody(status) + "\n\n";
    }

    /** Derives the name and ID of an event from the start of its message, whose fields are in numerical order. */
    private static final class EventEnvelope implements JsonResponseEncoder.Envelope {

        /** Enough for the revision, the token and the tag of the kind. */
        private static final int MAX_HEAD_BYTES = 64;

        private String idLine = "";

        @Override
        public @Nullable String prefix(ByteBuf start, long messageBytes) {
            int headBytes = (int) Math.min(messageBytes, MAX_HEAD_BYTES);
            if (start.readableBytes() < headBytes) {
                return null;
            }
            try {
                FieldDescriptor kind = readHead(
                        CodedInputStream.newInstance(ByteBufUtil.getBytes(start, start.readerIndex(), headBytes)));
                return "event: " + kind.getName() + "\ndata: ";
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        /** Sets {@link #idLine} and returns the kind of the message. */
        private FieldDescriptor readHead(CodedInputStream head) throws IOException {
            idLine = "";
            int field = WireFormat.getTagFieldNumber(head.readTag());
            while (field == SubscribeResponse.RESUME_REVISION_FIELD_NUMBER
                    || field == SubscribeResponse.RESUME_TOKEN_FIELD_NUMBER) {
                if (field == SubscribeResponse.RESUME_TOKEN_FIELD_NUMBER) {
                    idLine = "id: " + head.readString() + "\n";
                } else {
                    var _ = head.readInt64();
                }
                field = WireFormat.getTagFieldNumber(head.readTag());
            }
            if (field == SubscribeResponse.RESET_FIELD_NUMBER) {
                // A client that is cut off during the snapshot needs a new one.
                idLine = "id: " + SubscribeQuery.NO_POSITION + "\n";
            }
            return Objects.requireNonNull(SubscribeResponse.getDescriptor().findFieldByNumber(field));
        }

        @Override
        public String suffix() {
            return "\n" + idLine + "\n";
        }
    }
}
