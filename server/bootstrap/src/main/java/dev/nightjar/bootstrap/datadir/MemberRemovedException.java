/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

/** Signals that this member has been removed from the cluster and must stop. */
public final class MemberRemovedException extends Exception {
    private static final long serialVersionUID = 1L;

    public MemberRemovedException() {
        super("the member has been permanently removed from the cluster");
    }
}
