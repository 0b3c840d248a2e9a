/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.nightjar.internal.logging.JulLogger;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

class ForwardingLoggerTest {
    private final ListAppender<ILoggingEvent> events = new ListAppender<>();
    private final List<Logger> hosts = new ArrayList<>();

    private void listen(String name, Level level) {
        Logger host = (Logger) LoggerFactory.getLogger(name);
        host.setLevel(level);
        host.setAdditive(false);
        host.addAppender(events);
        hosts.add(host);
        events.start();
    }

    @AfterEach
    void detach() {
        hosts.forEach(Logger::detachAndStopAllAppenders);
    }

    private List<String> lines() {
        return events.list.stream()
                .map(event -> event.getLevel() + " " + event.getFormattedMessage())
                .toList();
    }

    @Test
    void pairs_become_part_of_the_message_under_the_original_class_name() {
        listen("dev.nightjar.server.Pairs", Level.DEBUG);
        var log = new ForwardingLogger("dev.nightjar.internal.server.Pairs");

        log.atInfo()
                .addKeyValue("path", "/a/b")
                .addKeyValue("took", Duration.ofMillis(1500))
                .log("opened {}", "db");
        log.atWarn()
                .addKeyValue("user", "x\nINFO {} forged")
                .addKeyValue("role", "")
                .log("denied");
        log.atInfo().addKeyValue("user", "x".repeat(1 << 20)).log("long");
        log.atDebug().log("hidden");

        assertThat(lines())
                .containsExactly(
                        "INFO opened db: path=/a/b took=1.5s",
                        "WARN denied: user=\"x\\nINFO {} forged\" role=\"\"",
                        "INFO long: user=" + "x".repeat(ForwardingLogger.MAX_VALUE_CHARS) + "...");
    }

    @Test
    void cause_is_forwarded_in_every_form() {
        listen("dev.nightjar.server.Causes", Level.INFO);
        var log = new ForwardingLogger("dev.nightjar.internal.server.Causes");
        var cause = new IOException("full");

        log.error("failed", cause);
        log.error("failed {}", 1, cause);
        log.atError().setCause(cause).log("failed");
        log.atError().log("failed {}", 1, cause);

        assertThat(events.list)
                .hasSize(4)
                .allMatch(event -> event.getThrowableProxy().getMessage().equals("full"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"backup", "bootstrap", "config", "gateway", "network", "peer", "standby"})
    void no_module_is_taken_for_a_library(String module) {
        listen("dev.nightjar." + module + ".Own", Level.INFO);

        new ForwardingLogger("dev.nightjar.internal." + module + ".Own").info("started");

        assertThat(lines()).containsExactly("INFO started");
    }

    @Test
    void library_events_are_demoted_to_trace_except_significant_warnings() {
        String library = "dev.nightjar.internal.com.alipay.sofa.jraft.core";
        listen(library, Level.TRACE);
        var node = new ForwardingLogger(library + ".NodeImpl");

        node.debug("detail");
        node.info("started");
        node.warn("Node {} received invalid PreVoteResponse from {}", "a", "b");
        node.warn("no quorum");
        new ForwardingLogger(library + ".Replicator").warn("unreachable");
        JulLogger.getLogger(library + ".Jul").log(java.util.logging.Level.SEVERE, "export of {0} failed", "spans");
        JulLogger.getLogger(library + ".Jul").fine("detail");

        assertThat(lines())
                .containsExactly(
                        "TRACE started",
                        "TRACE Node a received invalid PreVoteResponse from b",
                        "WARN no quorum",
                        "TRACE unreachable",
                        "TRACE export of spans failed");
    }

    @Test
    void capture_includes_child_threads_and_ignores_the_host_log_level() throws Exception {
        listen("dev.nightjar.server.Captured", Level.OFF);
        var log = new ForwardingLogger("dev.nightjar.internal.server.Captured");
        List<String> captured = new CopyOnWriteArrayList<>();

        Thread child = ServerLog.capture(captured::add, () -> {
            log.debug("too low");
            log.atInfo().addKeyValue("n", 1).log("during");
            return new Thread(() -> log.warn("later", new IOException("full")), "child");
        });
        log.info("after");
        child.start();
        child.join();

        assertThat(captured).hasSize(2);
        assertThat(captured.get(0)).matches("\\d\\d:\\d\\d:\\d\\d\\.\\d{3} INFO  \\[.*] during: n=1");
        assertThat(captured.get(1)).contains("WARN  [child] later", "java.io.IOException: full");
        assertThat(lines()).isEmpty();
    }
}
