/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.util.LogbackMDCAdapter;
import ch.qos.logback.core.read.ListAppender;
import dev.nightjar.config.LogLevel;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerConfig.LogFormat;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TimeZone;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;

class LoggingTest {
    private static final String TIME = "\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{6}(Z|[+-]\\d{4})";

    @TempDir
    Path directory;

    private final LoggerContext context = new LoggerContext();

    @AfterEach
    void stop() {
        context.stop();
    }

    @Test
    void json_line_has_etcds_keys_in_etcds_order() throws IOException {
        Logger log = logger(LogLevel.INFO, LogFormat.JSON);

        log.atInfo()
                .addKeyValue("took", Duration.ofMillis(10))
                .addKeyValue("count", 3)
                .addKeyValue("yes", true)
                .addKeyValue("path", Path.of("a", "b"))
                .addKeyValue("urls", List.of("http://a:1", "http://b:2"))
                .log("serving");

        assertThat(lines())
                .singleElement()
                .asString()
                .matches("\\{\"level\":\"info\",\"ts\":\"" + TIME
                        + "\",\"caller\":\"logging/LoggingTest\\.java:[1-9]\\d*\",\"msg\":\"serving\",\"took\":\"10ms\",\"count\":3,\"yes\":true,\"path\":\"a/b\","
                        + "\"urls\":\\[\"http://a:1\",\"http://b:2\"]}");
    }

    @Test
    void exception_adds_an_error_field_and_from_level_error_a_stack_trace() throws IOException {
        Logger log = logger(LogLevel.INFO, LogFormat.JSON);

        log.atWarn().setCause(new IOException("disk \"a\"\nfull")).log("slow");
        log.error("broken {}", "pipe", new IllegalStateException());

        assertThat(lines().get(0)).endsWith("\"msg\":\"slow\",\"error\":\"disk \\\"a\\\"\\nfull\"}");
        assertThat(lines().get(1))
                .contains(
                        "\"level\":\"error\"", "\"msg\":\"broken pipe\",\"error\":\"java.lang.IllegalStateException\"")
                .contains("\"stacktrace\":\"java.lang.IllegalStateException")
                .contains("\\n\\tat dev.nightjar.launcher.logging.LoggingTest");
        assertThat(lines()).hasSize(2);
    }

    @Test
    void error_field_is_not_written_twice() throws IOException {
        logger(LogLevel.INFO, LogFormat.JSON)
                .atWarn()
                .addKeyValue("error", new IOException("first"))
                .setCause(new IOException("second"))
                .log("x");

        assertThat(lines().getFirst()).endsWith("\"msg\":\"x\",\"error\":\"first\"}");
    }

    @Test
    void control_characters_are_escaped() throws IOException {
        Logger log = logger(LogLevel.INFO, LogFormat.JSON);
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("a", null);
        fields.put("b", Double.NaN);
        fields.put("c", "\b\f\\b\u0000\t\u001f\u2028é😀");

        log.atInfo().addKeyValue("map", fields).log("new\r\nline \\ {}");

        assertThat(lines().getFirst())
                .endsWith("\"msg\":\"new\\r\\nline \\\\ {}\",\"map\":{\"a\":null,\"b\":\"NaN\","
                        + "\"c\":\"\\u0008\\u000c\\\\b\\u0000\\t\\u001f\u2028é😀\"}}");
    }

    @Test
    void long_string_field_is_truncated() throws IOException {
        logger(LogLevel.INFO, LogFormat.JSON)
                .atWarn()
                .addKeyValue("user", "u".repeat(1_000_000))
                .log("x");

        assertThat(lines().getFirst()).endsWith("\"user\":\"" + "u".repeat(LineEncoder.MAX_FIELD_LENGTH) + "…\"}");
    }

    @Test
    void levels_above_error_have_etcds_names() throws IOException {
        Logger log = logger(LogLevel.FATAL, LogFormat.JSON);

        log.error("no");
        log.error(Logging.PANIC, "no");
        log.error(Logging.FATAL, "yes");

        assertThat(lines()).singleElement().asString().contains("\"level\":\"fatal\"", "\"msg\":\"yes\"");
    }

    @Test
    void lines_below_the_level_are_not_written() throws IOException {
        Logger log = logger(LogLevel.WARN, LogFormat.JSON);

        log.debug("a");
        log.info("b");
        log.warn("c");
        log.error("d");

        assertThat(lines()).hasSize(2);
    }

    @Test
    void libraries_that_log_s3_credentials_are_silent() throws IOException {
        logger(LogLevel.DEBUG, LogFormat.JSON).debug("server");
        context.getLogger("software.amazon.awssdk.request").warn("error response");
        context.getLogger("sun.net.www.protocol.http.HttpURLConnection").debug("request headers");

        assertThat(lines()).hasSize(1);
    }

    @Test
    void library_threshold_is_one_level_higher() throws IOException {
        Logger log = logger(LogLevel.DEBUG, LogFormat.JSON);
        Logger library = context.getLogger("io.netty.channel");
        log.debug("server");
        library.debug("library, below threshold");
        library.info("library, above threshold");
        assertThat(lines()).hasSize(2);

        logger(LogLevel.INFO, LogFormat.JSON);
        library.info("library, below threshold");
        library.warn("library, above threshold");
        assertThat(lines()).hasSize(3);

        logger(LogLevel.ERROR, LogFormat.JSON);
        library.warn("library, below threshold");
        assertThat(lines()).hasSize(3);
    }

