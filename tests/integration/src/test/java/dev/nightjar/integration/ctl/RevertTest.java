/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.integration.support.driver.WatchCall;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.Event;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.AfterParameterizedClassInvocation;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each test starts with the prefix {@code app/} empty. */
@ParameterizedClass
@EnumSource(
        value = ServerKind.class,
        names = {"ETCD", "NIGHTJAR"})
@SuppressWarnings("NullAway.Init") // set before each invocation of the class
@Tag("operations")
class RevertTest {
    private static final ByteString PREFIX = copyFromUtf8("app/");

    @TempDir
    private static Path directory;

    private static ServerUnderTest server;
    private static ApiClient api;

    private final ServerKind kind;

    record Run(int code, String out, String err) {}

    RevertTest(ServerKind kind) {
        this.kind = kind;
    }

    @BeforeParameterizedClassInvocation
    static void start(ServerKind kind) {
        server = kind.newServer(
                directory.resolve(kind.name()), List.of("--heartbeat-interval=20", "--election-timeout=200"));
        server.start();
        api = new ApiClient(server.endpoint(), Integer.MAX_VALUE);
    }

    @AfterParameterizedClassInvocation
    static void stop() {
        api.close();
        server.close();
    }

    /** On a busy machine, etcd applies a large deletion after its request timeout. Repeating it adds no revision. */
    @BeforeEach
    void deleteAll() {
        DeleteRangeRequest request = DeleteRangeRequest.newBuilder()
                .setKey(PREFIX)
                .setRangeEnd(ApiClient.prefixEnd(PREFIX))
                .build();
        Await.untilSuccess("the deletion", Duration.ofMinutes(2), () -> api.kv().deleteRange(request));
    }

    @Test
    void diff_shows_what_revert_undoes_in_one_revision_and_revert_can_be_undone() {
        for (String key : List.of("app/deleted", "app/modified", "app/rewritten")) {
            api.put(key, "old");
        }
        long good = api.revision();
        Map<String, String> before = state();
        api.delete("app/deleted");
        api.put("app/modified", "new\n");
        api.put("app/rewritten", "old");
        api.put(PREFIX.concat(ByteString.fromHex("ff")), copyFromUtf8("new"));
        long bad = api.put("app0", "outside");
        Map<String, String> after = state();

        assertThat(ctl("diff app/ --from " + good).out().lines())
                .containsExactly(
                        "- \"app/deleted\" \"old\"",
                        "~ \"app/modified\" \"old\" -> \"new\\n\"",
                        "+ \"app/\\xff\" \"new\"");
        assertThat(ctl("diff app/ -w json --from " + good + " --to " + (good + 1))
                        .out())
                .hasLineCount(1)
                .contains("\"prev_kv\"");
        for (String input : List.of("", "\n", "no\n")) {
            assertThat(ctl(typed(input, () -> {}), "revert app/ --to " + good).err())
                    .contains("nothing was changed");
        }
        assertThat(api.revision()).isEqualTo(bad);

        assertThat(ctl(typed("y\n", () -> {}), "revert app/ --to " + good).out().lines())
                .containsExactly(
                        "+ \"app/deleted\"",
                        "~ \"app/modified\"",
                        "- \"app/\\xff\"",
                        "From revision " + bad + " back to " + good + ": 2 to put, 1 to delete.",
                        "This is one transaction.",
                        "Reverted at revision " + (bad + 1)
                                + ". To undo this run and any later changes, revert to revision " + bad + ".");
        assertThat(state()).isEqualTo(before);
        assertThat(ctl("revert app/ --to " + good)).isEqualTo(new Run(0, "Nothing to write.\n", ""));
        assertThat(ctl("revert app/ -y --to " + bad).code()).isZero();
        assertThat(state()).isEqualTo(after);
    }

    @Test
    void single_keys_are_reverted_together_and_longer_keys_are_left() {
        api.put("app/1", "old");
        long good = api.put("app/3", "old");
        api.delete("app/1");
        for (String key : List.of("app/10", "app/2", "app/3")) {
            api.put(key, "new");
        }
        long bad = api.revision();

        assertThat(ctl("revert -y --keys app/3 app/absent app/1 app/2 app/3 --to " + good)
                        .code())
                .isZero();

        assertThat(state()).isEqualTo(Map.of("app/1", "old", "app/10", "new", "app/3", "old"));
        assertThat(api.revision()).isEqualTo(bad + 1);
        assertThat(ctl("revert -y --keys --to " + good).err()).contains("needs one or more keys");
        assertThat(ctl("revert -y --keys app/1 app/10 --exclude app/1 --to " + good)
                        .err())
                .contains("--exclude needs a prefix");
    }

