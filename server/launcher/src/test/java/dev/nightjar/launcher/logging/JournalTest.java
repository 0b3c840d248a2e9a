/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.spi.LoggingEvent;
import dev.nightjar.config.ServerConfig.LogFormat;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.TimeZone;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class JournalTest {
    @TempDir
    Path directory;

    private ServerSocketChannel listen() throws IOException {
        ServerSocketChannel journal = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        journal.bind(UnixDomainSocketAddress.of(directory.resolve("stdout")));
        return journal;
    }

    private static BufferedReader accept(ServerSocketChannel journal) throws IOException {
        return new BufferedReader(Channels.newReader(journal.accept(), StandardCharsets.UTF_8));
    }

    private static void assertStreamHeader(BufferedReader in) throws IOException {
        for (String line : new String[] {"nightjar", "", "6", "1", "0", "0", "0"}) {
            assertThat(in.readLine()).isEqualTo(line);
        }
    }

    private static byte[] line(Level level, String message) {
        LoggingEvent event = new LoggingEvent();
        event.setCallerData(new StackTraceElement[] {new StackTraceElement("a.b.C", "run", "C.java", 12)});
        event.setLevel(level);
        event.setMessage(message);
        event.setInstant(Instant.EPOCH);
        return new LineEncoder(LogFormat.JSON, TimeZone.getTimeZone("UTC"), true).encode(event);
    }

    @Test
    void each_line_is_prefixed_with_its_priority() throws IOException {
        try (ServerSocketChannel journal = listen();
                LogOutput out = LogOutput.journal(directory.resolve("stdout"));
                BufferedReader in = accept(journal)) {
            assertStreamHeader(in);
            out.write(line(Level.WARN, "careful"));
            out.write(line(Level.DEBUG, "by the way"));
            assertThat(in.readLine())
                    .isEqualTo("<4>{\"level\":\"warn\",\"ts\":\"1970-01-01T00:00:00.000000Z\","
                            + "\"caller\":\"b/C.java:12\",\"msg\":\"careful\"}");
            assertThat(in.readLine()).startsWith("<7>{\"level\":\"debug\"");
        }
    }

    @Test
    void output_reconnects_after_a_journal_restart() throws IOException {
        LogOutput out;
        try (ServerSocketChannel journal = listen()) {
            out = LogOutput.journal(directory.resolve("stdout"));
            accept(journal).close();
        }
        out.write(line(Level.INFO, "lost"));
        out.write(line(Level.INFO, "lost"));
        Files.delete(directory.resolve("stdout"));
        try (ServerSocketChannel journal = listen()) {
            out.write(line(Level.INFO, "found"));
            try (BufferedReader in = accept(journal)) {
                assertStreamHeader(in);
                assertThat(in.readLine()).contains("found");
            }
        }
        out.close();
    }

    @Test
    void missing_journal_fails_to_open() {
        assertThatThrownBy(() -> LogOutput.journal(directory.resolve("none")))
                .isInstanceOf(IOException.class)
                .hasMessageStartingWith("can't find journal (" + directory.resolve("none"));
    }
}
