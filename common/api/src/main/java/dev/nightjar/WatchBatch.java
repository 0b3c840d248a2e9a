/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import java.util.List;

/**
 * The events of one or more whole revisions.
 *
 * @param revision the watch has now received all its events up to this revision; resume from {@code revision + 1}
 * @param events in revision order; empty only in a {@linkplain Watch#withProgress progress notification}
 */
public record WatchBatch(long revision, List<Event> events) {
    /** Copies the list. */
    public WatchBatch {
        events = List.copyOf(events);
    }
}
