/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import java.util.Objects;

/**
 * Converts between objects and stored values. Implementations have to be thread-safe.
 *
 * <pre>{@code
 * Codec<Order> orders = Codec.text(json::writeValueAsString, text -> json.readValue(text, Order.class));
 * }</pre>
 *
 * @param <V> the type of the objects
 */
public interface Codec<V> {
    /** Text in UTF-8. */
    Codec<String> STRING = text(text -> text, text -> text);

    /** A decimal number. White space around it is ignored. */
    Codec<Long> LONG = text(String::valueOf, text -> Long.valueOf(text.strip()));

    /** Bytes as they are. */
    Codec<Bytes> BYTES = new Codec<>() {
        @Override
        public Bytes encode(Bytes value) {
            return value;
        }

        @Override
        public Bytes decode(Bytes stored) {
            return stored;
        }
    };

    /** Returns the stored form of an object, or throws an unchecked exception. */
    Bytes encode(V value);

    /** Returns the object for a stored value, or throws an unchecked exception. */
    V decode(Bytes stored);

    /**
     * A function that may throw, as those of JSON libraries do.
     *
     * @param <T> the type of the argument
     * @param <R> the type of the result
     */
    @FunctionalInterface
    interface Converter<T, R> {
        /**
         * Returns the result, which must not be null.
         *
         * @throws Exception if the argument cannot be converted
         */
        R convert(T value) throws Exception;
    }

    /** Returns a codec for a text format in UTF-8. It throws {@link IllegalArgumentException} if a converter fails. */
    static <V> Codec<V> text(Converter<V, String> format, Converter<String, V> parse) {
        return new Codec<>() {
            @Override
            public Bytes encode(V value) {
                return Bytes.of(apply(format, value));
            }

            @Override
            public V decode(Bytes stored) {
                return apply(parse, stored.toString());
            }
        };
    }

    private static <T, R> R apply(Converter<T, R> converter, T value) {
        try {
            return Objects.requireNonNull(converter.convert(value), "the result is null");
        } catch (Exception e) {
            throw new IllegalArgumentException(
                    "cannot convert the value: " + e.getClass().getName(), e);
        }
    }
}
