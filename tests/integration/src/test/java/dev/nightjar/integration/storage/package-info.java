/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Compaction, the quota, hashes, kills, corrupt files and full disks. Start with {@code KillTest}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.storage;
