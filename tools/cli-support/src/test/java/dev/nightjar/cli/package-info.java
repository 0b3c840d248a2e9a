/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of the command-line conventions. The modules that use them test the help texts and error messages. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.cli;
