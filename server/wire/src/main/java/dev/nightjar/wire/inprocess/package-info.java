/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * A transport that calls gRPC handlers in the same JVM, for embedded servers. Start with
 * {@link dev.nightjar.wire.inprocess.InProcessChannel}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire.inprocess;
