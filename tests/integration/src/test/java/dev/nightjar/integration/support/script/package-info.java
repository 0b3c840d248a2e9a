/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Scripts of requests with the responses that etcd gave. {@code Script} describes their format. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.integration.support.script;
