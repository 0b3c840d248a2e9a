/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The Markdown report and the charts, which are made from raw results alone. Start with
 * {@link dev.nightjar.bench.report.Report}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.bench.report;
