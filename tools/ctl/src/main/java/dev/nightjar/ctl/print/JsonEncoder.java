/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.print;

import com.google.gson.JsonPrimitive;
import com.google.gson.stream.JsonWriter;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.Message;
import java.io.IOException;
import java.math.BigInteger;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Writes protobuf messages as Go's {@code encoding/json} does. Not thread-safe.
 *
 * <p>Fields appear in field-number order under their proto names, and default values are omitted. Integers and enums
 * are JSON numbers, and bytes are base64. A oneof field is nested in an object named after the oneof.
 */
final class JsonEncoder {

    private final JsonWriter writer;
    private final Set<String> hexFields;
    private final Map<Descriptor, List<FieldDescriptor>> sortedFields = new HashMap<>();

    /**
     * Creates an encoder.
     *
     * @param hexFields names of integer fields to write as hexadecimal strings
     */
    JsonEncoder(JsonWriter writer, Set<String> hexFields) {
        this.writer = writer;
        this.hexFields = hexFields;
    }

    JsonWriter writer() {
        return writer;
    }

    void message(Message message) throws IOException {
        writer.beginObject();
        fields(message);
        writer.endObject();
    }

    /** Like {@link #message}, but without an object around a oneof field of the outermost message. */
    void flatMessage(Message message) throws IOException {
        writer.beginObject();
        for (Map.Entry<FieldDescriptor, Object> entry : message.getAllFields().entrySet()) {
            property(entry.getKey(), entry.getValue());
        }
        writer.endObject();
    }

    /** Writes the fields of a message into the currently open object. */
    void fields(Message message) throws IOException {
        for (FieldDescriptor field : sortedFields.computeIfAbsent(message.getDescriptorForType(), JsonEncoder::sort)) {
            Object value = valueIfSet(message, field);
            if (value == null) {
                continue;
            }
            OneofDescriptor oneof = field.getRealContainingOneof();
            if (oneof == null) {
                property(field, value);
            } else {
                writer.name(capitalize(oneof.getName()));
                writer.beginObject();
                property(field, value);
                writer.endObject();
            }
        }
    }

    /** Writes a repeated field into the currently open object, unless it is empty. */
    void array(String name, Iterator<? extends Message> elements) throws IOException {
        if (elements.hasNext()) {
            writer.name(name).beginArray();
            while (elements.hasNext()) {
                message(elements.next());
            }
            writer.endArray();
        }
    }

    private static List<FieldDescriptor> sort(Descriptor type) {
        return type.getFields().stream()
                .sorted(Comparator.comparingInt(FieldDescriptor::getNumber))
                .toList();
    }

    /** Reads a scalar once. {@code getAllFields} reads it twice by reflection, which takes a fifth of a large listing's time. */
    private static @Nullable Object valueIfSet(Message message, FieldDescriptor field) {
        if (field.hasPresence()) {
            return message.hasField(field) ? message.getField(field) : null;
        }
        Object value = message.getField(field);
        return value.equals(field.isRepeated() ? List.of() : field.getDefaultValue()) ? null : value;
    }

    /** Writes bytes as a base64 string. */
    void bytes(ByteString bytes) throws IOException {
        // Base64 needs no escapes, so the writer need not search for them.
        writer.jsonValue('"' + Base64.getEncoder().encodeToString(bytes.toByteArray()) + '"');
    }

    /** Writes a string with Go's HTML-safe escaping, which affects fewer characters than Gson's. */
    void text(String text) throws IOException {
        String json = new JsonPrimitive(text).toString();
        writer.jsonValue(json.replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026"));
    }

    private void property(FieldDescriptor field, Object value) throws IOException {
        writer.name(field.getName());
        if (field.isRepeated()) {
            writer.beginArray();
            for (@Nullable Object element : (List<?>) value) {
                if (element != null) {
                    value(field, element);
                }
            }
            writer.endArray();
        } else {
            value(field, value);
        }
    }

    private void value(FieldDescriptor field, Object value) throws IOException {
        switch (field.getJavaType()) {
            case MESSAGE -> message((Message) value);
            case STRING -> text((String) value);
            case BYTE_STRING -> bytes((ByteString) value);
            case BOOLEAN -> writer.value((boolean) value);
            case ENUM -> writer.value(((EnumValueDescriptor) value).getNumber());
            case INT, LONG -> number(field, ((Number) value).longValue());
            case FLOAT, DOUBLE ->
                throw new IllegalArgumentException("the API has no field like " + field.getFullName());
        }
    }

    private void number(FieldDescriptor field, long value) throws IOException {
        if (hexFields.contains(field.getName())) {
            writer.value(Formats.hexId(value));
        } else if (field.getType() == FieldDescriptor.Type.UINT64) {
            writer.value(new BigInteger(Long.toUnsignedString(value)));
        } else if (field.getType() == FieldDescriptor.Type.UINT32) {
            writer.value(value & 0xffff_ffffL);
        } else {
            writer.value(value);
        }
    }

    private static String capitalize(String name) {
        return Character.toUpperCase(name.charAt(0)) + name.substring(1);
    }
}
