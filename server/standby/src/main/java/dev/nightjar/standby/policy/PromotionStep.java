/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static dev.nightjar.standby.policy.Millis.MINUTE;
import static dev.nightjar.standby.policy.Millis.SECOND;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.standby.policy.OperationResult.Done;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.OperationResult.Verdict;
import dev.nightjar.standby.policy.StandbyEvent.Request;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A part of an operator's request. Each step is one operation. */
enum PromotionStep {
    CATCH_UP,
    COMPARE_HASHES,
    COPY_LEASES,
    COPY_PERMISSIONS,
    COPY_PASSWORDS,
    CATCH_UP_AGAIN,
    LOG_FENCE,
    RAISE_FENCE,
    DRAIN,
    CHECK_LEASES,
    CHECK_HASHES,
    CHECK_USERS,
    CHECK_FENCE,
    TAKE_OVER,
    CHECK_OTHER_STANDBY,
    FORCE;

    static final List<PromotionStep> PLANNED_PROMOTION = List.of(
            CATCH_UP,
            COMPARE_HASHES,
            COPY_LEASES,
            COPY_PERMISSIONS,
            COPY_PASSWORDS,
            CATCH_UP_AGAIN,
            LOG_FENCE,
            RAISE_FENCE,
            DRAIN,
            CHECK_LEASES,
            CHECK_HASHES,
            CHECK_USERS,
            CHECK_FENCE,
            TAKE_OVER);

    static final List<PromotionStep> HALTED_PROMOTION = List.of(LOG_FENCE, RAISE_FENCE, CHECK_OTHER_STANDBY, FORCE);

    static final List<PromotionStep> VERIFICATION = List.of(CATCH_UP, COMPARE_HASHES);

    /**
     * Returns the time that the standby gets to reach the revision that this step has polled, or 0 if the next step does
     * not wait for that revision. Writes pause for as long as the standby lags when the fence is raised.
     */
    long catchUpTimeout() {
        return switch (this) {
            case CATCH_UP -> MINUTE;
            case CATCH_UP_AGAIN -> 5 * SECOND;
            case DRAIN -> 30 * SECOND;
            default -> 0;
        };
    }

    /**
     * Returns why the request cannot continue after this step has polled the source, or null.
     *
     * @param target the revision that the standby has last caught up with
     */
    @Nullable
    String checkPoll(SourceStatus polled, Request request, long target, StandbyState logged) {
        List<Long> others = LoggedFences.others(logged, polled.fences());
        if (this == CHECK_OTHER_STANDBY) {
            // An alarm with the ID of a member reports corruption, which is a reason to leave the source.
            boolean corrupt =
                    others.stream().allMatch(id -> polled.members().stream().anyMatch(member -> member.getID() == id));
            return corrupt ? null : "another standby has fenced the source, and may have taken over";
        }
        if (!others.isEmpty() && request != Request.VERIFY) {
            return LoggedFences.FENCED_BY_OTHER;
        }
        return this == CHECK_FENCE && (polled.acceptsWrites() || polled.revision() != target)
                ? "the source's fence (its CORRUPT alarm) was removed during the promotion"
                : null;
    }

    /** Returns why the request cannot continue after any other result of this step, or null. */
    @Nullable
    String checkCopy(OperationResult result, Request request, boolean needsPasswords) {
        if (this == CHECK_LEASES && result != Done.COMPLETE) {
            return "the source's leases have changed although it was fenced";
        }
        if (this == CHECK_USERS && needsPasswords) {
            return "the source's users or roles have changed during the promotion";
        }
        boolean mustBeEqual = this == CHECK_HASHES || request == Request.VERIFY;
        return mustBeEqual && result instanceof Verdict && result != Verdict.EQUAL
                ? "the hashes could not be compared, because the source has just compacted its history"
                : null;
    }
}
