/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.OperationResult.Connected;
import dev.nightjar.standby.policy.OperationResult.Done;
import dev.nightjar.standby.policy.OperationResult.Failed;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.OperationResult.Verdict;
import dev.nightjar.standby.policy.StandbyAction.Connect;
import dev.nightjar.standby.policy.StandbyAction.Disconnect;
import dev.nightjar.standby.policy.StandbyAction.Follow;
import dev.nightjar.standby.policy.StandbyAction.Poll;
import dev.nightjar.standby.policy.StandbyAction.Respond;
import dev.nightjar.standby.policy.StandbyAction.Save;
import dev.nightjar.standby.policy.StandbyAction.Settle;
import dev.nightjar.standby.policy.StandbyAction.Verify;
import dev.nightjar.standby.policy.StandbyEvent.Completed;
import dev.nightjar.standby.policy.StandbyEvent.Request;
import dev.nightjar.standby.policy.StandbyEvent.Tick;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Scripts the decisions that the rules of {@link StandbySimulation} do not cover. */
class StandbyDecisionTest {
    private static final StandbyState FOLLOWING = StandbyState.newBuilder()
            .setStatus(StandbyStatus.newBuilder().setState(State.FOLLOWING).setSource("http://a:2379"))
            .build();
    private static final Poll POLL = new Poll(false);
    private static final Verify HASH = new Verify(true);

    private final StandbyPolicy policy = new StandbyPolicy("http://a:2379", 1, localAt(0));

    private static LocalState localAt(long millis) {
        return new LocalState(millis, FOLLOWING, 5, -1, 0, null, 0, 0);
    }

    private void expect(long millis, StandbyEvent event, StandbyAction... actions) {
        assertThat(policy.decide(event, localAt(millis)).actions()).containsExactly(actions);
    }

    @BeforeEach
    void connectAndStartHashing() {
        expect(0, new Tick(), new Settle());
        expect(1, new Completed(new Settle(), Done.COMPLETE), new Connect());
        expect(2, new Completed(new Connect(), new Connected(true)), POLL);
        expect(3, new Completed(POLL, new SourceStatus(5, -1, 5, 100, 100, List.of(), List.of(), false)), HASH);
    }

    @Test
    void polls_may_fail_for_as_long_as_the_source_computes_a_hash() {
        var timeout = new Failed(FailureKind.TRANSIENT, "no response");
        expect(2000, new Tick(), POLL);
        expect(60_000, new Completed(POLL, timeout));

        expect(61_000, new Completed(HASH, Verdict.EQUAL), new Follow(null), POLL);
        expect(66_000, new Completed(POLL, timeout), new Disconnect("no response"), saveError("no response"));
    }

    @Test
    void failure_that_closes_the_connection_is_reported_instead_of_its_consequences() {
        expect(10, Request.PROMOTE, POLL);
        expect(11, new Completed(HASH, new Failed(FailureKind.REFUSED, "rejected")), new Disconnect("rejected"));
        expect(12, new Completed(POLL, new Failed(FailureKind.REFUSED, "the client is closed")), new Settle());

        expect(
                13,
                new Completed(new Settle(), Done.COMPLETE),
                new Respond("the promotion was undone: rejected", Duration.ZERO),
                saveError("rejected"));
    }

    private static Save saveError(String error) {
        StandbyState.Builder next = FOLLOWING.toBuilder();
        next.getStatusBuilder().setError(error);
        return new Save(FOLLOWING, next.build());
    }
}
