/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core;

import com.google.protobuf.InvalidProtocolBufferException;

/** A request has more elements than its limit allows; see {@link ProtoParser}. */
public final class TooManyElementsException extends InvalidProtocolBufferException {
    private static final long serialVersionUID = 1;

    TooManyElementsException(int maxElements) {
        super("message has more than " + maxElements + " elements");
    }
}
