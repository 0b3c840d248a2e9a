/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Starts and controls the servers under test: Nightjar, and etcd to validate the tests themselves.
 *
 * <p>A test is written once against {@link dev.nightjar.integration.support.driver.ServerUnderTest} and runs on every kind returned
 * by {@link dev.nightjar.integration.support.driver.ServerKind#selected()}. Start with {@code ServerUnderTest}, then the clients
 * {@code ApiClient} and {@code WatchCall}.
 */
@NullMarked
package dev.nightjar.integration.support.driver;

import org.jspecify.annotations.NullMarked;
