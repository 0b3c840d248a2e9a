/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.stamp;

/** Corrects the time of a revision that was stored while the clock was wrong. Thread-safe. */
public interface StampCorrection {
    /** Returns the stamp of a revision with the corrections since it was stored. */
    Stamp correct(long revision, Stamp stored);
}
