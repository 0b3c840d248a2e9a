/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.watch.stats;

/**
 * The client of a watch stream.
 *
 * @param user empty without authentication
 * @param subscription whether the stream serves a subscription instead of a Watch call
 * @param keysOnly whether values are omitted from the events
 */
public record ClientInfo(String address, String user, boolean subscription, boolean keysOnly) {
    /** Stands for the server itself. */
    public static final ClientInfo INTERNAL = new ClientInfo("", "", false, false);
}
