/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.client;

/**
 * Whether a {@link NightjarClient} is connected to a working member. Requests can be made in every state except
 * {@link #CLOSED}.
 */
public enum ConnectionState {
    /** No member has passed a health check yet. */
    CONNECTING,
    /** The member in use responds, and is in contact with a quorum. */
    CONNECTED,
    /** The member is dead, hung or without a leader, and the client looks for another. Watches and caches may lag. */
    RECONNECTING,
    /** The client was closed. */
    CLOSED
}
