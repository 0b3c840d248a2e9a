/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The Subscribe API, checked against a model of the store. Start reading at {@code SubscribeModelTest}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.subscribe;
