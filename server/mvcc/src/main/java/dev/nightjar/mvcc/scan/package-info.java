/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Reports on a key range, built in bounded steps from a {@link dev.nightjar.mvcc.ChangeScan}:
 * {@link dev.nightjar.mvcc.scan.UsageScan} measures its space, and {@link dev.nightjar.mvcc.scan.LogScan}
 * lists its changes.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.mvcc.scan;
