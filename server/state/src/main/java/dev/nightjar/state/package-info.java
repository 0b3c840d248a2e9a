/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The deterministic state machine. Start with {@link dev.nightjar.state.apply.Applier}.
 *
 * <p>This package has only what its sub-packages and the server share: the errors of the etcd API
 * ({@link dev.nightjar.state.ApiError}) and bounded protobuf parsing ({@link dev.nightjar.state.ProtoParser}).
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.state;
