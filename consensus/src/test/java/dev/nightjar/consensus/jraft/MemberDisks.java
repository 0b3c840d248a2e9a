/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import dev.nightjar.consensus.Consensus;
import dev.nightjar.consensus.ConsensusConfig;
import dev.nightjar.consensus.StateMachine;
import dev.nightjar.consensus.Transport;
import dev.nightjar.consensus.log.FaultyLogFileSystem;
import java.io.IOException;
import java.util.Random;

/** The fault-injecting file systems of one member: one for the log and one for the vote file. */
public final class MemberDisks {
    private FaultyLogFileSystem log = new FaultyLogFileSystem();
    private FaultyLogFileSystem vote = new FaultyLogFileSystem();

    /** Starts a member on these file systems. */
    public Consensus start(ConsensusConfig config, StateMachine stateMachine, Transport transport) throws IOException {
        return JraftConsensus.start(config, stateMachine, transport, log, vote);
    }

    /** Simulates a power failure, after which all I/O fails. */
    public void cutPower() {
        log.failNext(FaultyLogFileSystem.Fault.CRASH);
        vote.failNext(FaultyLogFileSystem.Fault.CRASH);
    }

    /** Recovers from {@link #cutPower}. The member must have been stopped. */
    public void restorePower(Random random) {
        log = log.afterPowerCut(random);
        vote = vote.afterPowerCut(random);
    }
}
