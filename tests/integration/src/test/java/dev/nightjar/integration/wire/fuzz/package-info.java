/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Coverage-guided fuzzing of the decoders behind the client and peer ports. Start with {@code DecoderFuzzTest}, which
 * launches Jazzer, and {@code FuzzDriver}, which Jazzer calls.
 */
@NullMarked
package dev.nightjar.integration.wire.fuzz;

import org.jspecify.annotations.NullMarked;
