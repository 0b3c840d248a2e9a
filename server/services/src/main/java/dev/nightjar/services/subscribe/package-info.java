/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The Subscription service: a snapshot from the range reader, followed by the changes from the watch engine. Start with
 * {@link dev.nightjar.services.subscribe.Subscriber}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services.subscribe;
