/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.curator;

import java.util.List;
import java.util.function.IntFunction;

/** The recipes of one library. */
interface Recipes extends AutoCloseable {
    int PERMITS = 3;

    enum Kind {
        /** Lock and unlock. */
        LOCK,
        /** Acquire and release one of three permits. */
        SEMAPHORE,
        /** Lock and unlock; the second thread of an instance writes, and the others read. */
        READ_WRITE,
        /** Be elected and resign. */
        ELECTION,
        /** Add one. */
        COUNTER,
        /** Update one cached entry by compare-and-swap. */
        MAP,
        /** Add an item, and wait until it is handled. */
        QUEUE,
        /** Join an empty group, wait for 16 partitions or, with Curator, for the membership, and leave. */
        GROUP
    }

    interface Operation {
        void run() throws Exception;
    }

    /** A queue with an optional worker. */
    interface Queue extends AutoCloseable {
        void add() throws Exception;
    }

    AutoCloseable lock(String name) throws Exception;

    /** Returns the operation of each thread, and adds what has to be closed afterwards. Not for {@link Kind#QUEUE}. */
    IntFunction<Operation> open(Kind kind, String name, List<AutoCloseable> resources) throws Exception;

    /** Opens a queue with at-least-once delivery, and handles its items unless {@code threads} is 0. */
    Queue queue(String name, int threads, Runnable handler) throws Exception;

    boolean isReplicationLeader();
}
