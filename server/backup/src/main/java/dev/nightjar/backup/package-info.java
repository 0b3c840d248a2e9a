/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Continuous backup: the upload of a store to an archive, and its restore. */
@NullMarked
package dev.nightjar.backup;

import org.jspecify.annotations.NullMarked;
