/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The implementation of the public API; not for use outside this project. Start reading at {@link
 * dev.nightjar.embedded.EmbeddedServer} and {@link dev.nightjar.embedded.InProcessRouter}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.embedded;
