/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The one implementation of the public API. Start with {@link dev.nightjar.clientcore.store.RpcStore}. */
@NullMarked
package dev.nightjar.clientcore.store;

import org.jspecify.annotations.NullMarked;
