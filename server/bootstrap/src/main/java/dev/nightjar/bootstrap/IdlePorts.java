/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.wire.EventLoops;
import dev.nightjar.wire.HttpHandler;
import dev.nightjar.wire.server.WireServer.ListenException;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Opens the ports that a member serves while it has no cluster. Each method returns the action that closes its port. */
public interface IdlePorts {
    /** @param onCaller receives the advertised URLs of each member that dials, on an event loop */
    Runnable openPeerPort(EventLoops loops, HttpHandler handler, Consumer<List<ServerUrl>> onCaller)
            throws ConfigException, ListenException;

    /** @param reason why the member is not ready; called on an event loop */
    Runnable openMonitoring(Supplier<String> reason) throws ConfigException, ListenException;
}
