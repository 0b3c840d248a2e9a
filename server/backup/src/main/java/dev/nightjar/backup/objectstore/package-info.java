/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The places where an archive can be stored. */
@NullMarked
package dev.nightjar.backup.objectstore;

import org.jspecify.annotations.NullMarked;
