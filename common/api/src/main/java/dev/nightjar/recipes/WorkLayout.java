/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.recipes;

import java.time.Duration;
import java.util.HexFormat;
import java.util.concurrent.TimeUnit;

/**
 * The keys of a {@link WorkQueue}. An item is written once, and has one {@link Ticket}. Its ID is the time at which it was
 * added and a random number, and times are microseconds since 1970; each is 16 hexadecimal digits.
 *
 * <pre>
 *   items/ID                  the item
 *   state/ready/ID            a ticket that waits for a worker
 *   state/delayed/TIME/ID     a ticket that waits for a time
 *   state/running/WORKER/ID   a ticket that is assigned
 *   dead/ID                   the ticket of a dead letter
 *   state/workers/WORKER      a worker's capacity; attached to the lease after which it is named
 *   dispatcher/LEASE          the election of the {@link Dispatcher}
 * </pre>
 */
record WorkLayout(String prefix) {
    static final int DIGITS = 16;

    static String hex(long number) {
        return HexFormat.of().toHexDigits(number);
    }

    String item(String id) {
        return prefix + "items/" + id;
    }

    String state() {
        return prefix + "state/";
    }

    String ready() {
        return state() + "ready/";
    }

    String delayed() {
        return state() + "delayed/";
    }

    String running() {
        return state() + "running/";
    }

    String workers() {
        return state() + "workers/";
    }

    String dead() {
        return prefix + "dead/";
    }

    String election() {
        return prefix + "dispatcher";
    }

    /** Returns the prefix of the tickets that are assigned to a worker. */
    String inbox(String worker) {
        return running() + worker + "/";
    }

    /** Returns the key of a ticket that waits for a delay from now. */
    String delayed(String id, Duration delay) {
        return delayed() + hex(SystemScheduler.INSTANCE.epochMicros() + TimeUnit.MICROSECONDS.convert(delay)) + "/"
                + id;
    }
}
