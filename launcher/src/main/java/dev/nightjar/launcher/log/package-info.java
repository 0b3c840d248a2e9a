/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The log of the server process: Logback set up in code, with etcd's line format, outputs and rotation. An embedded
 * server uses its host's logging instead. Start reading at {@link dev.nightjar.launcher.log.Logging}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.launcher.log;
