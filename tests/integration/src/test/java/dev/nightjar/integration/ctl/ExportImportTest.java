/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ctl;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static dev.nightjar.integration.ctl.RevertTest.typed;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.nightjar.integration.ctl.RevertTest.Run;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.authpb.Permission;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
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

/** Each test starts with an empty store. */
@ParameterizedClass
@EnumSource(
        value = ServerKind.class,
        names = {"ETCD", "NIGHTJAR"})
@SuppressWarnings("NullAway.Init") // set before each invocation of the class
@Tag("operations")
class ExportImportTest {
    private static final String HEADER = "nightjar-export: 1\nprefix: \"app/\"\nkeys:\n";
    private static final String END = "end: true\n";

    @TempDir
    private static Path directory;

    private static ServerUnderTest server;
    private static ApiClient api;

    private final ServerKind kind;
    private final Path file = directory.resolve("app.yaml");

    ExportImportTest(ServerKind kind) {
        this.kind = kind;
    }

    @BeforeParameterizedClassInvocation
    static void start(ServerKind kind) {
        server = startServer(kind, "shared");
        api = new ApiClient(server.endpoint(), Integer.MAX_VALUE);
    }

    private static ServerUnderTest startServer(ServerKind kind, String name, String... flags) {
        ServerUnderTest started = kind.newServer(
                directory.resolve(kind + "-" + name),
                Stream.concat(Stream.of("--heartbeat-interval=20", "--election-timeout=200"), Stream.of(flags))
                        .toList());
        started.start();
        return started;
    }

    @AfterParameterizedClassInvocation
    static void stop() {
        api.close();
        server.close();
    }

    @BeforeEach
    void deleteAll() {
        var _ = api.kv()
                .deleteRange(DeleteRangeRequest.newBuilder()
                        .setKey(ApiClient.ZERO)
                        .setRangeEnd(ApiClient.ZERO)
                        .build());
    }

    @Test
    void import_restores_every_byte_within_the_default_limits_and_a_second_import_writes_nothing() {
        api.fill(300, i -> ApiClient.putRequest("app/" + i, ByteString.fromHex("%04x0d0a".formatted(i))));
        api.putConcurrently(3, i -> ApiClient.putRequest("app/large" + i, ByteString.copyFrom(new byte[1_000_000])));
        long revision = api.put(copyFromUtf8("app/").concat(ByteString.fromHex("ff")), ByteString.EMPTY);
        List<List<ByteString>> before = bytes();
        Run export = ctl("export app/");
        assertThat(export.err()).isEqualTo("Exported 304 keys at revision " + revision + ".\n");
        deleteAll();

        assertThat(ctl(typed(export.out(), () -> {}), "import - -y").out()).contains("304 to put", "Imported");

        assertThat(bytes().equals(before)).isTrue();
        long unrelated = api.put("app0", "outside");
        assertThat(ctl("export app/").out().equals(export.out())).isTrue();
        write(export.out());
        assertThat(ctl("import --delete " + file)).isEqualTo(new Run(0, "Nothing to write.\n", ""));
        assertThat(api.revision()).isEqualTo(unrelated);
    }

    @Test
    void import_asks_writes_only_differences_and_deletes_only_if_told_to() {
        for (String key : List.of("app/changed", "app/extra", "app/same", "app0")) {
            api.put(key, "old");
        }
        long base = api.revision();
        String text = HEADER + "  app/same: old\n  app/new: new\n  app/changed: new\n" + END;
        write(text);

        assertThat(ctl("import " + file).err()).contains("Import? [y/N]", "nothing was changed");
        Run piped = ctl(typed(text, () -> {}), "import -");
        assertThat(piped.out()).contains("2 to put");
        assertThat(piped.err()).contains("pass --yes");
        assertThat(api.revision()).isEqualTo(base);

        assertThat(ctl(typed("y\n", () -> write("changed after the plan")), "import " + file)
                        .out()
                        .lines())
                .containsExactly(
                        "~ \"app/changed\"",
                        "+ \"app/new\"",
                        "Keys that are not in the file, and are kept without --delete: 1.",
                        "From revision " + base + " to " + file + ": 2 to put, 0 to delete.",
                        "This is one transaction.",
                        "Imported at revision " + (base + 1)
                                + ". To undo this run and any later changes, revert \"app/\" to revision " + base
                                + ".");
        write(text);
        assertThat(ctl("import -y --delete " + file).out()).contains("- \"app/extra\"", "0 to put, 1 to delete");
        assertThat(state()).isEqualTo(Map.of("app/changed", "new", "app/new", "new", "app/same", "old", "app0", "old"));
    }

