/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.gateway;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import com.google.gson.Strictness;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.MalformedJsonException;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.grpc.Status;
import io.grpc.StatusException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Reader;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/** Converts one JSON object to a protobuf request. Thread-safe. */
final class JsonRequestParser {
    private static final JsonFormat.Parser PARSER = JsonFormat.parser().ignoringUnknownFields();

    /** Truncates parser errors, which can quote the input. */
    private static final int MAX_REASON_LENGTH = 200;

    private JsonRequestParser() {}

    static Message parse(ByteBuf json, Message prototype) throws StatusException {
        Message.Builder request = prototype.newBuilderForType();
        Supplier<Reader> text = readers(json);
        try {
            checkSyntax(text.get());
            try {
                PARSER.merge(text.get(), request);
            } catch (InvalidProtocolBufferException _) { // any other error occurs again
                PARSER.merge(withUnwrappedBase64(text.get(), request.getDescriptorForType()), request.clear());
            }
        } catch (IOException e) {
            throw Status.INVALID_ARGUMENT
                    .withDescription("malformed request: " + reason(e))
                    .withCause(e)
                    .asException();
        }
        return request.build();
    }

    /** Tools wrap base64 at 76 columns. Go's decoder ignores line breaks, and that of {@link JsonFormat} rejects them. */
    private static String withUnwrappedBase64(Reader json, Descriptor type) {
        JsonElement message = JsonParser.parseReader(json);
        unwrapBase64(message, type);
        return message.toString();
    }

    private static void unwrapBase64(JsonElement element, Descriptor type) {
        if (element instanceof JsonArray messages) {
            messages.forEach(message -> unwrapBase64(message, type));
        } else if (element instanceof JsonObject message) {
            for (FieldDescriptor field : type.getFields()) {
                for (String name : Set.copyOf(List.of(field.getName(), field.getJsonName()))) {
                    message.asMap().computeIfPresent(name, (_, value) -> unwrapBase64(value, field));
                }
            }
        }
    }

    private static JsonElement unwrapBase64(JsonElement value, FieldDescriptor field) {
        if (field.getType() == FieldDescriptor.Type.MESSAGE) {
            unwrapBase64(value, field.getMessageType());
        } else if (field.getType() == FieldDescriptor.Type.BYTES && value instanceof JsonPrimitive base64) {
            return new JsonPrimitive(base64.getAsString().replace("\r", "").replace("\n", ""));
        } else if (field.isRepeated() && value instanceof JsonArray values) {
            values.asList().replaceAll(element -> unwrapBase64(element, field));
        }
        return value;
    }

    /**
     * {@link JsonFormat} also accepts comments, other quotes and other separators, which would hide any number of
     * values from the limit in {@link JsonObjectSplitter}. This pass builds no tree.
     */
    private static void checkSyntax(Reader json) throws IOException {
        JsonReader strict = new JsonReader(json);
        strict.setStrictness(Strictness.STRICT);
        try {
            strict.skipValue();
        } catch (MalformedJsonException e) {
            // Gson's message would advise the client to enable lenient parsing.
            throw new MalformedJsonException("invalid JSON at " + strict.getPath());
        }
    }

    /**
     * Returns a source of readers of a request. A decoding reader allocates 8 KiB, so a small request is decoded once, into a
     * string. A large one has no memory reserved for such a copy.
     */
    private static Supplier<Reader> readers(ByteBuf json) {
        if (json.readableBytes() > JsonRequestReader.MAX_INLINE_BYTES) {
            return () -> new InputStreamReader(new ByteBufInputStream(json.duplicate()), StandardCharsets.UTF_8);
        }
        String text = json.toString(StandardCharsets.UTF_8);
        return () -> new StringReader(text);
    }

    /** Returns the first line of the root cause's message, truncated. */
    private static String reason(Throwable failure) {
        Throwable root = failure;
        while (root.getCause() != null) {
            root = root.getCause();
        }
        String text = String.valueOf(root.getMessage()).lines().findFirst().orElse("");
        return text.substring(0, Math.min(text.length(), MAX_REASON_LENGTH));
    }
}
