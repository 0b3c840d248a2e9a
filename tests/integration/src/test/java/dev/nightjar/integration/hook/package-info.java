/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Tests of {@code ctl subscribe} with a program or a directory. Start with {@link dev.nightjar.integration.hook.HookRoundsTest}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.hook;