    @Test
    void empty_prefix_selects_all_keys() {
        long good = api.revision();
        api.put(ApiClient.ZERO, ByteString.EMPTY);
        api.put("zzz", "");

        assertThat(ctl("revert  -y --to " + good).out()).contains("0 to put, 2 to delete", "Reverted");
    }

    @Test
    void changed_key_is_left_and_the_others_are_reverted_together() {
        api.put("app/a", "old");
        long good = api.put("app/b", "old");
        for (String key : List.of("app/a", "app/b", "app/c")) {
            api.put("app/a", "bad");
            api.delete("app/b");
            long bad = api.put("app/c", "bad");
            Map<String, String> expected = new HashMap<>(Map.of("app/a", "old", "app/b", "old"));
            expected.put(key, "concurrent");

            Run run = ctl(typed("y\n", () -> api.put(key, "concurrent")), "revert app/ --to " + good);

            assertThat(run.code()).isEqualTo(1);
            assertThat(run.out()).contains(key + "\" is not reverted, because it has changed since revision " + bad);
            assertThat(run.err()).contains("2 of 3 keys", "--overwrite");
            assertThat(state()).isEqualTo(expected);
            assertThat(api.revision()).isEqualTo(bad + 2);
        }
    }

    @Test
    void changed_key_can_be_excluded_or_overwritten() {
        api.put("app/a", "old");
        long good = api.put("app/busy", "old");
        deleteAll();
        Runnable write = () -> api.put("app/busy", "concurrent");

        assertThat(ctl("revert app/ -y --exclude busy --to " + good).err()).contains("does not start with the prefix");
        assertThat(ctl(typed("y\n", write), "revert app/ --exclude app/x --exclude app/b --to " + good)
                        .code())
                .isZero();
        assertThat(state()).isEqualTo(Map.of("app/a", "old", "app/busy", "concurrent"));
        assertThat(ctl(typed("y\n", write), "revert app/ --overwrite --to " + good)
                        .code())
                .isZero();
        assertThat(state()).isEqualTo(Map.of("app/a", "old", "app/busy", "old"));
    }

    @Test
    void value_just_below_the_request_limit_is_reverted() {
        api.put("app/a", "old");
        api.put("app/large", "x".repeat((3 << 19) - 35));
        long good = api.put("app/z", "old");
        deleteAll();

        assertThat(ctl("revert app/ -y --to " + good).code()).isZero();
        assertThat(keys()).hasSize(3);
    }

    @Test
    void argument_is_one_key_unless_it_ends_in_a_slash() {
        long good = api.put("app/db/url", "old");
        api.put("app/db/url", "new");
        long last = api.put("app/db/url2", "new");

        assertThat(ctl("diff app/db/url --from " + good).out()).isEqualTo("~ \"app/db/url\" \"old\" -> \"new\"\n");
        assertThat(ctl("diff app/db/url2 app/db/url --from " + good).out()).hasLineCount(2);
        assertThat(ctl("diff --prefix app/db/url --from " + good).out()).hasLineCount(2);
        assertThat(ctl("diff --keys app/db/ --from " + good)).isEqualTo(new Run(0, "", ""));
        assertThat(ctl("diff app/absent --from " + good)).isEqualTo(new Run(0, "", ""));
        for (String command : List.of("diff app/db --from ", "revert -y app/db --to ", "revert -y app/db/ a --to ")) {
            Run run = ctl(command + good);
            assertThat(run.err()).contains("prefix", "--keys");
            assertThat(run.code()).isEqualTo(128);
        }
        assertThat(api.revision()).isEqualTo(last);

        assertThat(ctl("revert -y app/db/url --to " + good).code()).isZero();
        assertThat(state()).isEqualTo(Map.of("app/db/url", "old", "app/db/url2", "new"));
        deleteAll();
        assertThat(ctl("revert -y app/db --to " + good).err()).contains("--prefix");
        assertThat(ctl("revert -y --prefix app/db --to " + good).code()).isZero();
        assertThat(state()).isEqualTo(Map.of("app/db/url", "old"));
    }

