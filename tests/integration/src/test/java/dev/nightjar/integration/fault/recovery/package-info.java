/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Startup and recovery tests: bad configuration, corrupt or newer files, full or frozen disks, and members that catch
 * up after an outage.
 */
@NullMarked
package dev.nightjar.integration.fault.recovery;

import org.jspecify.annotations.NullMarked;
