/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The local cache, built on subscriptions. Start with {@link dev.nightjar.rpc.cache.SubscribedCache}. */
@NullMarked
package dev.nightjar.rpc.cache;

import org.jspecify.annotations.NullMarked;