    @Test
    void locks_and_registrations_are_neither_deleted_nor_changed_nor_revived() {
        long live = api.grant(600);
        long ended = api.grant(600);
        putLeased("app/expired", "old", ended);
        putLeased("app/lock/released", "old", live);
        putLeased("app/registered", "old", live);
        long good = api.put("app/setting", "old");
        api.lease().leaseRevoke(LeaseRevokeRequest.newBuilder().setID(ended).build());
        api.delete("app/lock/released");
        putLeased("app/lock/held", "new", live);
        putLeased("app/registered", "new", live);

        for (String flags : List.of("", " --overwrite")) {
            api.put("app/setting", "new");

            Run run = ctl("revert app/ -y --to " + good + flags);

            assertThat(state())
                    .isEqualTo(Map.of("app/lock/held", "new", "app/registered", "new", "app/setting", "old"));
            assertThat(run.out()).contains("because they have or had a lease: 4.", "1 to put, 0 to delete");
            assertThat(run.code()).isZero();
        }
    }

    @Test
    void leased_key_is_an_error_if_it_is_named_or_is_permanent_on_one_side() {
        long lease = api.grant(600);
        api.put("app/attached", "old");
        putLeased("app/detached", "old", lease);
        long good = api.revision();
        putLeased("app/attached", "new", lease);
        api.put("app/detached", "new");
        putLeased("app/lock", "new", lease);
        long revision = api.revision();

        Run prefix = ctl("revert app/ -y --to " + good);
        Run named = ctl("revert --keys app/lock -y --to " + good);

        assertThat(api.revision()).isEqualTo(revision);
        assertThat(prefix.out())
                .contains(
                        "! \"app/attached\" is not reverted, because it has a lease",
                        "! \"app/detached\" is not reverted, because it had a lease");
        assertThat(prefix.err()).contains("keys with a lease cannot be reverted; 0 of 2 keys", "with --exclude");
        assertThat(named.out()).contains("! \"app/lock\" is not reverted, because it has a lease");
        assertThat(List.of(prefix.code(), named.code())).containsOnly(1);
        assertThat(ctl("revert app/ -y --exclude app/a --exclude app/d --to " + good)
                        .code())
                .isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", " --overwrite", " --overwrite --max-txn-ops=1"})
    void key_that_gets_a_lease_after_the_plan_is_left(String flags) {
        long lease = api.grant(600);
        api.put("app/deleted", "old");
        api.put("app/large", "x".repeat((3 << 19) - 35));
        api.put("app/modified", "old");
        long good = api.put("app/other", "old");
        deleteAll();
        api.put("app/created", "bad");
        api.put("app/modified", "bad");
        List<String> taken = List.of("app/created", "app/deleted", "app/large", "app/modified");

        Run run = ctl(
                typed("y\n", () -> taken.forEach(key -> putLeased(key, "held", lease))),
                "revert app/ --to " + good + flags);

        assertThat(keys()).extracting(KeyValue::getLease).containsExactly(lease, lease, lease, lease, 0L);
        assertThat(run.err()).contains("1 of 5 keys");
        assertThat(run.code()).isOne();
    }

    private static void putLeased(String key, String value, long lease) {
        api.kv()
                .put(ApiClient.putRequest(key, copyFromUtf8(value)).toBuilder()
                        .setLease(lease)
                        .build());
    }

    @Test
    void compacted_revision_changes_nothing_unless_the_plan_was_complete() {
        long good = api.put("app/a", "old");
        for (int i = 0; i < 10; i++) {
            api.put("app/a", "bad");
        }

        assertThat(ctl(typed("y\n", () -> api.compact(good + 3)), "revert app/ --to " + good)
                        .code())
                .isZero();
        assertThat(state()).containsEntry("app/a", "old");
        long last = api.put("app/a", "bad");

        for (String command : List.of("revert app/ -y --to ", "diff app/ --from ")) {
            Run run = ctl(command + good);
            assertThat(run.err())
                    .startsWith("Error: revision %d has been compacted; the oldest available revision is %d\n"
                            .formatted(good, good + 3))
                    .contains("--auto-compaction-retention", "nightjar backup restore");
            assertThat(run.code()).isOne();
            assertThat(ctl(command + (last + 1)).err()).contains("future revision");
            assertThat(ctl(command + "20270104").err()).contains("future revision", "write 2027-01-04");
        }
        assertThat(ctl("revert app/ -y").err()).contains("--to needs a revision");
        assertThat(api.revision()).isEqualTo(last);
    }

    @Test
    void transactions_respect_the_size_limit_and_a_wrong_limit_is_explained() {
        api.putConcurrently(6, i -> ApiClient.putRequest("app/" + i, copyFromUtf8("x".repeat(700_000))));
        long good = api.revision();
        deleteAll();

        assertThat(ctl("revert app/ -y --max-request-bytes 9000000 --to " + good)
                        .err())
                .contains("--max-request-bytes", "0 of 6");
        assertThat(ctl("revert app/ -y --to " + good).out()).contains("3 transactions");
        assertThat(keys()).hasSize(6);
    }

    @Test
    void delete_of_100000_keys_is_undone_under_a_live_watcher_despite_a_concurrent_write() {
        int count = 100_000;
        long good = api.fill(count, i -> ApiClient.putRequest("app/%06d".formatted(i), copyFromUtf8("v" + i)));
        Map<String, String> before = state();
        Map<String, String> copy = new HashMap<>(before);
        try (WatchCall watch = WatchCall.open(api)) {
            watch.createAndAwait(WatchCall.prefix("app/"));
            deleteAll();

            Run first = ctl(typed("y\n", () -> api.put("app/064000", "concurrent")), "revert app/ --to " + good);
            assertThat(first.out()).contains("run: diff \"app/\" --from", "not atomic: it takes 782 transactions");
            assertThat(first.err()).contains("99999 of 100000 keys");
            assertThat(ctl("revert app/ -y --to " + good).out()).contains(" 1 to put", "Reverted");

            List<Event> events = watch.events(2 * count + 1).stream()
                    .flatMap(response -> response.getEventsList().stream())
                    .toList();
            assertThat(events.size()).as("events from %s", kind).isEqualTo(2 * count + 1);
            for (Event event : events) {
                copy.compute(
                        event.getKv().getKey().toStringUtf8(),
                        (_, _) -> event.getType() == Event.EventType.PUT
                                ? event.getKv().getValue().toStringUtf8()
                                : null);
            }
        }
        assertThat(copy).isEqualTo(before).isEqualTo(state());
    }

    private static List<KeyValue> keys() {
        return api.kv()
                .range(RangeRequest.newBuilder()
                        .setKey(PREFIX)
                        .setRangeEnd(ApiClient.prefixEnd(PREFIX))
                        .build())
                .getKvsList();
    }

    private static Map<String, String> state() {
        return keys().stream()
                .collect(Collectors.toMap(
                        kv -> kv.getKey().toStringUtf8(), kv -> kv.getValue().toStringUtf8()));
    }

    /** Returns input that runs an action when it is read, which is between the plan and the first write. */
    static InputStream typed(String text, Runnable whileAsked) {
        return new ByteArrayInputStream(text.getBytes(UTF_8)) {
            @Override
            public synchronized int read(byte[] target, int offset, int length) {
                if (pos == 0) {
                    whileAsked.run();
                }
                return super.read(target, offset, length);
            }
        };
    }

    private static Run ctl(String command) {
        return ctl(InputStream.nullInputStream(), command);
    }

    private static Run ctl(InputStream in, String command) {
        return ctl(server, in, command);
    }

    static Run ctl(ServerUnderTest target, InputStream in, String command) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int code = ctl(target, in, out, err, command);
        return new Run(code, out.toString(UTF_8), err.toString(UTF_8));
    }

    static int ctl(ServerUnderTest target, InputStream in, OutputStream out, OutputStream err, String command) {
        Console console = new Console(
                Map.of(),
                in,
                new PrintStream(out, false, UTF_8),
                new PrintStream(err, false, UTF_8),
                System::nanoTime,
                _ -> {},
                () -> null,
                _ -> {});
        String options = (command.contains("--command-timeout") ? "" : " --command-timeout=60s")
                + " --dial-timeout=60s --endpoints=" + target.endpoint();
        return Ctl.run((command + options).split(" "), console);
    }
}
