/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.nightjar.cli.Moment;
import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.integration.ctl.RevertTest.Run;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code ctl log}, and times in place of revisions. Each test has its own prefix on a shared server. */
@SuppressWarnings("NullAway.Init") // set before the first test
class LogTest {
    private static final List<String> FLAGS = List.of("--heartbeat-interval=20", "--election-timeout=200");
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @TempDir
    private static Path directory;

    private static ServerUnderTest server;
    private static ApiClient api;

    @BeforeAll
    static void start() {
        server = ServerKind.NIGHTJAR.newServer(directory.resolve("nightjar"), FLAGS);
        server.start();
        api = new ApiClient(server.endpoint());
    }

    @AfterAll
    static void stop() {
        api.close();
        server.close();
    }

    @Test
    void log_is_filtered_and_shows_values() {
        long first = put("f/a", "one\ntwo");
        long second = put("f/a", "one\n2");
        put("f/b", "x");
        put("f0", "outside");
        ctl("del --prefix f/");

        Run all = ctl("log f/ --since " + first);
        assertThat(all.err()).isEmpty();
        assertThat(all.out().lines().skip(1))
                .allMatch(row -> row.matches(" +\\d+  [-\\d]{10}T\\S+  127.0.0.1:\\d+ .*"));
        assertThat(changes(all.out())).containsExactly("deleted 2 keys under f/", "put f/b", "put f/a", "put f/a");
        assertThat(changes(ctl("log f/ --kind put --limit 2 --author 127.0.0.1").out()))
                .containsExactly("put f/b", "put f/a");
        assertThat(ctl("log f/ --author 127.0.0.2").out()).isEmpty();
        assertThat(revisions(ctl("log f/ -w json --since " + time(second) + " --until " + time(second + 1))
                        .out()))
                .containsExactly(second);
        assertThat(changes(ctl("log f/a --diff").out()))
                .containsExactly(
                        "deleted f/a", "-one", "-2", "put f/a", " one", "-two", "+2", "put f/a", "+one", "+two");
        assertThat(ctl("log f/b --diff --limit 1 -w json").out())
                .contains("\"prev_value\":\"eA==\"")
                .doesNotContain("\"value\"");
    }

    @Test
    void argument_is_one_key_unless_it_ends_in_a_slash() {
        put("k/url", "1");
        long last = put("k/url2", "2");

        assertThat(changes(ctl("log k/url").out())).containsExactly("put k/url");
        assertThat(changes(ctl("log --prefix k/url").out())).containsExactly("put k/url2", "put k/url");
        assertThat(ctl("log k/url --since " + (last + 1))).isEqualTo(new Run(0, "", ""));
        assertThat(ctl("log k/url --since " + (last + 2)).code()).isEqualTo(128);
        assertThat(ctl("log --keys k/")).isEqualTo(new Run(0, "", ""));
        assertThat(ctl("log k/absent")).isEqualTo(new Run(0, "", ""));
        ctl("del --prefix k/");
        assertThat(ctl("log k").err()).contains("there is no key \"k\"", "--prefix");
    }

