/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.auth;

/**
 * The identity behind a request. Stored in the Raft log with requests that are authorized at apply time.
 *
 * @param user the user name; empty if the request has no credentials
 * @param authRevision the auth revision for which the credentials are valid; 0 without credentials
 */
public record Caller(String user, long authRevision) {
    /** A caller without credentials. */
    public static final Caller ANONYMOUS = new Caller("", 0);
}