    @Test
    void jraft_step_down_before_the_first_commit_is_downgraded_to_a_warning() throws IOException {
        logger(LogLevel.INFO, LogFormat.JSON);
        Logger jraft = context.getLogger("com.alipay.sofa.jraft.core.NodeImpl");

        jraft.error("Fail to run ConfigurationChangeDone, status: {}.", "Status[EPERM<1008>: Leader stepped down]");
        jraft.error(
                "Fail to run ConfigurationChangeDone, status: {}.", "Status[EINTERNAL<1004>: Fail to append task.]");

        assertThat(lines().get(0)).startsWith("{\"level\":\"warn\"");
        assertThat(lines().get(1)).startsWith("{\"level\":\"error\"");
    }

    @Test
    void console_line_is_tab_separated() throws IOException {
        Logger log = logger(LogLevel.INFO, LogFormat.CONSOLE);

        log.atWarn().addKeyValue("size", 1).log("two\nlines");
        log.info("plain");

        assertThat(lines().get(0))
                .matches(TIME + "\twarn\tlogging/LoggingTest\\.java:[1-9]\\d*\ttwo\\\\nlines\t\\{\"size\":1}");
        assertThat(lines().get(1)).matches(TIME + "\tinfo\tlogging/LoggingTest\\.java:[1-9]\\d*\tplain");
    }

    @Test
    void repeated_message_is_sampled_after_the_first_hundred() throws IOException {
        Logger log = logger(LogLevel.INFO, LogFormat.JSON);
        List<Long> seconds = new ArrayList<>();

        seconds.add(System.currentTimeMillis() / 1000);
        for (int i = 0; i < 1000; i++) {
            log.info("flood {}", i);
        }
        log.info("other");
        seconds.add(System.currentTimeMillis() / 1000);
        context.stop(); // writes the lines that are still queued

        long counted = lines().stream().filter(line -> line.contains("flood")).count();
        assertThat(counted).isBetween(109L, 109 + 100 * (seconds.get(1) - seconds.get(0)));
        assertThat(lines().getLast()).contains("other");
    }

    @Test
    void caller_is_the_file_and_line_of_the_logging_call() throws IOException {
        Logger log = logger(LogLevel.INFO, LogFormat.JSON);

        int line = new Throwable().getStackTrace()[0].getLineNumber();
        log.info("classic");
        log.atInfo().addKeyValue("key", 1).log("fluent");

        assertThat(lines().get(0)).contains("\"caller\":\"logging/LoggingTest.java:" + (line + 1) + "\"");
        assertThat(lines().get(1)).contains("\"caller\":\"logging/LoggingTest.java:" + (line + 2) + "\"");
    }

    @Test
    void caller_is_not_computed_for_lines_that_are_not_written() throws IOException {
        Logger log = logger(LogLevel.FATAL, LogFormat.JSON);
        ListAppender<ILoggingEvent> events = new ListAppender<>();
        events.start();
        context.getLogger(Logger.ROOT_LOGGER_NAME).addAppender(events);

        log.info("disabled, so no event is created");
        log.error("filtered");
        log.error(Logging.FATAL, "written");

        assertThat(events.list).extracting(ILoggingEvent::hasCallerData).containsExactly(false, true);
    }

    @Test
    void timestamps_have_microseconds_and_the_zone_offset() {
        assertThat(time("UTC", "2026-01-31T10:20:30.000001999Z")).isEqualTo("2026-01-31T10:20:30.000001Z");
        assertThat(time("UTC", "2026-01-31T10:20:00Z")).isEqualTo("2026-01-31T10:20:00.000000Z");
        assertThat(time("Europe/Berlin", "2026-07-31T23:20:30.5Z")).isEqualTo("2026-08-01T01:20:30.500000+0200");
        assertThat(time("America/St_Johns", "2026-01-31T10:20:30Z")).isEqualTo("2026-01-31T06:50:30.000000-0330");
    }

    @Test
    void unwritable_path_fails_configuration() {
        assertThatThrownBy(() -> Logging.configure(
                        context,
                        new ServerConfig.Log(
                                LogLevel.INFO,
                                LogFormat.JSON,
                                List.of(directory.resolve("no/such").toString()),
                                null)))
                .isInstanceOf(IOException.class);
    }

    private static String time(String zone, String instant) {
        return new LineEncoder(LogFormat.JSON, TimeZone.getTimeZone(zone), false).formatTime(Instant.parse(instant));
    }

    private Logger logger(LogLevel level, LogFormat format) throws IOException {
        context.setMDCAdapter(new LogbackMDCAdapter());
        Logging.configure(
                context,
                new ServerConfig.Log(
                        level, format, List.of(directory.resolve("log").toString()), null));
        context.start();
        return context.getLogger("dev.nightjar.replication.Node");
    }

    private List<String> lines() throws IOException {
        return Files.readAllLines(directory.resolve("log"));
    }
}
