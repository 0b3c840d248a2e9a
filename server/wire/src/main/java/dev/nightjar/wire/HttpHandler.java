/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.wire;

/** Serves all requests on a port that are not gRPC. */
@FunctionalInterface
public interface HttpHandler {

    /** Called on the event loop when the request headers have arrived. The response may be sent later. */
    void handle(HttpExchange exchange);
}
