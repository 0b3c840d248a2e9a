/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The time and the author of a revision, as log entries, records and backups hold them. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.stamp;
