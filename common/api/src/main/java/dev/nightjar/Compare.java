/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.Objects;

/**
 * A condition of a {@linkplain Op.Txn transaction}. It must hold for every key in the range. For a missing key the
 * numeric fields are 0, and any comparison of the value is false.
 *
 * @param range the keys to test
 * @param field what to compare
 * @param relation how the field has to relate to the operand
 * @param number the operand for a numeric field
 * @param value the operand for {@link Field#VALUE}
 */
public record Compare(KeyRange range, Field field, Relation relation, long number, Bytes value) {
    /** A field of a {@link KeyValue}. */
    public enum Field {
        /** {@link KeyValue#value}. */
        VALUE,
        /** {@link KeyValue#version}. */
        VERSION,
        /** {@link KeyValue#createRevision}. */
        CREATE_REVISION,
        /** {@link KeyValue#modRevision}. */
        MOD_REVISION,
        /** {@link KeyValue#leaseId}. */
        LEASE_ID
    }

    /** How the stored field relates to the operand. */
    public enum Relation {
        /** The field equals the operand. */
        EQUAL,
        /** The field differs from the operand. */
        NOT_EQUAL,
        /** The field is less than the operand. */
        LESS,
        /** The field is greater than the operand. */
        GREATER
    }

    /** Checks that no component is null. */
    public Compare {
        Objects.requireNonNull(range, "range");
        Objects.requireNonNull(field, "field");
        Objects.requireNonNull(relation, "relation");
        Objects.requireNonNull(value, "value");
    }

    /**
     * Compares a numeric field.
     *
     * @throws IllegalArgumentException for {@link Field#VALUE}
     */
    public static Compare number(KeyRange range, Field field, Relation relation, long number) {
        if (field == Field.VALUE) {
            throw new IllegalArgumentException("Field.VALUE is not numeric; use Compare.value");
        }
        return new Compare(range, field, relation, number, Bytes.EMPTY);
    }

    /** Compares the value, in the order of {@link Bytes}. */
    public static Compare value(KeyRange range, Relation relation, Bytes value) {
        return new Compare(range, Field.VALUE, relation, 0, value);
    }

    /** Holds if the key exists. */
    public static Compare exists(String key) {
        return number(KeyRange.of(key), Field.VERSION, Relation.GREATER, 0);
    }

    /** Holds if the key does not exist. */
    public static Compare absent(String key) {
        return number(KeyRange.of(key), Field.VERSION, Relation.EQUAL, 0);
    }

    /** Holds if the key exists and has this value. */
    public static Compare valueIs(String key, String value) {
        return value(KeyRange.of(key), Relation.EQUAL, Bytes.of(value));
    }

    /** Holds if the key has not changed since it was read: the condition of a compare-and-swap. */
    public static Compare unchanged(KeyValue read) {
        return number(KeyRange.of(read.key()), Field.MOD_REVISION, Relation.EQUAL, read.modRevision());
    }
}
