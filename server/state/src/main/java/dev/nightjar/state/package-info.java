/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Utilities shared by the state machine and the server: the errors of the etcd API
 * ({@link dev.nightjar.state.ApiError}), bounded protobuf parsing ({@link dev.nightjar.state.ProtoParser}) and JSON
 * string escaping. Depends on no other package of this module.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.state;
