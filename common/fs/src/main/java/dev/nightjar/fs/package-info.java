/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * File system access for the Raft log and the store. All their I/O goes through
 * {@link dev.nightjar.fs.FileSystem}, so tests can inject faults and simulate power loss.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.fs;
