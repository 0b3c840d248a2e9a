/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.wire.memory.Resource;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StateUsageTest {
    @ParameterizedTest
    @CsvSource({"900, 2000, false", "901, 2000, true", "1100, 1000, false", "1000, 1010, false", "1000, 1020, true"})
    void only_a_smaller_member_that_is_nearly_full_would_stop_writes(long bytes, long currentLimit, boolean stops) {
        var usage = new StateUsage(Resource.OFF_HEAP, bytes, 1000, new MemberId(1));

        assertThat(usage.wouldStopWrites(currentLimit)).isEqualTo(stops);
    }

    @ParameterizedTest
    @CsvSource({"1010, false", "1100, true"})
    void learner_that_is_as_full_as_the_voters_has_not_exceeded_its_limit(long bytes, boolean exceeded) {
        assertThat(new StateUsage(Resource.OFF_HEAP, bytes, 1000, new MemberId(1)).isExceeded())
                .isEqualTo(exceeded);
    }
}
