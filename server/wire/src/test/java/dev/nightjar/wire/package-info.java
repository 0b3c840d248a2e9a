/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Tests of the wire API. Most tests of the sub-packages use real sockets, with the grpc-java client or with
 * hand-written frames.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.wire;
