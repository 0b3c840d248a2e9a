/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import dev.nightjar.bench.driver.ServerProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** A replicated store that does not have etcd's API. */
public abstract sealed class Rival permits NatsRival, ZooKeeperRival {
    /** Returns the name in results and reports. */
    public abstract String label();

    /** Returns the version of the server, for the report. */
    public abstract String version() throws IOException;

    /** Returns the members of a new cluster that syncs every write to disk. They are not started yet. */
    abstract List<ServerProcess> configure(Path directory, int members) throws IOException;

    /** Opens a connection to one member, or fails if the member does not serve requests yet. */
    abstract Connection connect(ServerProcess member) throws Exception;
}
