/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Client-side access to a cluster: endpoints, TLS, authentication, key ranges and error mapping. Start with
 * {@link dev.nightjar.ctl.connection.Connection}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.connection;
