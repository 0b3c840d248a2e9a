/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Opens the data that earlier releases have written. Start with {@code RecordedDataTest}.
 * {@code ReleaseRecorder} creates each {@code DataSet}.
 */
@NullMarked
package dev.nightjar.integration.upgrade;

import org.jspecify.annotations.NullMarked;
