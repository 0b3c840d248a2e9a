/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.SourceAddress.Outcome;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.SourceCosts.Baseline;
import dev.nightjar.standby.policy.StandbySimulation.PastFault;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Drives the policy with seeded faults. {@link StandbySimulation} lists the rules. */
class StandbyPolicyTest {
    private static final int SEEDS = Integer.getInteger("nightjar.seeds", 1000);

    /** Returns the states in which the faults have left the standbys. */
    private static Set<String> simulate(long firstSeed, PastFault pastFault) {
        Set<String> reached = new TreeSet<>();
        for (long seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
            try {
                StandbyStatus status = new StandbySimulation(seed, pastFault).run();
                reached.add(status.getState() + (status.getForced() ? " by force" : ""));
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError(
                        "replay: ./check --test StandbyPolicyTest#rules_hold_under_random_faults -Dnightjar.seed="
                                + seed,
                        e);
            }
        }
        return reached;
    }

    @Test
    @Tag("full")
    void rules_hold_under_random_faults() {
        assertThat(simulate(Long.getLong("nightjar.seed", 1), PastFault.NONE))
                .contains("BOOTSTRAPPING", "FOLLOWING", "HALTED", "PROMOTED", "PROMOTED by force", "DETACHED");
    }

    /** These sequences occur for fewer than one seed in a hundred thousand. */
    @ParameterizedTest(name = "{1}")
    @CsvSource({
        "44942964, the watch ends while the fence is checked",
        "45014890, the source is restored while the watch waits after a comparison",
        "700238161, a fence arrives after the poll that found none and before the connection breaks",
        "800325454, the backlog grows while a poll hangs"
    })
    void stale_evidence_is_not_used(long seed, String sequence) {
        assertThatCode(new StandbySimulation(seed, PastFault.NONE)::run)
                .as(sequence)
                .doesNotThrowAnyException();
    }

    @Test
    void backlog_is_not_hidden_by_a_compaction_that_was_in_progress_at_the_baseline() {
        var source = new SourceStatus(9100, 100, 9100, 2000 << 20, 1400 << 20, List.of(), List.of(), false);

        assertThat(SourceCosts.isBacklogSmall(source, 100, new Baseline(1399 << 20, 100)))
                .isTrue();
        assertThat(SourceCosts.isBacklogSmall(source, 100, new Baseline(2000 << 20, 100)))
                .isFalse();
    }

    @Test
    void member_urls_that_release_0_4_has_stored_are_tried() {
        StandbyState stored = StandbyState.newBuilder()
                .setStatus(StandbyStatus.newBuilder().setSource("http://service:2379"))
                .addMemberUrls("http://a:2379")
                .build();

        assertThat(SourceAddresses.of(stored))
                .extracting(SourceAddress::getUrl)
                .containsExactly("http://service:2379", "http://a:2379");
    }

    @ParameterizedTest
    @CsvSource({"OTHER_CLUSTER, a, false", "OTHER_CLUSTER, service, true", "THIS_CLUSTER, a, true", "REFUSED, a, true"})
    void peer_url_is_a_sign_of_life_unless_a_third_cluster_has_its_host(Outcome client, String host, boolean alive) {
        var address = SourceAddress.newBuilder().setMember("a");
        List<SourceAddress> tried = List.of(
                address.setUrl("http://" + host + ":2379").setOutcome(client).build(),
                address.setUrl("http://a:2380")
                        .setPeer(true)
                        .setOutcome(Outcome.RESPONDED)
                        .build());

        assertThat(SourceAddresses.signsOfLife(tried)).hasSize(alive ? 1 : 0);
    }

    @ParameterizedTest
    @CsvSource({
        "WATCH_FROM_ANY_DISTANCE, (watched from far behind|a watch has stayed far behind)",
        "REJECTION_COUNTS_AS_SILENCE, (forced|detached|leases expire) while the source lives",
        "ONLY_ENDPOINTS_ARE_TRIED, (forced|detached|leases expire) while the source lives|detached from a source",
        "FENCE_OF_ANOTHER_STANDBY_IS_IGNORED, timed out waiting for a report of the other fence",
        "RESTART_ENDS_THE_BACKOFF, snapshots without a backoff"
    })
    void simulation_finds_a_past_fault(PastFault fault, String violation) {
        assertThatThrownBy(() -> simulate(1, fault)).cause().hasMessageFindingMatch("^(" + violation + ")");
    }
}
