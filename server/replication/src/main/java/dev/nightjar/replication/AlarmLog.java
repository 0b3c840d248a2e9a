/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.replication;

import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.v1.Problem;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/** Logs each active alarm with its remedy: after a start, when it is raised, and when the remedy changes. Not thread-safe. */
final class AlarmLog {
    private static final Logger LOG = LoggerFactory.getLogger(AlarmLog.class);

    private List<Problem> logged = List.of();

    void update(List<Problem> active) {
        for (Problem alarm : logged) {
            if (active.stream().noneMatch(other -> isSameAlarm(alarm, other))) {
                identify(LOG.atInfo(), alarm).log("an alarm has been disarmed");
            }
        }
        for (Problem alarm : active) {
            if (!logged.contains(alarm)) {
                identify(LOG.atWarn(), alarm)
                        .addKeyValue("summary", alarm.getSummary())
                        .addKeyValue("remedy", alarm.getRemedy())
                        .log("an alarm is active");
            }
        }
        logged = active;
    }

    private static boolean isSameAlarm(Problem first, Problem second) {
        return first.getCause() == second.getCause() && first.getMemberId() == second.getMemberId();
    }

    private static LoggingEventBuilder identify(LoggingEventBuilder event, Problem alarm) {
        return event.addKeyValue("cause", alarm.getCause().name())
                .addKeyValue("alarm-member-id", new MemberId(alarm.getMemberId()).toString());
    }
}
