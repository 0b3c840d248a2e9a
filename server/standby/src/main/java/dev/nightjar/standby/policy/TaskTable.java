/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.standby.policy.StandbyAction.Operation;
import dev.nightjar.standby.policy.StandbyAction.Task;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The running operation of each task, and the actions of the current decision. */
final class TaskTable {

    /** An operation, with the time and the standby's revision at its start. */
    record Started(Operation operation, long at, long revision) {}

    private final Map<Task, Started> running = new EnumMap<>(Task.class);
    private final List<StandbyAction> actions = new ArrayList<>();

    boolean isBusy(Task task) {
        return running.containsKey(task);
    }

    boolean isIdle() {
        return running.isEmpty();
    }

    boolean isHashing() {
        return running.values().stream().anyMatch(started -> started.operation.isHash());
    }

    /** Starts an operation unless its task is busy. */
    void start(Operation operation, LocalState local) {
        if (!isBusy(operation.task())) {
            running.put(operation.task(), new Started(operation, local.now(), local.revision()));
            actions.add(operation);
        }
    }

    Started finish(Operation operation) {
        return Objects.requireNonNull(running.remove(operation.task()));
    }

    /** Adds an action that takes effect at once. */
    void add(StandbyAction action) {
        actions.add(action);
    }

    List<StandbyAction> takeActions() {
        List<StandbyAction> taken = List.copyOf(actions);
        actions.clear();
        return taken;
    }
}
