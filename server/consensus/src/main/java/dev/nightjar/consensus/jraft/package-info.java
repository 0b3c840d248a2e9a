/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Implements {@link dev.nightjar.consensus.Consensus} with SOFAJRaft. Only JRaft's Raft core is used: the
 * {@code persistence} and {@code rpc} sub-packages replace its storage and networking, and it runs on the member's own
 * threads. No other package depends on JRaft. Each class that works around a JRaft behavior describes that behavior in
 * its Javadoc.
 *
 * <p>Start reading at {@link dev.nightjar.consensus.jraft.JraftConsensus}.
 * {@link dev.nightjar.consensus.jraft.RaftFiles} has the offline operations.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.consensus.jraft;
