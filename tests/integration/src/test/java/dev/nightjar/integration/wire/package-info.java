/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Interoperability tests of the gRPC transport with third-party clients, whose sources are in {@code tests/integration/clients}.
 * Start with {@code WireClientsTest}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.wire;
