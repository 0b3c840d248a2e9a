/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Tests the {@code Dockerfile} and the files in {@code packaging/deploy/}. The suite {@code containers} runs them in
 * a {@link dev.nightjar.integration.deploy.ContainerEngine} and on Kubernetes.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.deploy;
