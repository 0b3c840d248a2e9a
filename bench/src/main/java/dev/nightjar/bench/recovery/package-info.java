/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Scenarios that kill a server, measure the time until it or its cluster serves again, and check that nothing was lost.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.recovery;
