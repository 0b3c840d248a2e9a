/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Tests the {@code Dockerfile} and the files in {@code packaging/deploy/} without a container engine.
 * {@link dev.nightjar.verify.deploy.Container} runs a member's declared command line and environment as a local
 * process.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.verify.deploy;
