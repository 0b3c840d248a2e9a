/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

/** The cases that a {@link Simulation} must produce, so that it cannot pass by missing them. */
enum Situation {
    SNAPSHOT_IN_CHUNKS,
    TRANSACTION_IN_PARTS,
    TRANSACTION_ACROSS_RANGES,
    KEY_IN_SEVERAL_RANGES,
    ENTRY_LARGER_THAN_A_RESPONSE,
    CUT_IN_SNAPSHOT,
    CUT_IN_TRANSACTION,
    RESUMED_AT_COMPACTED_REVISION,
    RESET_AT_RESUME,
    COMPACTION_DURING_SNAPSHOT,
    /** Takes ten seconds or more, so only {@link Simulation#stallSnapshot} forces it. */
    RESET_IN_SNAPSHOT,
    RESET_OF_SLOW_READER,
    RESET_AFTER_DIVERGENCE,
    ENDED_BY_SERVER
}
