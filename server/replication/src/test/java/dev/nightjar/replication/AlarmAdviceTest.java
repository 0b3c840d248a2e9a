/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import static dev.nightjar.proto.etcdserverpb.AlarmType.CORRUPT;
import static dev.nightjar.proto.etcdserverpb.AlarmType.NOSPACE;
import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.v1.Problem;
import dev.nightjar.proto.v1.Problem.Cause;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AlarmAdviceTest {
    // A fence could have any of these IDs.
    private static final long FENCE = 0x2000000000000000L;
    private static final long MEMBER = 0x2000000000000001L;
    private static final long REMOVED = 0x2000000000000002L;

    private static List<Problem> explain(boolean standby, AlarmMember... alarms) {
        return new AlarmAdvice(id -> id == MEMBER, id -> id == REMOVED, standby).explain(List.of(alarms));
    }

    private static AlarmMember alarm(AlarmType type, long id) {
        return AlarmMember.newBuilder().setAlarm(type).setMemberID(id).build();
    }

    @ParameterizedTest
    @CsvSource({
        "0x0, CORRUPT, Restore a backup",
        "0x1fffffffffffffff, CORRUPT, If you trust the data",
        "0x2000000000000000, FENCED, Do not disarm",
        "0x2000000000000001, CORRUPT, member remove 2000000000000001",
        "0x2000000000000002, CORRUPT, has been removed",
        "0x3fffffffffffffff, FENCED, Do not disarm",
        "0x4000000000000000, CORRUPT, If you trust the data"
    })
    void the_id_decides_what_a_corrupt_alarm_means(long id, Cause cause, String remedy) {
        Problem problem = explain(false, alarm(CORRUPT, id)).getFirst();

        assertThat(problem.getCause()).isEqualTo(cause);
        assertThat(problem.getRemedy()).contains(remedy);
    }

    @Test
    void no_other_alarm_of_a_fenced_cluster_advises_to_disarm() {
        List<Problem> problems = explain(false, alarm(NOSPACE, MEMBER), alarm(CORRUPT, REMOVED), alarm(CORRUPT, FENCE));

        assertThat(problems).extracting(Problem::getCause).containsExactly(Cause.FENCED, Cause.CORRUPT, Cause.NOSPACE);
        assertThat(problems.subList(1, 3)).extracting(Problem::getRemedy).noneMatch(text -> text.contains("disarm"));
    }

    @Test
    void disarming_waits_for_the_last_corrupt_member() {
        List<Problem> problems = explain(false, alarm(CORRUPT, 1), alarm(CORRUPT, REMOVED), alarm(CORRUPT, MEMBER));

        assertThat(problems.getFirst().getMemberId()).isEqualTo(MEMBER);
        assertThat(problems.subList(1, 3)).extracting(Problem::getRemedy).noneMatch(text -> text.contains("disarm"));
    }

    @Test
    void deletes_are_not_advised_while_they_are_rejected() {
        assertThat(explain(false, alarm(NOSPACE, MEMBER), alarm(CORRUPT, MEMBER))
                        .getLast()
                        .getRemedy())
                .isEqualTo("Resolve the CORRUPT alarm above first.");
        assertThat(explain(true, alarm(NOSPACE, MEMBER)).getFirst().getRemedy())
                .contains("--quota-backend-bytes")
                .doesNotContain("ctl compaction");
    }
}
