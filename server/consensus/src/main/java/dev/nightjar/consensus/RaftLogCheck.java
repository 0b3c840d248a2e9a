/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus;

import java.util.List;

/**
 * The result of checking a stopped member's log.
 *
 * @param firstIndex the index of the first entry; {@code lastIndex + 1} if the log is empty
 * @param lastIndex the index of the last entry
 * @param lastTerm its term; 0 if the log is empty
 * @param repairs what recovery would truncate or delete on the next start
 */
public record RaftLogCheck(long firstIndex, long lastIndex, long lastTerm, List<Repair> repairs) {

    /** Data left by a crash, from {@code offset} to the end of {@code file}. */
    public record Repair(String file, long offset, String description) {}
}
