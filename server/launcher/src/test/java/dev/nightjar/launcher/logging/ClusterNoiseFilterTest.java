/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.LoggingEvent;
import ch.qos.logback.core.spi.FilterReply;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.event.KeyValuePair;

class ClusterNoiseFilterTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
    STARTING | dev.nightjar.peer.A | prober detected unhealthy status | Connection refused | DENY
    STARTING | dev.nightjar.peer.A | prober detected unhealthy status | bad certificate    | NEUTRAL
    STARTING | dev.nightjar.server.A | rejected unknown peer            | ''                 | DENY
    STARTING | com.alipay.sofa.jraft.A    | PreVote failed                   | ''                 | DENY
    STARTING | dev.nightjar.state.A        | truncated a torn write           | ''                 | NEUTRAL
    RUNNING  | dev.nightjar.peer.A | prober detected unhealthy status | Connection refused | NEUTRAL
    RUNNING  | com.alipay.sofa.jraft.A    | PreVote failed                   | ''                 | NEUTRAL
    STOPPING | dev.nightjar.peer.A | peer became inactive             | received GOAWAY    | DENY
    STOPPING | dev.nightjar.state.A        | cannot write the index snapshot  | ''                 | NEUTRAL
    """)
    void only_expected_warnings_are_dropped(
            ClusterNoiseFilter.Phase phase, String logger, String message, String error, FilterReply reply) {
        ClusterNoiseFilter filter = new ClusterNoiseFilter();
        filter.enter(phase);
        LoggingEvent event = new LoggingEvent();
        event.setLevel(Level.WARN);
        event.setLoggerName(logger);
        event.setMessage(message);
        event.addKeyValuePair(new KeyValuePair("error", error));

        assertThat(filter.decide(event)).isEqualTo(reply);
    }

    @Test
    void jraft_error_that_is_printed_as_a_warning_is_dropped() {
        LoggingEvent event = new LoggingEvent();
        event.setLevel(Level.ERROR);
        event.setLoggerName("com.alipay.sofa.jraft.A");
        event.setMessage("Fail to run ConfigurationChangeDone, status: Status[EPERM<1008>: Leader stepped down].");

        assertThat(new ClusterNoiseFilter().decide(event)).isEqualTo(FilterReply.DENY);
    }

    @Test
    void errors_are_never_dropped() {
        LoggingEvent event = new LoggingEvent();
        event.setLevel(Level.ERROR);
        event.setLoggerName("com.alipay.sofa.jraft.A");

        assertThat(new ClusterNoiseFilter().decide(event)).isEqualTo(FilterReply.NEUTRAL);
    }
}
