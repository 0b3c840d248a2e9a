/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import dev.nightjar.proto.v1.SubscribeResponse;
import org.jspecify.annotations.Nullable;

/** A point between two transactions of a subscription, and the token that resumes after it. */
record Position(long revision, String token) {
    /** Before the first snapshot. */
    static final Position NONE = new Position(0, "");

    /** Returns the position after a response, or null within a snapshot or a transaction. */
    static @Nullable Position after(SubscribeResponse response) {
        return response.getResumeToken().isEmpty()
                ? null
                : new Position(response.getResumeRevision(), response.getResumeToken());
    }

    boolean isNone() {
        return token.isEmpty();
    }
}
