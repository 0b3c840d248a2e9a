/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

/** The others have removed this member: it has to end, and its files are of no more use. */
public final class MemberRemovedException extends Exception {
    private static final long serialVersionUID = 1L;

    public MemberRemovedException() {
        super("the member has been permanently removed from the cluster");
    }
}