    @Test
    void values_are_read_in_batches_within_the_response_limit() {
        api.fill(300, i -> ApiClient.putRequest("v/" + i, ByteString.copyFromUtf8("old" + i)));
        api.fill(300, i -> ApiClient.putRequest("v/" + i, ByteString.copyFromUtf8("new" + i)));

        Run log = ctl("log v/ --diff --debug");

        assertThat(log.out()).containsPattern("put v/299\n +-old299\n +\\+new299\n");
        assertThat(log.out()).hasLineCount(1 + 300 * 2 + 300 * 3);
        assertThat(log.err().lines().filter(line -> line.matches(".*KV/\\w+")).count())
                .isLessThan(20);

        String large = "x".repeat(100_000);
        api.fill(3, i -> ApiClient.putRequest("v/5" + i, ByteString.copyFromUtf8(large)));
        assertThat(ctl("log --prefix v/5 --diff --max-recv-bytes 150000"))
                .isEqualTo(ctl("log --prefix v/5 --diff"))
                .matches(run -> run.out().contains(large));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        --since 3 --until 2                   | --since is after --until
        --since 1m --until 2m                 | is not before --until
        --since 2026-01-01 --until 2026-01-01 | is not before --until (2026-01-01T00:00:00.000
        --until 2 --follow                    | --follow and --until cannot be set at the same time
        --since 999999 --follow               | --since is a future revision
        --since 20270104                      | write 2027-01-04
        --until 1799020800                    | --until is a future revision
        --until -1                            | must not be negative
        --kind get                            | --kind must be put or delete
        """)
    void empty_range_or_invalid_filter_is_rejected(String options, String error) {
        Run log = ctl("log " + options);

        assertThat(log.err()).contains(error);
        assertThat(log.code()).isEqualTo(128);
    }

    @ParameterizedTest
    @ValueSource(strings = {"get a --rev", "watch a --rev", "log --since", "diff a --from", "revert a --to"})
    void malformed_time_is_rejected_with_the_accepted_forms(String command) {
        Run run = ctl(command + " 2pm");

        assertThat(run.err()).startsWith("Error: invalid argument \"2pm\"").contains(Moment.FORMS);
        assertThat(run.code()).isEqualTo(1);
    }

    @Test
    void time_of_a_change_selects_the_state_before_it() {
        long good = put("t/a", "good");
        long bad = put("t/a", "bad");
        String[] row =
                ctl("log t/ --limit 1").out().lines().toList().getLast().strip().split(" +", -1);
        String printed = row[1];

        Run get = ctl("get t/a --rev " + time(bad));
        assertThat(get.out()).isEqualTo("t/a\ngood\n");
        assertThat(get.err())
                .isEqualTo("Using revision " + good + " ("
                        + Moment.format(time(good).toEpochMilli() + 1) + ").\n");
        assertThat(ctl("get t/a --rev " + time(bad).plusMillis(1)).out()).isEqualTo("t/a\nbad\n");
        assertThat(ctl("diff t/ --from " + printed + " --to 0s").out()).isEqualTo("~ \"t/a\" \"good\" -> \"bad\"\n");
        assertThat(ctl("revert t/ -y --to " + printed).out()).contains("back to " + good + ": 1 to put");
        try (Running watch = new Running("watch t/a --rev " + printed, InputStream.nullInputStream())) {
            watch.await(() -> watch.out().endsWith("good\n") && watch.out().contains("bad"));
            assertThat(watch.out()).isEqualTo("PUT\nt/a\nbad\nPUT\nt/a\ngood\n");
        }
        assertThat(RevertTest.ctl(server, input("\nget t/a --rev 1s\n\n\n"), "txn")
                        .err())
                .contains("not a time");
    }

    @Test
    void interactive_watch_takes_a_time_and_outlives_one_that_is_too_old() throws IOException {
        put("i/a", "before");
        long revision = put("i/a", "after");
        try (var typed = new PipedOutputStream();
                Running watch = new Running("watch -i", new PipedInputStream(typed))) {
            typed.write(("watch i/a --rev 2020-01-01\nwatch i/a --rev " + time(revision) + "\n").getBytes(UTF_8));
            typed.flush();
            watch.await(() -> watch.out().endsWith("after\n"));
            assertThat(watch.out()).isEqualTo("PUT\ni/a\nafter\n");
            assertThat(watch.err()).contains("watch was not started (2020-01-01T00:00:00.000");

            typed.write("watch i/a --rev 2pm\n".getBytes(UTF_8));
            typed.flush();
            assertThat(watch.exitCode).succeedsWithin(TIMEOUT).isEqualTo(128);
            assertThat(watch.err()).contains(Moment.FORMS);
        }
    }

    @Test
    void compacted_history_is_reported_with_a_time_that_works() {
        put("c/a", "one");
        long kept = put("c/a", "two");
        long compacted = put("c/b", "x");
        Instant time = time(compacted);
        assertThat(ctl("compaction " + time.plusMillis(1)).out()).isEqualTo("compacted revision " + compacted + "\n");

        Run log = ctl("log c/a --since 1h --diff");
        assertThat(changes(log.out())).containsExactly("put c/a", "(the previous value has been compacted)", "+two");
        assertThat(log.err()).contains("before revision " + compacted + " has been compacted");
        assertThat(revisions(ctl("log c/ -w json --until " + time).out())).containsExactly(kept);
        assertThat(revisions(ctl("log c/ -w json --since " + time).out())).containsExactly(compacted);
        assertThat(ctl("log c/ --limit 1").err()).isEmpty();

        Run get = ctl("get c/a --rev 1h");
        Matcher oldest = Pattern.compile("has been compacted; the oldest available time is (\\S+),")
                .matcher(get.err());
        assertThat(oldest.find()).as(get.err()).isTrue();
        assertThat(get.code()).isEqualTo(1);
        assertThat(List.of(get.err(), log.err()))
                .allMatch(text -> text.contains("--auto-compaction-retention") && text.contains("nightjar backup"));
        assertThat(ctl("get c/a --rev " + oldest.group(1)).out()).isEqualTo("c/a\ntwo\n");
    }

    @Test
    void expiry_names_its_lease() {
        String lease = ctl("lease grant 2").out().split(" ", -1)[1];
        assertThat(ctl("put e/a x --lease " + lease).code()).isZero();
        Await.until("the expiry", TIMEOUT, () -> ctl("get e/a").out().isEmpty());

        assertThat(ctl("log e/ --author " + lease).out())
                .hasLineCount(2)
                .endsWith("  lease " + lease + "  deleted e/a\n");
    }

    @Test
    @Tag("operations")
    void follow_has_no_gap_or_duplicate_if_the_member_restarts_within_a_revision() {
        int count = 1500;
        long filled = api.fill(
                count, i -> ApiClient.putRequest("big/%04d".formatted(i) + "x".repeat(8000), ByteString.EMPTY));
        try (Running follow = new Running("log big/ -f --since 1 -w json", InputStream.nullInputStream())) {
            follow.await(() -> follow.err().contains("Following"));
            assertThat(revisions(follow.out())).hasSize(count).isSorted().endsWith(filled);

            CompletableFuture<Void> restarted = new CompletableFuture<>();
            follow.writable = restarted;
            ctl("del --prefix big/");
            follow.await(() -> restarted.getNumberOfDependents() > 0);
            restart();
            restarted.complete(null);
            long last = put("big/last", "");
            follow.await(() -> follow.out().contains("{\"revision\":" + last + ","));

            assertThat(follow.out().lines().distinct().count()).isEqualTo(2 * count + 1);
            assertThat(revisions(follow.out())).hasSize(2 * count + 1).isSorted();
            assertThat(follow.err()).contains("reconnecting").doesNotContain("missing");
        }
        assertThat(changes(ctl("log big/ --limit 2").out()))
                .containsExactly("put big/last", "deleted 1500 keys under big/");
    }

    @Test
    void follow_reports_a_reset_and_ends_with_its_output() {
        put("r/a", "old");
        try (Running follow = new Running("log r/ -f --diff", InputStream.nullInputStream())) {
            follow.await(() -> follow.err().contains("Following"));
            CompletableFuture<Void> compacted = new CompletableFuture<>();
            follow.mayRetry = compacted;
            restart();
            put("r/a", "lost");
            put("other", "");
            long revision = put("other", "");
            api.compact(revision);
            compacted.complete(null);
            follow.await(() -> follow.err().contains("Following the changes after revision " + revision));
            put("r/a", "new");
            follow.await(() -> follow.out().endsWith("+new\n"));

            assertThat(changes(follow.out())).containsExactly("put r/a", "-lost", "+new");
            assertThat(follow.err()).contains("may be missing, because the history has been compacted");

            follow.writable = CompletableFuture.failedFuture(new IOException("closed"));
            put("r/a", "unread");
            assertThat(follow.exitCode).succeedsWithin(TIMEOUT).isEqualTo(6);
        }
    }

    @Test
    void read_only_user_sees_times_but_no_authors_and_cannot_revert() throws IOException {
        long before = put("other", "");
        for (String command : List.of(
                "user add root:pw",
                "user add ann:pw",
                "role add reader",
                "role grant-permission reader read --prefix u/",
                "user grant-role ann reader",
                "auth enable",
                "put u/a x --user root:pw")) {
            assertThat(ctl(command).code()).as(command).isZero();
        }
        try (Running follow = new Running("log u/ -f --limit 1 --user ann:pw", InputStream.nullInputStream())) {
            follow.await(() -> follow.err().contains("Following"));
            ctl("put u/b x --user root:pw");
            follow.await(() -> follow.out().endsWith("u/b\n"));

            assertThat(follow.out()).containsPattern(":\\S+  - +put u/a\n.*:\\S+  - +put u/b\n");
            assertThat(follow.err()).contains("authors are shown only");
            assertThat(ctl("log u/ --author root --user root:pw").out()).contains("  root    put u/a");
            assertThat(ctl("log u/ --author root --user ann:pw").err()).startsWith("Error: cannot use --author");
            assertThat(ctl("log --user ann:pw").err()).contains("permission denied");
            assertThat(ctl("get u/a --rev 0s --user ann:pw").out()).isEqualTo("u/a\nx\n");
            assertThat(ctl("revert u/ -y --user ann:pw --to " + before).err()).isEqualTo("""
                    Error: permission denied; 0 of 2 keys are known to be reverted.
                    Run the command again as a user with write permission for the denied keys.
                    """);
            try (var typed = new PipedOutputStream();
                    Running anonymous = new Running("watch -i", new PipedInputStream(typed))) {
                typed.write("watch u/a --rev 0s\n".getBytes(UTF_8));
                typed.flush();
                anonymous.await(() -> anonymous.err().contains("watch was not started (etcdserver: user name"));
            }

            ctl("user revoke-role ann reader --user root:pw");
            assertThat(follow.exitCode).succeedsWithin(TIMEOUT).isEqualTo(1);
        } finally {
            ctl("auth disable --user root:pw");
        }
    }

    @Test
    @Tag("operations")
    void etcd_keeps_no_times() {
        try (ServerUnderTest etcd = ServerKind.ETCD.newServer(directory.resolve("etcd"), FLAGS)) {
            etcd.start();
            for (String command : List.of(
                    "log", "log -f", "get a --rev 1m", "watch a --rev 1m", "diff a --from 1m", "revert a --to 1m")) {
                Run run = RevertTest.ctl(etcd, InputStream.nullInputStream(), command);
                assertThat(run.err()).as(command).contains("does not record the times");
                assertThat(run.code()).isEqualTo(1);
            }
        }
    }

    private static void restart() {
        server.kill();
        server.start();
        api.close();
        api = new ApiClient(server.endpoint());
    }

    /** Puts a key, and makes sure that the next revision has a later time. */
    private static long put(String key, String value) {
        long revision = api.put(key, value);
        awaitClock(time(revision).plusMillis(1));
        return revision;
    }

    private static void awaitClock(Instant time) {
        Await.until("the clock", TIMEOUT, () -> Instant.now().isAfter(time));
    }

    private static Instant time(long revision) {
        String entry =
                ctl("log -w json --since " + revision + " --until " + revision).out();
        return Instant.ofEpochMilli(field(entry, "time_ms"));
    }

    private static List<Long> revisions(String json) {
        return json.lines().map(line -> field(line, "revision")).toList();
    }

    private static long field(String json, String name) {
        return JsonParser.parseString(json).getAsJsonObject().get(name).getAsLong();
    }

    /** Returns the last column of a table's rows, and the lines of its diffs. */
    private static List<String> changes(String table) {
        return table.lines()
                .skip(1)
                .map(line -> line.replaceFirst("^ {10}|^ *(\\S+ +){3}", ""))
                .toList();
    }

    private static InputStream input(String text) {
        return new ByteArrayInputStream(text.getBytes(UTF_8));
    }

    private static Run ctl(String command) {
        return RevertTest.ctl(server, InputStream.nullInputStream(), command);
    }

    /** A command that runs on its own thread until it is closed. */
    private static final class Running implements AutoCloseable {
        private final ByteArrayOutputStream out = new ByteArrayOutputStream();
        private final ByteArrayOutputStream err = new ByteArrayOutputStream();
        private final CompletableFuture<Integer> exitCode = new CompletableFuture<>();
        private final Thread thread;
        private volatile CompletableFuture<Void> writable = CompletableFuture.completedFuture(null);
        private volatile CompletableFuture<Void> mayRetry = CompletableFuture.completedFuture(null);

        Running(String command, InputStream in) {
            OutputStream pipe = new OutputStream() {
                @Override
                public void write(int b) throws IOException {
                    write(new byte[] {(byte) b}, 0, 1);
                }

                @Override
                public void write(byte[] bytes, int offset, int length) throws IOException {
                    if (writable.isCompletedExceptionally()) {
                        throw new IOException("broken pipe");
                    }
                    writable.join();
                    out.write(bytes, offset, length);
                }
            };
            Console console = new Console(
                    Map.of(),
                    in,
                    new PrintStream(pipe, false, UTF_8),
                    new PrintStream(err, false, UTF_8) {
                        @Override
                        public void flush() {
                            mayRetry.join(); // a notice precedes each reconnection
                        }
                    },
                    System::nanoTime,
                    _ -> {},
                    () -> null,
                    _ -> {});
            String[] arguments = (command + " --command-timeout=60s --endpoints=" + server.endpoint()).split(" ");
            thread = Thread.ofPlatform().daemon().start(() -> exitCode.complete(Ctl.run(arguments, console)));
        }

        String out() {
            return out.toString(UTF_8);
        }

        String err() {
            return err.toString(UTF_8);
        }

        void await(BooleanSupplier condition) {
            Await.until("the command's output", TIMEOUT, () -> exitCode.isDone() || condition.getAsBoolean());
            assertThat(exitCode).as(err()).isNotDone();
        }

        @Override
        public void close() {
            thread.interrupt();
        }
    }
}
