/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The file format of {@code ctl export}, which {@code ctl import} and the seeds of the JUnit extension read. Start with
 * {@link dev.nightjar.clientcore.export.ExportWriter}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.clientcore.export;
