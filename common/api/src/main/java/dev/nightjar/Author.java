/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

/**
 * The client or lease that caused a revision. The server determines it; a client cannot choose its author.
 *
 * @param kind the source of the name
 * @param name the name, truncated to 240 bytes of UTF-8
 */
public record Author(Kind kind, String name) {
    /** The source of an author's name. */
    public enum Kind {
        /** An authenticated user. */
        USER,
        /** The common name of the client's certificate, while authentication is disabled. */
        CERTIFICATE,
        /** The socket address of an anonymous client, such as {@code 10.0.0.7:51234}, or {@code local} if it has none. */
        ADDRESS,
        /** The hexadecimal ID of the lease that expired. */
        LEASE,
        /**
         * A standby copied the revision from etcd. The name is {@code etcd}, and the revision's time is when it arrived
         * at the standby.
         */
        STANDBY,
        /** A kind that is newer than this library. */
        OTHER
    }
}
