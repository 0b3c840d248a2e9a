/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The HTTP/1.1 and WebSocket server. Internal to the wire module. Start with
 * {@link dev.nightjar.wire.http1.Http1ServerHandler}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire.http1;
