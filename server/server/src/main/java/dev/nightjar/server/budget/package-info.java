/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The division of memory and file descriptors; see {@link dev.nightjar.server.budget.ResourceBudget}. */
@NullMarked
package dev.nightjar.server.budget;

import org.jspecify.annotations.NullMarked;