    @Test
    void bad_file_changes_nothing() {
        long revision = api.put("app/precious", "value");
        String start = HEADER + entries(200, "value");
        Map<String, String> errors = Map.of(
                "",
                file + ", line 1: expected the line 'nightjar-export: 1'",
                start,
                file + ", line 203: the file ends without",
                start + "  app/000: again\n" + END,
                file + ", line 204: the key is already set in line 4",
                start + "  app/z: " + "x".repeat(3 << 19) + "\n  app/a: last\n" + END,
                file + ", line 204: the key and its value do not fit into a request of 1572864 bytes",
                HEADER + END,
                "--delete needs a file with at least one key",
                start.replace("\"app/\"", "\"\"") + END,
                "--delete needs a file with a prefix");

        errors.forEach((text, error) -> {
            write(text);
            Run run = ctl("import -y --delete " + file);
            assertThat(run.err()).contains(error);
            assertThat(run.code()).isNotZero();
        });
        assertThat(ctl("import -y " + directory.resolve("absent")).err()).contains("cannot read the file", "absent");
        assertThat(api.revision()).isEqualTo(revision);
    }

    @Test
    void keys_with_a_lease_are_neither_exported_nor_changed_nor_deleted() {
        long lease = api.grant(600);
        putLeased("app/lock", lease);
        putLeased("app/registration", lease);
        api.put("app/plain", "old");

        Run export = ctl("export app/");
        assertThat(export.out())
                .isEqualTo(HEADER + "  \"app/plain\": \"old\"\n# Keys with a lease are left out.\n" + END);
        assertThat(export.err()).contains("Keys that are not exported, because they have a lease: 2.");
        write(export.out());
        assertThat(ctl("import -y --delete " + file).code()).isZero();

        write(HEADER + "  app/lock: mine\n  app/plain: new\n  app/raced: mine\n" + END);
        Run run = ctl(typed("y\n", () -> putLeased("app/raced", lease)), "import --delete " + file);

        assertThat(run.out())
                .contains(
                        "! \"app/lock\" is not imported, because it has a lease in the cluster",
                        "are kept because they have a lease: 1.",
                        "! \"app/raced\" is not imported, because it has changed since revision");
        assertThat(run.err()).contains("1 of 3 keys are known to be imported");
        assertThat(run.code()).isEqualTo(1);
        assertThat(keys()).extracting(KeyValue::getLease).containsExactly(lease, 0L, lease, lease);
        assertThat(state()).containsEntry("app/plain", "new");
        assertThat(ctl("import -y " + file).err()).contains("keys that have a lease in the cluster cannot be imported");
    }

    @Test
    void export_stays_at_one_revision_whenever_that_is_compacted() {
        long revision = api.fill(200, i -> ApiClient.putRequest("app/%03d".formatted(i), copyFromUtf8("old")));
        String expected = ctl("export app/").out();

        assertThat(export(() -> api.put("app/199", "new")).out()).isEqualTo(expected);
        assertThat(ctl("export app/ --rev " + revision).out()).isEqualTo(expected);
        api.put("app/199", "old");
        assertThat(export(() -> api.compact(api.put("other", ""))).out()).isEqualTo(expected);
        assertThat(beforeCalls("Range", "export app/", _ -> api.compact(api.put("other", "")))
                        .out())
                .isEqualTo(expected);

        // Keys that have been read, and keys that have not, change before every request.
        Run busy = beforeCalls("Range", "export app/", call -> {
            api.delete("app/%03d".formatted(call));
            api.delete("app/%03d".formatted(198 - call));
            api.put("app/000", "first " + call);
            api.put("app/000/" + call, "new");
            api.compact(api.put("app/199", "last " + call));
        });
        assertThat(busy).isEqualTo(ctl("export app/"));
        assertThat(busy.code()).isZero();

        long named = api.revision();
        Run lost = beforeCalls("Range", "export app/ --rev " + named, call -> {
            if (call == 4) {
                api.compact(api.put("app/199", "lost"));
            }
        });
        assertThat(lost.err()).contains("revision " + named + " has been compacted", "backup");
        assertThat(lost.out()).isEmpty();
    }

