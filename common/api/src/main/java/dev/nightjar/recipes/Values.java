/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.NightjarException;

/** Checks the names and decodes the values of the recipes that keep data under a prefix. */
final class Values {
    private Values() {}

    /** Returns a name with a final slash. */
    static String prefix(String name) {
        if (name.isEmpty()) {
            throw new IllegalArgumentException("the name is empty");
        }
        return name.endsWith("/") ? name : name + "/";
    }

    /** Throws an exception that names the key, but not the value, which may be a secret. */
    static <V> V decode(Codec<V> codec, Bytes key, Bytes value) {
        try {
            return codec.decode(value);
        } catch (RuntimeException e) {
            throw new NightjarException("the codec cannot decode the value of \"" + key + "\"", e);
        }
    }
}
