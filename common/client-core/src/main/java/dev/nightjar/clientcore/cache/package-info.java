/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The local cache, built on subscriptions. Start with {@link dev.nightjar.clientcore.cache.SubscribedCache}. */
@NullMarked
package dev.nightjar.clientcore.cache;

import org.jspecify.annotations.NullMarked;
