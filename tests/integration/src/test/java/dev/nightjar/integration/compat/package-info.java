/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Tests that Nightjar responds like etcd, field by field. Many cases are request scripts with responses recorded from
 * etcd, in {@code src/test/resources/compat} and {@code gateway}. Start with {@code Script}.
 */
@NullMarked
package dev.nightjar.integration.compat;

import org.jspecify.annotations.NullMarked;
