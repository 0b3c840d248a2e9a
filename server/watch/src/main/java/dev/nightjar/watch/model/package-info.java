/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Value types shared by all parts of the watch engine. Start with {@link WatchCreate}; event filters are in
 * {@link WatchOptions}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.watch.model;
