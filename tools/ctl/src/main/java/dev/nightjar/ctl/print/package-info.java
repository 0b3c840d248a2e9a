/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The output formats, one {@link dev.nightjar.ctl.print.Printer} subclass each. Start with
 * {@link dev.nightjar.ctl.print.OutputFormat}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.print;
