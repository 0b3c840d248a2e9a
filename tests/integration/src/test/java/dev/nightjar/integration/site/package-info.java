/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** Checks the manual: its Markdown files in the gate, and the site that is built from them in a browser. */
@NullMarked
package dev.nightjar.integration.site;

import org.jspecify.annotations.NullMarked;
