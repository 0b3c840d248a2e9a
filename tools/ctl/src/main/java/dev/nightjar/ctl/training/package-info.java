/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The workload of the training run, which makes a newly built server load the classes and run the hot methods to record
 * in its AOT cache. Run by {@code build-support/train}; not part of the command line. Start with
 * {@link dev.nightjar.ctl.training.TrainingWorkload}.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.ctl.training;
