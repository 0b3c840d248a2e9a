/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import java.io.IOException;

/** A member's durable state is incomplete or contradicts the replicated log. The member must not vote again. */
public final class LostStateException extends IOException {
    private static final long serialVersionUID = 1;

    public LostStateException(String message) {
        super(message);
    }
}