    @Test
    void dry_run_shows_the_values_and_has_an_exit_code_for_differences() {
        api.put("app/changed", "old");
        long revision = api.put("app/extra", "");
        write(HEADER + "  app/changed: new\n  app/created: \"1\\n\"\n" + END);

        Run text = ctl("import --dry-run --delete -y " + file);
        Run json = ctl("import --dry-run --delete -w json " + file);

        assertThat(text.out().lines())
                .containsExactly(
                        "~ \"app/changed\" \"old\" -> \"new\"",
                        "+ \"app/created\" \"1\\n\"",
                        "- \"app/extra\" \"\"",
                        "From revision " + revision + " to " + file + ": 2 to put, 1 to delete.",
                        "To import only these changes, pass --reviewed-at=" + mark(json));
        assertThat(JsonParser.parseString(json.out()))
                .isEqualTo(JsonParser.parseString("""
                {"revision": %d, "changes": [
                  {"type": "update", "key": "YXBwL2NoYW5nZWQ=", "prev_value": "b2xk", "value": "bmV3"},
                  {"type": "create", "key": "YXBwL2NyZWF0ZWQ=", "value": "MQo="},
                  {"type": "delete", "key": "YXBwL2V4dHJh", "prev_value": ""}],
                 "reviewed_at": "%s"}""".formatted(revision, mark(json))));
        assertThat(List.of(text.code(), json.code())).containsOnly(7);
        assertThat(text.err() + json.err()).isEmpty();
        assertThat(api.revision()).isEqualTo(revision);

        assertThat(ctl("import -y " + file).code()).isZero();
        assertThat(ctl("import --dry-run " + file).code()).isZero();
        assertThat(ctl("import -y -w json " + file).code()).isEqualTo(4);
    }

    @ParameterizedTest
    @ValueSource(strings = {"changed", "deleted", "created", "extra"})
    void reviewed_import_writes_nothing_after_a_later_change(String name) {
        api.put("app/changed", "old");
        long reviewed = api.put("app/deleted", "same");
        write(HEADER + "  app/changed: new\n  app/created: new\n  app/deleted: same\n  app/other: new\n" + END);
        String command = "import -y --delete " + file + " --reviewed-at ";
        String mark = mark(ctl("import --dry-run --delete -w json " + file));
        if (name.equals("deleted")) {
            api.delete("app/deleted");
        } else {
            api.put("app/" + name, "hotfix");
        }

        for (String review : List.of(Long.toString(reviewed), mark)) {
            Run run = ctl(command + review);
            assertThat(run.out())
                    .containsOnlyOnce("!")
                    .contains(name + "\" is not imported, because it has changed since revision " + reviewed);
            assertThat(run.err()).contains("Nothing was changed");
            assertThat(run.code()).isOne();
        }
        api.compact(reviewed + 1);
        assertThat(ctl(command + reviewed).code()).isOne();
        assertThat(ctl(command + mark).code()).isOne();
        assertThat(api.revision()).isEqualTo(reviewed + 1);
    }

