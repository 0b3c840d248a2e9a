/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** A cluster that ages by millions of revisions. Start at {@link dev.nightjar.bench.endurance.EnduranceScenario}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.endurance;
