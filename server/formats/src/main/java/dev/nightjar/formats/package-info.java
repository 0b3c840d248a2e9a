/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The files that hold a whole state: etcd's snapshots and WAL, and the records of a continuous backup. Start at
 * {@link dev.nightjar.formats.snapshot}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.formats;
