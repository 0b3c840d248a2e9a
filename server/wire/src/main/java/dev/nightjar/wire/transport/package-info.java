/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * State and base classes shared by the HTTP/1.1 and HTTP/2 servers. Internal to the wire module.
 *
 * <p>Start with {@link dev.nightjar.wire.transport.Connection}. {@link dev.nightjar.wire.transport.ResponseLimiter}
 * explains how response memory is bounded.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire.transport;
