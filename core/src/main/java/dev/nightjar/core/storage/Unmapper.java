/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.core.storage;

import java.lang.foreign.Arena;
import java.util.Iterator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Closes obsolete mappings as soon as no reader can use them. Thread-safe.
 *
 * <p>Readers count references on a whole {@link SegmentTable}, not on segments or records. A mapping becomes obsolete
 * when its segment is merged away or mapped again. From then on only readers of earlier tables that contain the segment
 * can use it, so it is closed when all those tables have been released.
 *
 * <p>Closing a shared arena takes a handshake with every thread of the JVM, and unmapping a deleted file frees its
 * blocks. The last reader may be an event loop, so this work runs on the background executor.
 */
final class Unmapper {
    private static final Logger LOG = LoggerFactory.getLogger(Unmapper.class);

    private record Obsolete(Arena mapping, List<SegmentTable> tables, long diskBytes) {}

    private final Executor background;
    private final Queue<Obsolete> obsolete = new ConcurrentLinkedQueue<>();

    Unmapper(Executor background) {
        this.background = background;
    }

    /**
     * Takes over a mapping that only readers of the given tables can still use.
     *
     * @param diskBytes the disk space that unmapping frees
     */
    void add(Arena mapping, List<SegmentTable> tables, long diskBytes) {
        obsolete.add(new Obsolete(mapping, tables, diskBytes));
    }

    /** Bytes of deleted files that are still mapped. */
    long diskBytes() {
        return obsolete.stream().mapToLong(Obsolete::diskBytes).sum();
    }

    /** Called after the last reference to a table has been released. */
    void tableReleased() {
        if (!obsolete.isEmpty()) {
            try {
                background.execute(this::unmapUnused);
            } catch (RejectedExecutionException e) {
                LOG.debug("the store is closing, which unmaps all segments");
            }
        }
    }

    /** Closes the mappings whose tables have all been released. */
    void unmapUnused() {
        unmapIf(each -> each.tables.stream().allMatch(SegmentTable::isReleased));
    }

    /** Closes all mappings, also those in use. */
    void unmapAll() {
        unmapIf(_ -> true);
    }

    private synchronized void unmapIf(Predicate<Obsolete> due) {
        for (Iterator<Obsolete> all = obsolete.iterator(); all.hasNext(); ) {
            Obsolete next = all.next();
            if (due.test(next)) {
                unmap(next.mapping);
                all.remove();
            }
        }
    }

    /** Closes a mapping now. A reader that still uses it gets an {@link IllegalStateException}. */
    static void unmap(Arena mapping) {
        while (mapping.scope().isAlive()) {
            try {
                mapping.close();
            } catch (IllegalStateException e) {
                // The JDK holds an arena open for the duration of one checksum or channel operation.
                Thread.onSpinWait();
            }
        }
    }
}
