/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The memory pools of a server, and the check that an imported or restored state fits into them. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bootstrap.memory;
