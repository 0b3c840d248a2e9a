/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import dev.nightjar.Compare;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import java.util.function.BooleanSupplier;

/**
 * One delivery of an item of a {@link WorkQueue}. Thread-safe.
 *
 * @param <V> the type of the item
 */
public final class Job<V> {
    private final Store store;
    private final Ticket ticket;
    private final V value;
    private final Op.Txn completion;
    private final BooleanSupplier active;
    private volatile boolean completed;

    Job(Store store, Ticket ticket, V value, Op.Txn completion, BooleanSupplier active) {
        this.store = store;
        this.ticket = ticket;
        this.value = value;
        this.completion = completion;
        this.active = active;
    }

    /** Returns the ID that {@link WorkQueue#add} returned. It is the same in each delivery, so it can detect duplicates. */
    public String id() {
        return ticket.id();
    }

    /** Returns the item. */
    public V value() {
        return value;
    }

    /** Returns 1, plus the number of earlier deliveries that have failed or lost their worker. */
    public int attempt() {
        return 1 + ticket.failures() + ticket.losses();
    }

    /** Returns the fencing token, which is greater for each later delivery of the item. */
    public long token() {
        return ticket.stored().createRevision();
    }

    /** Returns a condition that holds until the item is completed or returned. Use it in the namespace of the queue's store. */
    public Compare guard() {
        return ticket.guard();
    }

    /** Returns false once the job is completed, or its worker has given it up. Reads the clock, and sends no request. */
    public boolean isHeld() {
        return !completed && active.getAsBoolean();
    }

    /**
     * Removes the item and applies some writes, in one transaction. These writes happen exactly once, however often the item
     * is delivered. A handler without such writes just returns.
     *
     * @throws FencedException if the item has been completed or returned, in which case nothing is written
     * @throws UnavailableException as for {@link Store#txn}; a handler can safely pass it on, even if the outcome is unknown
     */
    public void complete(Op... writes) {
        if (!store.txn(completion.then(writes)).succeeded()) {
            throw new FencedException("the job " + id() + " has been completed or returned to the queue");
        }
        completed = true;
    }

    boolean isCompleted() {
        return completed;
    }
}
