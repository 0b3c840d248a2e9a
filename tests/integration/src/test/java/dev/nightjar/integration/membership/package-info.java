/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Discovery, joins, learners and removals, also during faults. Start with {@code MemberChangeTest}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.membership;
