/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.state.cluster.Timeline;
import java.util.List;

/**
 * The epochs that have led to one state. Each Raft index of a lineage belongs to exactly one entry, so its uploads are
 * comparable across members. Copies of a data directory share their earlier epochs.
 *
 * @param epochs oldest first; a store forgets all but the last thousand
 */
record Lineage(long history, List<Timeline.Start> epochs) {
    /** Returns the newest epoch. */
    long epoch() {
        return epochs.getLast().id();
    }

    /** Omits the epochs after that of an index. An epoch without an ID counts as part of the next one. */
    Lineage upTo(long index) {
        int count = 1;
        while (count < epochs.size()
                && (epochs.get(count).index() <= index || epochs.get(count - 1).id() == Timeline.UNKNOWN)) {
            count++;
        }
        return new Lineage(history, epochs.subList(0, count));
    }

    boolean contains(Upload upload) {
        return upload.history() == history && mayInclude(upload.epoch(), upload.to());
    }

    boolean contains(ClusterRecord record) {
        return record.history() == history && mayInclude(record.epoch(), record.index());
    }

    /** Like {@link #includes}, but also true for an index from before the oldest known epoch. */
    boolean mayInclude(long epoch, long index) {
        return index < epochs.getFirst().index() || includes(epoch, index);
    }

    /** Returns whether the lineage has an epoch, and has not left it before an index. */
    boolean includes(long epoch, long index) {
        for (int i = epochs.size() - 1; i >= 0; i--) {
            if (epochs.get(i).id() == epoch) {
                return i == epochs.size() - 1 || index < epochs.get(i + 1).index();
            }
        }
        return false;
    }
}
