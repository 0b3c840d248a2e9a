/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.history;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static dev.nightjar.integration.history.RevertTest.typed;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.driver.Accounts;
import dev.nightjar.integration.driver.ApiClient;
import dev.nightjar.integration.driver.ServerKind;
import dev.nightjar.integration.driver.ServerUnderTest;
import dev.nightjar.integration.history.RevertTest.Run;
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
import org.junit.jupiter.params.provider.EnumSource;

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
        assertThat(export.out()).isEqualTo(HEADER + "  \"app/plain\": \"old\"\n" + END);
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
    void export_stays_at_one_revision_and_fails_if_that_is_compacted() {
        long revision = api.fill(100, i -> ApiClient.putRequest("app/%03d".formatted(i), copyFromUtf8("old")));
        String expected = ctl("export app/").out();

        assertThat(export(() -> api.put("app/099", "new")).out()).isEqualTo(expected);
        assertThat(ctl("export app/ --rev " + revision).out()).isEqualTo(expected);

        Run compacted = export(() -> api.compact(api.put("other", "")));
        assertThat(compacted.code()).isEqualTo(1);
        assertThat(compacted.err()).contains("revision " + (revision + 1) + " has been compacted");
        assertThat(compacted.out()).contains("app/000").doesNotContain(END);
        assertThat(ctl("export app/ --rev " + revision).out()).isEmpty();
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

    /** Exports the prefix, and runs an action at the first write to standard output, which follows the first page. */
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