    @Test
    void review_outlives_other_changes_and_a_compaction_but_not_another_file_or_cluster() {
        long reviewed = api.put("app/a", "old");
        String text = HEADER + "  app/a: new\n  app/b: new\n" + END;
        write(text);
        String mark = mark(ctl("import --dry-run -w json " + file));
        String command = "import -y " + file + " --reviewed-at ";
        long later = api.put("app/unrelated", "");

        assertThat(ctl(command + reviewed + " --dry-run").code()).isEqualTo(7);
        assertThat(ctl(command + (later + 1)).err()).contains("--reviewed-at is a future revision");
        assertThat(ctl(command + "0").code()).isEqualTo(128);
        api.compact(later);
        assertThat(ctl(command + reviewed).err()).contains("has been compacted", "--dry-run");
        write(text.replace("b: new", "b: edited"));
        assertThat(ctl(command + mark).err()).contains("not those that were reviewed");
        write(text);
        try (ServerUnderTest other = startServer(kind, "other");
                ApiClient client = new ApiClient(other.endpoint())) {
            client.put("app/a", "old");
            String otherMark = mark(ctl(other, "import --dry-run -w json " + file));
            assertThat(ctl(command + otherMark.replaceFirst("\\d+", Long.toString(later)))
                            .err())
                    .contains("not those that were reviewed");
        }
        assertThat(api.revision()).isEqualTo(later);

        assertThat(ctl(command + mark).out()).contains("Imported");
        assertThat(ctl(command + mark).code()).isZero();
        assertThat(state()).isEqualTo(Map.of("app/a", "new", "app/b", "new", "app/unrelated", ""));
    }

    @Test
    void repeated_import_does_not_bring_back_a_key_that_was_deleted_since() {
        assumeThat(kind).as("etcd has no log of deletions").isNotEqualTo(ServerKind.ETCD);
        write(HEADER + "  app/flag: on\n" + END);
        String command = "import -y " + file + " --reviewed-at " + mark(ctl("import --dry-run -w json " + file));
        api.put("app/unrelated", "");
        assertThat(ctl(command).code()).isZero();
        api.delete("app/flag");
        for (int i = 0; i < 4; i++) { // so that the deletion is not on the first page of the log
            String large = "app/" + "k".repeat(1 << 20);
            api.put(large, "");
            api.delete(large);
        }

        assertThat(ctl(command).err()).contains("changes made after the review");
        assertThat(state()).containsOnlyKeys("app/unrelated");
    }

    @Test
    void pipe_copies_a_prefix_also_into_itself_and_back() {
        api.put("app/a", "1");
        api.put("app/v2/stale", "2");

        assertThat(pipe("export app/", "--to-prefix app/v2/ --delete").out()).contains("revert \"app/v2/\"");
        assertThat(state()).isEqualTo(Map.of("app/a", "1", "app/v2/a", "1", "app/v2/v2/stale", "2"));
        assertThat(pipe("export app/v2/", "--to-prefix app/ --delete").code()).isZero();
        assertThat(state()).isEqualTo(Map.of("app/a", "1", "app/v2/stale", "2"));

        assertThat(pipe("export app/", "--to-prefix new").err()).contains("--to-prefix=new/");
        assertThat(pipe("export app/", "--to-prefix= --delete").err()).contains("--delete needs");
        assertThat(pipe("export app/a", "--to-prefix=").err()).contains("line 4: the key would be empty");
        assertThat(pipe("export app/a", "--to-prefix b").out()).contains("revert --prefix \"b\"");
        assertThat(state()).isEqualTo(Map.of("app/a", "1", "app/v2/stale", "2", "b", "1"));
    }

