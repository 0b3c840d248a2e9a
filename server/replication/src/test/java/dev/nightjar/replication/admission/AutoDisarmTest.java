/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication.admission;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.AlarmMember;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.Member;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AutoDisarmTest {

    private static final MemberId SELF = new MemberId(1);

    /** Voters 1 to 3, and learner 4. */
    private static final List<Member> MEMBERS = LongStream.rangeClosed(1, 4)
            .mapToObj(id -> Member.newBuilder().setID(id).setIsLearner(id == 4).build())
            .toList();

    @Test
    void member_owns_its_nospace_alarm_and_those_of_removed_members() {
        AlarmMember own = alarm(1, AlarmType.NOSPACE);
        AlarmMember removed = alarm(9, AlarmType.NOSPACE);
        List<AlarmMember> alarms = List.of(
                own, removed, alarm(2, AlarmType.NOSPACE), alarm(1, AlarmType.CORRUPT), alarm(9, AlarmType.CORRUPT));

        assertThat(AutoDisarm.ownedAlarms(SELF, MEMBERS, alarms)).containsExactly(own, removed);
    }

    @ParameterizedTest
    @CsvSource({
        "ok ok ok ok, ''",
        "quota ok ok ok, 1",
        "disk ok ok ok, 1",
        "ok quota ok quota, 2 4",
        "ok disk ok disk, ''",
        "ok disk disk ok, 2 3",
        "ok disk down down, ''",
    })
    void alarm_stays_while_a_member_would_raise_it_again(String states, String expected) {
        Map<MemberId, Headroom> headroom = new HashMap<>();
        long id = 0;
        for (String state : states.split(" ", -1)) {
            id++;
            if (!state.equals("down")) {
                Headroom reported = new Headroom(!state.equals("quota"), !state.equals("disk"));
                headroom.put(new MemberId(id), Headroom.decode(reported.encode()));
            }
        }

        assertThat(AutoDisarm.blockers(SELF, MEMBERS, headroom).stream()
                        .map(member -> Long.toString(member.value()))
                        .collect(Collectors.joining(" ")))
                .isEqualTo(expected);
    }

    private static AlarmMember alarm(long member, AlarmType type) {
        return AlarmMember.newBuilder().setMemberID(member).setAlarm(type).build();
    }
}
