/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs.testing;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.ClassTemplate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Runs a test class again in the suite {@code faults}, which sets {@code -Dnightjar.windows.rules=true}.
 * {@link TestFileSystems} then enforces {@link WindowsRules}, and a violation fails the test. The tag also selects these
 * classes for the workflow's Windows and macOS jobs.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ClassTemplate
@ExtendWith(TestFileSystems.class)
@Tag("platform")
public @interface AlsoWithWindowsRules {}