    @Test
    void json_of_get_and_of_consul_is_imported() {
        api.put("app/a", "1");
        api.put("app/empty", "");
        putLeased("app/lock", api.grant(600));
        api.put("new/stale", "");
        String get = "get app/ --prefix -w json";

        assertThat(pipe(get, "--to-prefix app/ --delete").err()).contains("--delete needs", "--from-prefix");
        assertThat(pipe(get + " --limit 1", "").code()).isEqualTo(3);
        assertThat(pipe(get + " --keys-only", "").code()).isEqualTo(3);
        assertThat(pipe(get, "--from-prefix app/e").err()).contains("entry 1: the key does not start with");
        assertThat(pipe(get, "").out()).isEqualTo("Nothing to write.\n");
        assertThat(pipe(get, "--from-prefix app/ --to-prefix new/ --delete").err())
                .contains("have a lease in the file: 1.");
        write("[{\"key\": \"db/url\", \"flags\": 0, \"value\": \"eA==\"}]");
        assertThat(ctl("import -y --to-prefix consul/ " + file).code()).isZero();
        assertThat(ctl("import -y " + file).out()).contains("revert --keys \"db/url\"");

        assertThat(state())
                .hasSize(7)
                .containsAllEntriesOf(Map.of("new/a", "1", "new/empty", "", "consul/db/url", "x"));
    }

    @Test
    void largest_value_and_key_that_put_accepts_come_back() {
        int size = (3 << 19) - 24;
        while (ctl(typed("x".repeat(size), () -> {}), "put app/a").err().contains("request is too large")) {
            size--;
        }
        assertThat(size).isLessThan((3 << 19) - 24);
        String largest = ctl("export app/").out();
        api.put("app/" + "k".repeat((3 << 19) - 40), "");
        Map<String, String> before = state();
        write(ctl("export app/").out());
        deleteAll();

        assertThat(ctl("import -y " + file).code()).isZero();
        assertThat(state().equals(before)).isTrue();
        write(largest);
        assertThat(ctl("import -y --delete " + file).code()).isZero();
        assertThat(keys()).hasSize(1);

        api.put("app/a", "old");
        Run early = ctl(typed("y\n", () -> api.put("app/a", "early")), "import " + file);
        assertThat(early.out()).contains("\"app/a\" is not imported, because it has changed");
        assertThat(state()).isEqualTo(Map.of("app/a", "early"));

        Run late = beforeCalls("Put", "import -y " + file, _ -> api.put("app/a", "late"));
        assertThat(late.err()).contains("has overwritten a concurrent change", "to revision " + (api.revision() - 1));
        assertThat(late.code()).isOne();
    }

    private static String mark(Run json) {
        return JsonParser.parseString(json.out())
                .getAsJsonObject()
                .get("reviewed_at")
                .getAsString();
    }

    private static Run pipe(String source, String importFlags) {
        return ctl(typed(ctl(source).out(), () -> {}), ("import - -y " + importFlags).strip());
    }

    /** Runs an action before each call of a KV method, with the number of the call from 1. */
    private static Run beforeCalls(String method, String command, IntConsumer action) {
        AtomicInteger calls = new AtomicInteger();
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream() {
            @Override
            public synchronized void write(byte[] bytes, int offset, int length) {
                String line = new String(bytes, offset, length, UTF_8);
                if (line.endsWith("KV/" + method + "\n")) {
                    action.accept(calls.incrementAndGet());
                } else if (!line.startsWith("debug: ")) {
                    super.write(bytes, offset, length);
                }
            }
        };
        int code = RevertTest.ctl(server, InputStream.nullInputStream(), out, err, command + " --debug");
        return new Run(code, out.toString(UTF_8), err.toString(UTF_8));
    }

    @Test
    void export_that_loses_one_write_fails_and_lacks_its_last_line() {
        api.put("app/a", "value");

        Run run = export(() -> {
            throw new IOException("No space left on device");
        });

        assertThat(run.code()).isEqualTo(6);
        assertThat(run.err()).isEqualTo("Error: cannot write to standard output\n");
        assertThat(run.out()).doesNotContain(END);
    }

