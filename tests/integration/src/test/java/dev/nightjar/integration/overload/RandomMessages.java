/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import java.util.Arrays;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Generates random messages from a protobuf descriptor. Keys, names, IDs and revisions come from small pools, so that
 * requests often hit existing state. Not thread-safe.
 */
final class RandomMessages {
    private static final List<ByteString> KEYS = List.of(
            ByteString.EMPTY,
            ByteString.copyFrom(new byte[1]),
            ByteString.copyFromUtf8("a"),
            ByteString.copyFromUtf8("b"),
            ByteString.copyFromUtf8("c"),
            ByteString.copyFrom(new byte[] {(byte) 0xff}));

    /** User and role names. Also used as passwords, so that some logins succeed. */
    private static final List<String> NAMES = List.of("", "root", "u", "v", "r", "\ud83d\ude00", "x".repeat(80));

    private static final long[] EDGE_VALUES = {-1, Long.MIN_VALUE, Long.MAX_VALUE, Integer.MAX_VALUE, 1L << 32};
    private static final int MAX_DEPTH = 5;
    private static final int LARGE_BYTES = 100_000;

    private final RandomGenerator random;
    private long revision = 1;

    RandomMessages(RandomGenerator random) {
        this.random = random;
    }

    /** Sets the store revision around which random numbers cluster. */
    void setRevision(long newRevision) {
        revision = newRevision;
    }

    /** Returns a serialized random message, which is occasionally truncated, corrupted or replaced by noise. */
    byte[] bytes(Descriptor type) {
        byte[] bytes = message(type, 0).toByteArray();
        return switch (random.nextInt(12)) {
            case 0 -> noise(random.nextInt(40));
            case 1 -> Arrays.copyOf(bytes, random.nextInt(bytes.length + 1));
            case 2 -> flipRandomBit(bytes);
            default -> bytes;
        };
    }

    private byte[] noise(int length) {
        byte[] noise = new byte[length];
        random.nextBytes(noise);
        return noise;
    }

    private byte[] flipRandomBit(byte[] bytes) {
        if (bytes.length > 0) {
            bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
        }
        return bytes;
    }

    private Message message(Descriptor type, int depth) {
        DynamicMessage.Builder message = DynamicMessage.newBuilder(type);
        for (FieldDescriptor field : type.getFields()) {
            if (field.getContainingOneof() == null && random.nextInt(3) > 0) {
                fill(message, field, depth);
            }
        }
        for (OneofDescriptor oneof : type.getOneofs()) {
            if (random.nextInt(20) > 0) {
                fill(message, oneof.getField(random.nextInt(oneof.getFieldCount())), depth);
            }
        }
        return message.build();
    }

    private void fill(DynamicMessage.Builder message, FieldDescriptor field, int depth) {
        if (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE && depth == MAX_DEPTH) {
            return;
        }
        if (field.isRepeated()) {
            for (int i = random.nextInt(4); i > 0; i--) {
                message.addRepeatedField(field, value(field, depth));
            }
        } else {
            message.setField(field, value(field, depth));
        }
    }

    private Object value(FieldDescriptor field, int depth) {
        return switch (field.getJavaType()) {
            case INT -> (int) number();
            case LONG -> number();
            case FLOAT -> (float) number();
            case DOUBLE -> (double) number();
            case BOOLEAN -> random.nextBoolean();
            case STRING -> NAMES.get(random.nextInt(NAMES.size()));
            case BYTE_STRING ->
                random.nextInt(200) == 0
                        ? ByteString.copyFrom(new byte[random.nextInt(LARGE_BYTES)])
                        : KEYS.get(random.nextInt(KEYS.size()));
            case ENUM -> enumValue(field);
            case MESSAGE -> message(field.getMessageType(), depth + 1);
        };
    }

    private EnumValueDescriptor enumValue(FieldDescriptor field) {
        int count = field.getEnumType().getValues().size();
        int number = random.nextInt(count + (random.nextInt(10) == 0 ? 3 : 0));
        return field.getEnumType().findValueByNumberCreatingIfUnknown(number);
    }

    private long number() {
        return switch (random.nextInt(8)) {
            case 0 -> EDGE_VALUES[random.nextInt(EDGE_VALUES.length)];
            case 1, 2, 3 -> revision + 2 - random.nextInt(12);
            default -> random.nextInt(8);
        };
    }
}
