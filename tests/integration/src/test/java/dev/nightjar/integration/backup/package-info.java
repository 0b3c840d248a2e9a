/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Snapshot save and restore, including migration between etcd and Nightjar, and the continuous backup. Start reading at
 * {@code RoundTripTest} or {@code BackupRound}.
 */
@NullMarked
package dev.nightjar.integration.backup;

import org.jspecify.annotations.NullMarked;
