/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.check;

import dev.nightjar.proto.mvccpb.Event;
import java.util.List;

/** A complete response to one watch, as seen by the client. */
public sealed interface Delivery {
    /** The watch was created. Unless it has a start revision, it starts after {@code revision}. */
    record Created(long revision) implements Delivery {}

    /** A response with events, after its fragments have been merged. */
    record Events(long headerRevision, List<Event> events) implements Delivery {
        long firstRevision() {
            return events.getFirst().getKv().getModRevision();
        }

        long lastRevision() {
            return events.getLast().getKv().getModRevision();
        }
    }

    /** A progress notification: all events up to {@code revision} have been delivered. */
    record Progress(long revision) implements Delivery {}

    /** The watch was canceled. {@code compactRevision} is 0 unless the cause was a compaction. */
    record Canceled(long compactRevision) implements Delivery {}
}
