/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Static checks: dependency rules, unused settings, and references from the documentation to the code. */
@NullMarked
package dev.nightjar.integration.layering;

import org.jspecify.annotations.NullMarked;
