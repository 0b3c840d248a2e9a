/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus.State;
import java.util.List;

/**
 * Tells the standby's own fences from other {@code CORRUPT} alarms of the source. Stateless.
 *
 * <p>The alarm's member ID identifies one attempt to promote, and is written to the Raft log before the alarm is
 * raised. The fence is lifted only when the log shows that this attempt has failed. A deposed leader therefore cannot
 * lift the fence of its successor, and the successor lifts a fence that arrives late.
 */
public final class LoggedFences {

    public static final String FENCED_BY_OTHER =
            "the source has a CORRUPT alarm: either it is corrupt, or another standby has fenced it and"
                    + " may have taken over. If another standby has taken over, empty this standby and let it"
                    + " follow the new cluster";

    private LoggedFences() {}

    /** Adds the ID of the next fence to a state. The ID is {@code firstId} if the state has no fence yet. */
    static StandbyState.Builder allocate(StandbyState.Builder state, long firstId) {
        if (state.getLastFence() == 0) {
            state.setFirstFence(firstId);
        }
        return state.setLastFence(Math.max(state.getFirstFence(), state.getLastFence() + 1));
    }

    private static boolean isOwn(StandbyState state, long id) {
        return id != 0 && id >= state.getFirstFence() && id <= state.getLastFence();
    }

    /** Returns the alarms that are not from this standby. */
    public static List<Long> others(StandbyState state, List<Long> fences) {
        return fences.stream().filter(id -> !isOwn(state, id)).toList();
    }

    /** Returns the fences of attempts that have failed. A halted standby logs an attempt by setting {@code forced}. */
    static List<Long> failed(StandbyState state, List<Long> fences) {
        State stage = state.getStatus().getState();
        boolean attempting = stage != State.FOLLOWING
                && (stage != State.HALTED || state.getStatus().getForced());
        return fences.stream().filter(id -> !attempting && isOwn(state, id)).toList();
    }
}