    @Test
    void permission_for_the_prefix_is_enough_and_the_password_prompt_is_not_exported() {
        try (ServerUnderTest secured = startServer(kind, "auth", "--bcrypt-cost=4");
                ApiClient admin = new ApiClient(secured.endpoint())) {
            Accounts.addRole(admin, "tenant", Permission.Type.READWRITE, "app/", "app0");
            Accounts.addRole(admin, "reader", Permission.Type.READ, "app/", "app0");
            Accounts.addUser(admin, "tenant", "tenant");
            Accounts.addUser(admin, "reader", "reader");
            admin.put("app/extra", "");
            var _ = Accounts.enable(admin);
            String text = HEADER + "  \"app/a\": \"1\"\n" + END;
            write(text);

            assertThat(ctl(secured, "import -y --delete --user reader:reader " + file)
                            .err())
                    .contains("permission denied; 0 of 2 keys");
            assertThat(ctl(secured, "import -y --delete --user tenant:tenant " + file)
                            .code())
                    .isZero();
            Run export = RevertTest.ctl(secured, typed("reader\n", () -> {}), "export app/ --user reader");
            assertThat(export.out()).isEqualTo(text);
            assertThat(export.err()).startsWith("Password: ");
        }
    }

    @Test
    void import_that_fills_the_quota_says_where_it_stopped_and_a_second_run_finishes_it() {
        write(HEADER + entries(12, "x".repeat(1_000_000)) + END);
        try (ServerUnderTest small = startServer(kind, "quota", "--quota-backend-bytes=5000000")) {
            Run run = ctl(small, "import -y " + file);

            assertThat(run.code()).isEqualTo(1);
            assertThat(run.err()).contains("database space exceeded", "Run the command again");
            int written = Integer.parseInt(run.err().replaceFirst("(?s).* (\\d+) of 12 keys are known.*", "$1"));
            assertThat(run.err()).contains("The write of \"app/%03d\" failed".formatted(written));
            assertThat(ctl(small, "get app/ --prefix --keys-only").out().split("\\s+"))
                    .hasSizeBetween(written, written + 1);

            var _ = small.terminate();
            small.launchWith("--quota-backend-bytes=100000000");
            small.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT);
            assertThat(ctl(small, "alarm disarm").code()).isZero();
            assertThat(ctl(small, "import -y " + file).out())
                    .contains("Imported")
                    .doesNotContain("app/000");
            assertThat(ctl(small, "import " + file).out()).isEqualTo("Nothing to write.\n");
        }
    }

    private interface Action {
        void run() throws IOException;
    }

    /** Exports the prefix, and runs an action at the first write to standard output. */
    private static Run export(Action action) {
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        OutputStream out = new OutputStream() {
            private boolean started;

            @Override
            public void write(int value) throws IOException {
                if (!started) {
                    started = true;
                    action.run();
                }
                printed.write(value);
            }
        };
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int code = RevertTest.ctl(server, InputStream.nullInputStream(), out, err, "export app/");
        return new Run(code, printed.toString(UTF_8), err.toString(UTF_8));
    }

    private static String entries(int count, String value) {
        return IntStream.range(0, count)
                .mapToObj(i -> "  app/%03d: %s\n".formatted(i, value))
                .collect(Collectors.joining());
    }

    private void write(String text) {
        try {
            Files.writeString(file, text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void putLeased(String key, long lease) {
        var _ = api.kv()
                .put(ApiClient.putRequest(key, ByteString.EMPTY).toBuilder()
                        .setLease(lease)
                        .build());
    }

    private static List<KeyValue> keys() {
        return api.kv()
                .range(RangeRequest.newBuilder()
                        .setKey(ApiClient.ZERO)
                        .setRangeEnd(ApiClient.ZERO)
                        .build())
                .getKvsList();
    }

    private static List<List<ByteString>> bytes() {
        return keys().stream().map(kv -> List.of(kv.getKey(), kv.getValue())).toList();
    }

    private static Map<String, String> state() {
        return keys().stream()
                .collect(Collectors.toMap(
                        kv -> kv.getKey().toStringUtf8(), kv -> kv.getValue().toStringUtf8()));
    }

    private static Run ctl(String command) {
        return ctl(server, command);
    }

    private static Run ctl(InputStream in, String command) {
        return RevertTest.ctl(server, in, command);
    }

    private static Run ctl(ServerUnderTest target, String command) {
        return RevertTest.ctl(target, InputStream.nullInputStream(), command);
    }
}
