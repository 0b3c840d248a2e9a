/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Checks the generated descriptors against etcd's API, and that the .proto files are documented. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.proto;
