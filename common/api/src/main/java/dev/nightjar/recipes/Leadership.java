/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Bytes;
import dev.nightjar.Op;
import dev.nightjar.UnavailableException;

/** One term of the leader of a {@link LeaderElection}. Close it even if it was lost. Thread-safe. */
public final class Leadership extends Ownership {
    private final Runnable endTerm;
    private volatile boolean resigned;

    Leadership(Contender contender, Runnable endTerm) {
        super(contender);
        this.endTerm = endTerm;
    }

    @Override
    public boolean isHeld() {
        return !resigned && super.isHeld();
    }

    /**
     * Changes the leader's value without an election.
     *
     * @return false if the term has ended, in which case nothing was written
     * @throws UnavailableException if the connection is suspended for the request timeout
     */
    public boolean proclaim(String value) {
        Op.Put put = Op.put(key(), Bytes.of(value)).withLease(session().leaseId());
        return isHeld() && session().store().txn(Op.when(guard()).then(put)).succeeded();
    }

    /**
     * Ends the term and {@linkplain Session#close closes} its session, so that the next candidate leads. For a candidate
     * that has {@linkplain LeaderElection#join joined}, this returns at once, and the session is closed after
     * {@link LeaderElection.Listener#onRevoked}. Idempotent.
     */
    public void resign() {
        resigned = true;
        endTerm.run();
    }

    /** Same as {@link #resign}. */
    @Override
    public void close() {
        resign();
    }
}
