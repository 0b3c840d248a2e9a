/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import dev.nightjar.mvcc.stamp.Author;

/**
 * The identity behind a request. Stored in the Raft log with requests that are authorized at apply time.
 *
 * @param user the user name; empty if the request has no credentials
 * @param authRevision the auth revision for which the credentials are valid; 0 without credentials
 * @param origin the author of the caller's writes, unless that is the user
 */
public record Caller(String user, long authRevision, Author origin) {
    /** A caller without credentials. */
    public static final Caller ANONYMOUS = new Caller("", 0);

    public Caller(String user, long authRevision) {
        this(user, authRevision, Author.UNKNOWN);
    }

    public Caller withOrigin(Author author) {
        return new Caller(user, authRevision, author);
    }

    /** Returns the author of the caller's writes. */
    public Author author() {
        return origin.isKnown() || user.isEmpty() ? origin : Author.user(user);
    }
}
