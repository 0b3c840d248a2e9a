/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

/** Version constants. */
public final class Version {
    public static final String NIGHTJAR = "0.6.0";

    /** The etcd release that Nightjar is compatible with, reported to clients as the server version. */
    public static final String ETCD = "3.7.3";

    private Version() {}
}
