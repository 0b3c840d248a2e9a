/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Runs a real kube-apiserver with the server under test as its storage, and tests it through the Kubernetes API. Start
 * reading at {@code KubeApiServerTest}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.ecosystem.kubernetes;
