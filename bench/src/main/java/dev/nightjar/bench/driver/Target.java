/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.driver;

import java.io.IOException;

/** A product or a running cluster that is measured. */
public interface Target {
    /** Returns the name in results and reports. */
    String label();

    /** Returns whether clusters are processes of this run, which scenarios may configure, kill, fill and compact. */
    boolean isLocal();

    /** Returns the version of the server, for the report. */
    String version() throws IOException, InterruptedException;

    /** Returns a cluster that serves requests, unless it is to be started manually. A remote target ignores {@code spec}. */
    Cluster open(ClusterSpec spec) throws IOException, InterruptedException;
}
