/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Not API. Connects the shaded jars to the host's logging. These classes are in this jar so that their references to
 * SLF4J and java.util.logging are not relocated. They may use only the SLF4J 1.7 API.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.internal.logging;
