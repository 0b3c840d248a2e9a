/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.WatchCall;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** An operator can identify a stalled watcher on a running server through the Admin service, metrics and the CLI. */
@Tag("overload")
class SlowWatcherTest {
    /** More data than the client, the network and the server buffer for an unread stream. */
    private static final int PUTS = 200;

    private static final ByteString VALUE = ByteString.copyFrom(new byte[100_000]);
    private static final Pattern FIRST_WATCHER =
            Pattern.compile("\"state\":\"VICTIM\",\"next_revision\":\"(\\d+)\",\"lag\":\"(\\d+)\"");

    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR);

    private String report() {
        return ServerHttp.send(fresh.server().endpoint(), "POST", "/nightjar/v1/admin/watchers", "{\"limit\":1}")
                .body();
    }

    @Test
    void stalled_watcher_is_listed_first_with_its_lag() {
        try (WatchCall reader = WatchCall.open(fresh.api());
                WatchCall stalled = WatchCall.openUnread(fresh.api())) {
            reader.createAndAwait(WatchCall.key("other"));
            stalled.read(1);
            stalled.createAndAwait(WatchCall.prefix("k/"));
            for (int i = 0; i < PUTS; i++) {
                fresh.api().put(ByteString.copyFromUtf8("k/" + i), VALUE);
            }
            Await.until(
                    "a watcher in the victim state",
                    Duration.ofMinutes(1),
                    () -> FIRST_WATCHER.matcher(report()).find());

            String report = report();
            Matcher first = FIRST_WATCHER.matcher(report);
            assertThat(first.find()).as(report).isTrue();
            long lag = Long.parseLong(first.group(2));
            assertThat(lag).isPositive().isEqualTo(fresh.api().revision() + 1 - Long.parseLong(first.group(1)));
            assertThat(report)
                    .contains("\"totals\":{\"streams\":\"2\",\"watchers\":\"2\",\"victims\":\"1\",")
                    .doesNotContain("writable");
            assertThat(ServerHttp.get(fresh.server(), "/metrics").body())
                    .contains("nightjar_watch_watchers{state=\"victim\"} 1\n")
                    .contains("nightjar_watch_lag_revisions{quantile=\"1\"} " + lag + "\n")
                    .containsPattern("nightjar_watch_queued_bytes [1-9]");
            assertThat(runCtl(fresh)).contains(" victim │").contains(" k/ │").doesNotContain("other");
        }
    }

    /** Runs {@code nightjar ctl watchers} and returns its combined output. */
    private static String runCtl(FreshServer server) {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        PrintStream out = new PrintStream(output, true, StandardCharsets.UTF_8);
        Console console = new Console(
                Map.of("ETCDCTL_DIAL_TIMEOUT", "60s", "ETCDCTL_COMMAND_TIMEOUT", "60s"),
                InputStream.nullInputStream(),
                out,
                out,
                System::nanoTime,
                pause -> {},
                () -> null,
                action -> {});
        String[] args = {"--endpoints", server.server().endpoint(), "watchers", "--limit", "1"};
        var _ = Ctl.run(args, console);
        return output.toString(StandardCharsets.UTF_8);
    }
}
