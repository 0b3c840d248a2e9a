/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Logging of the server process: Logback configured in code, with etcd's line format, outputs and rotation settings. An
 * embedded server uses its host's logging instead. Start with {@link dev.nightjar.launcher.logging.Logging}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.launcher.logging;
