/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static com.google.protobuf.ByteString.copyFromUtf8;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.MessageLite;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.StartingPoint;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.proto.etcdserverpb.DeleteRangeRequest;
import dev.nightjar.proto.etcdserverpb.LeaseGrantRequest;
import dev.nightjar.proto.etcdserverpb.LeaseRevokeRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.PutResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import dev.nightjar.proto.etcdserverpb.ResponseHeader;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import dev.nightjar.wire.inprocess.InProcessResponses;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code nightjar backup} and {@code --backup-restore} with the archive of a real server. */
@SuppressWarnings("NullAway.Init") // set before the tests
@Tag("full")
class BackupCommandTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final long BILLION = 1_000_000_000;
    private static final long LEASE = 7;
    private static final String TIME = "\\(\\d{4}-\\d\\d-\\d\\dT[^)]+\\)";

    /** An encrypted base at revision 1, and deltas that put {@code a}, {@code b} and, with a lease, {@code c}. */
    @TempDir
    private static Path original;

    private static Path keyFile;
    private static Instant beforeC;

    @TempDir
    Path directory;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private Path archive;
    private Path data;

    @BeforeAll
    static void writeArchive(@TempDir Path source) throws Exception {
        keyFile = Files.writeString(source.resolve("key"), "k".repeat(32));
        try (NightjarServer server = start(source.resolve("data"), backupFlags(original, "never"))) {
            awaitUpload(1);
            awaitUpload(put(server, "a", 0));
            awaitUpload(put(server, "b", 0));
            beforeC = Instant.now().plusMillis(1);
            Awaitility.await().until(() -> Instant.now().isAfter(beforeC));
            call(
                    server,
                    "Lease/LeaseGrant",
                    LeaseGrantRequest.newBuilder().setID(LEASE).setTTL(600));
            put(server, "c", LEASE);
        }
    }

    private static void awaitUpload(long revision) {
        Awaitility.await()
                .atMost(TIMEOUT)
                .pollInterval(Duration.ofMillis(10))
                .ignoreExceptionsInstanceOf(UncheckedIOException.class) // a temporary file is renamed
                .until(() -> !filesAt(original, revision).isEmpty());
    }

    /** Returns the files that end at a revision, oldest first. */
    private static List<Path> filesAt(Path root, long revision) throws IOException {
        return files(root).stream()
                .filter(file -> file.toString().matches(".*\\d{15}-\\d+-" + revision + "-.*\\.(base|delta)"))
                .sorted(Comparator.comparing(Path::getFileName))
                .toList();
    }

    private static List<Path> files(Path root) throws IOException {
        try (Stream<Path> paths = Files.walk(root)) {
            return paths.sorted().toList();
        }
    }

    @BeforeEach
    void copyArchive() throws IOException {
        archive = directory.resolve("archive");
        data = directory.resolve("data");
        for (Path file : files(original)) {
            Files.copy(file, archive.resolve(original.relativize(file)));
        }
    }

    private static Map<String, String> backupFlags(Path location, String restore) {
        return Map.of(
                "backup-url",
                location.toUri().toString(),
                "backup-key-file",
                keyFile.toString(),
                "backup-interval",
                "100ms",
                "backup-restore",
                restore);
    }

    private static NightjarServer start(Path dataDir, Map<String, String> extraFlags)
            throws ConfigException, StartupException {
        Map<String, String> flags = new HashMap<>(extraFlags);
        flags.put("data-dir", dataDir.toString());
        flags.put("listen-peer-urls", "http://127.0.0.1:0");
        flags.put("listen-client-urls", "http://127.0.0.1:0");
        flags.put("advertise-client-urls", "http://127.0.0.1:1");
        return NightjarServer.start(ServerConfig.of(flags));
    }

    private static byte[] call(NightjarServer server, String method, MessageLite.Builder request) throws Exception {
        InProcessResponses responses = server.inProcess()
                .call("etcdserverpb." + method, Map.of(), request.build().toByteArray());
        return Objects.requireNonNull(responses.take(TIMEOUT.toNanos()), () -> String.valueOf(responses.status()));
    }

    private static long put(NightjarServer server, String key, long lease) throws Exception {
        var request = PutRequest.newBuilder().setKey(copyFromUtf8(key)).setLease(lease);
        return PutResponse.parseFrom(call(server, "KV/Put", request))
                .getHeader()
                .getRevision();
    }

    private static void assertServes(NightjarServer server, long revision, String... keys) throws Exception {
        var request = RangeRequest.newBuilder().setKey(copyFromUtf8("a")).setRangeEnd(copyFromUtf8("z"));
        RangeResponse response = RangeResponse.parseFrom(call(server, "KV/Range", request));
        assertThat(response.getHeader().getRevision()).isEqualTo(revision);
        assertThat(response.getKvsList()).map(kv -> kv.getKey().toStringUtf8()).containsExactly(keys);
    }

    private int run(String... args) {
        out.reset();
        err.reset();
        return new Main(
                        new ServerProcess.NightjarLauncher(List.of()),
                        new PrintStream(out, true, UTF_8),
                        new PrintStream(err, true, UTF_8))
                .run(List.of(args), Map.of());
    }

    private int backup(String command, String... flags) {
        Stream<String> common =
                Stream.of("backup", command, archive.toUri().toString(), "--backup-key-file=" + keyFile);
        return run(Stream.concat(common, Stream.of(flags)).toArray(String[]::new));
    }

    private String succeeded(int exitCode) {
        assertThat(exitCode).as(errors()).isZero();
        return out.toString(UTF_8);
    }

    private long printedRevision() {
        long revision = Long.parseLong(out.toString(UTF_8).strip().replaceAll(".* bumped to ", ""));
        assertThat(revision).isBetween(BILLION, BILLION + BILLION / 10);
        return revision;
    }

    private static StatusResponse status(NightjarServer server) throws Exception {
        return StatusResponse.parseFrom(call(server, "Maintenance/Status", StatusRequest.newBuilder()));
    }

    /** Asserts that no counter of a restored server is behind that of its predecessor, and returns its revision. */
    private static long assertIsAhead(NightjarServer server, StatusResponse before) throws Exception {
        StatusResponse now = status(server);
        assertThat(now.getRaftTerm()).isGreaterThanOrEqualTo(before.getRaftTerm());
        assertThat(now.getRaftIndex()).isGreaterThan(before.getRaftIndex());
        assertThat(server.compactedRevision()).isGreaterThan(before.getHeader().getRevision() + 1);
        return now.getHeader().getRevision();
    }

    private String errors() {
        return err.toString(UTF_8);
    }

    @Test
    void list_needs_no_key_and_shows_periods_gaps_and_other_files() throws IOException {
        String url = archive.toUri().toString();
        assertThat(succeeded(run("backup", "list", url)).lines())
                .satisfiesExactly(
                        line -> assertThat(line).matches("history [0-9a-f]{16}: 1 base, \\d deltas, .*B"),
                        line -> assertThat(line)
                                .matches("  from revision 1 " + TIME + " to revision 4 " + TIME + ", key \\w{8}"));

        Files.move(filesAt(archive, 3).getFirst(), archive.resolve("moved"));
        assertThat(succeeded(run("backup", "list", url)))
                .contains(" to revision 2 (", "  not restorable up to revision 4 (");
        assertThat(errors()).isEqualToIgnoringNewLines("Ignored 1 other file.");
    }

    @Test
    void list_prints_json_whose_times_restore_their_revisions() {
        JsonObject history = JsonParser.parseString(succeeded(backup("list", "-w", "json")))
                .getAsJsonArray()
                .get(0)
                .getAsJsonObject();
        JsonObject period = history.getAsJsonArray("periods").get(0).getAsJsonObject();

        assertThat(history.get("latestRestorable").getAsBoolean()).isTrue();
        assertThat(history.get("latest")).isEqualTo(period.get("to"));
        for (String end : List.of("from", "to")) {
            JsonObject point = period.getAsJsonObject(end);
            assertThat(succeeded(backup(
                            "restore",
                            "--at=" + point.get("time").getAsString(),
                            "--data-dir=" + directory.resolve(end))))
                    .contains(" at revision " + point.get("revision") + " ");
            assertThat(errors()).isEmpty();
        }
    }

    @Test
    void log_is_filtered_and_its_times_restore_the_state_before_a_change() {
        assertThat(succeeded(backup("log", "b", "--author=local", "-w", "json"))
                        .strip()
                        .replaceAll("\\d{13}", "0"))
                .isEqualTo("{'revision':3,'time_ms':0,'author':{'kind':3,'name':'local'},'key':'Yg==','version':1}"
                        .replace('\'', '"'));
        assertThat(succeeded(backup("log", "--kind=delete"))).isEmpty();
        assertThat(errors()).startsWith("Note: the backup ends at revision 4 ");
        assertThat(backup("log", "--since=3", "--until=2")).isEqualTo(2);
        assertThat(backup("log", "--since=20270104")).isEqualTo(2);
        assertThat(errors()).contains("for a time, write 2027-01-04");

        String[] row = succeeded(backup("log", "--limit=1"))
                .lines()
                .toList()
                .getLast()
                .strip()
                .split(" +", -1);
        assertThat(row).startsWith("4").endsWith("local", "put", "c");
        assertThat(succeeded(backup("restore", "--at=" + row[1], "--data-dir=" + data)))
                .contains(" at revision 3 ");
    }

    @Test
    void log_lists_the_changes_of_one_revision_in_their_order() throws Exception {
        try (NightjarServer server = start(data, backupFlags(archive, "always"))) {
            call(
                    server,
                    "KV/DeleteRange",
                    DeleteRangeRequest.newBuilder().setKey(copyFromUtf8("a")).setRangeEnd(copyFromUtf8("z")));
        }

        assertThat(succeeded(backup("log", "--diff")))
                .containsSubsequence("deleted a", "deleted b", "deleted c", "put c", "put b", "put a");
        assertThat(succeeded(backup("log", "--limit=1", "-w", "json"))).containsSubsequence("YQ==", "Yg==", "Yw==");
    }

    @Test
    void log_ends_when_its_output_is_closed() throws IOException {
        Files.writeString(filesAt(archive, 2).getFirst(), "not reached");
        PrintStream closed = new PrintStream(out, true, UTF_8);
        closed.close();

        int code = new RootCommand(closed, new PrintStream(err, true, UTF_8), Map.of())
                .run(List.of("backup", "log", archive.toUri().toString(), "--until=4", "--backup-key-file=" + keyFile));

        assertThat(code).isEqualTo(1);
        assertThat(errors()).isEqualToIgnoringNewLines("Error: cannot write to standard output");
    }

    @Test
    void verify_compares_the_hash_and_leaves_no_files() throws IOException {
        List<Path> before = files(directory);

        assertThat(succeeded(backup("verify", "--scratch-dir=" + directory)))
                .contains(": restored 3 keys at revision 4 (", " at revision 4 matches the server's");
        assertThat(files(directory)).isEqualTo(before);
    }

    @Test
    void restore_raises_the_revision_and_keeps_keys_attached_to_their_leases() throws Exception {
        assertThat(succeeded(backup("restore", "--data-dir=" + data)))
                .startsWith("restored 3 keys at revision 4 (")
                .contains(" into " + data + "; the revision is bumped at the first start");

        try (NightjarServer server = start(data, Map.of())) {
            long raised = server.compactedRevision();
            assertServes(server, raised, "a", "b", "c");
            assertThat(raised).isBetween(BILLION, BILLION + BILLION / 10);
            assertThat(status(server).getRaftIndex()).isBetween(raised, raised + BILLION / 50);
            call(server, "Lease/LeaseRevoke", LeaseRevokeRequest.newBuilder().setID(LEASE));
            assertServes(server, raised + 1, "a", "b");
        }
        assertThat(backup("restore", "--data-dir=" + data)).isEqualTo(1);
        assertThat(errors()).contains("not empty");
        succeeded(run("store", "verify", "--data-dir=" + data));
    }

    @Test
    void second_restore_is_ahead_of_the_first_although_the_archive_knows_nothing_of_it() throws Exception {
        StatusResponse first;
        succeeded(backup("restore", "--data-dir=" + data));
        try (NightjarServer server = start(data, Map.of())) {
            put(server, "d", 0);
            first = status(server);
        }

        succeeded(backup("restore", "--data-dir=" + directory.resolve("better"), "--at=3"));

        try (NightjarServer server = start(directory.resolve("better"), Map.of())) {
            assertServes(server, assertIsAhead(server, first), "a", "b");
        }
    }

    @Test
    void revision_is_ahead_of_a_store_that_was_restored_later_but_has_served_earlier() throws Exception {
        succeeded(backup("restore", "--data-dir=" + data));
        succeeded(backup("restore", "--data-dir=" + directory.resolve("later")));
        long seen;
        try (NightjarServer server = start(directory.resolve("later"), Map.of())) {
            seen = put(server, "d", 0);
        }

        try (NightjarServer server = start(data, Map.of())) {
            assertThat(server.compactedRevision()).isGreaterThan(seen + 1);
        }
    }

    @Test
    void restore_takes_a_revision_or_a_time_and_a_bump() {
        assertThat(succeeded(backup("restore", "--data-dir=" + data, "--at=2", "--bump-revision=0")))
                .startsWith("restored 1 key at revision 2 (")
                .doesNotContain("bumped");
        assertThat(succeeded(backup("restore", "--data-dir=" + data + "2", "--at=" + beforeC, "--bump-revision=10")))
                .startsWith("restored 2 keys at revision 3 (")
                .contains("bumped to 13");
        assertThat(errors()).doesNotContain("Warning");
        succeeded(backup("restore", "--dry-run", "--at=2200-01-01"));
        assertThat(errors()).startsWith("Warning: the backup has no change after revision 4 (");
    }

    @Test
    void dry_run_prints_the_plan_and_writes_nothing() throws IOException {
        List<Path> before = files(directory);

        assertThat(succeeded(backup("restore", "--data-dir=" + data, "--at=3", "--dry-run")))
                .contains("target:   revision 3", "base:     revision 1 (", ", up to revision 3 (")
                .contains("revision: bumped at the first start", "output:   " + data);
        assertThat(files(directory)).isEqualTo(before);

        succeeded(backup("restore", "--data-dir=" + data));
        assertThat(backup("restore", "--data-dir=" + data, "--dry-run")).isEqualTo(1);
        assertThat(errors()).contains("not empty");
    }

    @Test
    void snapshot_can_be_restored_and_is_not_overwritten() throws Exception {
        Path snapshot = directory.resolve("snapshot.db");
        succeeded(backup("restore", "--snapshot=" + snapshot, "--at=3"));
        long raised = printedRevision();
        assertThat(backup("restore", "--snapshot=" + snapshot)).isEqualTo(1);
        assertThat(directory.toFile().list()).containsExactlyInAnyOrder("archive", "snapshot.db");

        succeeded(run("snapshot", "restore", snapshot.toString(), "--data-dir=" + data, "--bump-revision=0"));

        try (NightjarServer server = start(data, Map.of())) {
            assertServes(server, raised, "a", "b");
        }
    }

    @Test
    void second_restore_of_a_snapshot_is_ahead_of_the_first_even_from_a_newer_file() throws Exception {
        Path snapshot = directory.resolve("snapshot.db");
        succeeded(backup("restore", "--snapshot=" + snapshot, "--bump-revision=0"));
        assertThat(succeeded(run("snapshot", "restore", snapshot.toString(), "--data-dir=" + data)))
                .contains("at revision 4 ", "the revision is bumped at the first start");
        StatusResponse first;
        try (NightjarServer server = start(data, Map.of())) {
            assertThat(put(server, "d", 0)).isBetween(BILLION, BILLION + BILLION / 10);
            first = status(server);
        }

        Files.setLastModifiedTime(snapshot, FileTime.from(Instant.now()));
        succeeded(run("snapshot", "restore", snapshot.toString(), "--data-dir=" + data + "2"));

        try (NightjarServer server = start(Path.of(data + "2"), Map.of())) {
            assertServes(server, assertIsAhead(server, first), "a", "b", "c");
        }
    }

    @ParameterizedTest
    @CsvSource({"0, 4, -1", "1000, 1004, 1004"})
    void flag_of_the_server_replaces_the_default_bump(String amount, long revision, long compacted) throws Exception {
        Path snapshot = directory.resolve("snapshot.db");
        succeeded(backup("restore", "--snapshot=" + snapshot, "--bump-revision=0"));
        succeeded(run("snapshot", "restore", snapshot.toString(), "--data-dir=" + data));
        Map<String, String> restoring = new HashMap<>(backupFlags(archive, "always"));
        restoring.put("bump-revision", amount);

        try (NightjarServer server = start(data, Map.of("bump-revision", amount))) {
            assertServes(server, revision, "a", "b", "c");
            assertThat(server.compactedRevision()).isEqualTo(compacted);
        }
        try (NightjarServer server = start(directory.resolve("empty"), restoring)) {
            assertServes(server, revision, "a", "b", "c");
        }
    }

    private Identity restoreMember(String name, int port, String at) throws Exception {
        Path dataDir = directory.resolve(name + at);
        Path wal = directory.resolve(name + at + "-wal");
        succeeded(backup(
                "restore",
                "--at=" + at,
                "--data-dir=" + dataDir,
                "--wal-dir=" + wal,
                "--name=" + name,
                "--initial-advertise-peer-urls=http://localhost:" + port,
                "--initial-cluster=a=http://localhost:1,b=http://localhost:2"));
        assertThat(wal).isNotEmptyDirectory();
        return Identity.read(dataDir);
    }

    @Test
    void members_of_a_cluster_get_their_ids_from_the_flags() throws Exception {
        Identity first = restoreMember("a", 1, "3");
        Identity second = restoreMember("b", 2, "3");

        assertThat(second.memberId()).isNotEqualTo(first.memberId());
        assertThat(second.clusterId()).isEqualTo(first.clusterId());
    }

    @ParameterizedTest
    @CsvSource({
        "--at=soon, 2, --at must be",
        "--at=0, 2, --at must be",
        "--bump-revision=-1, 2, must not be negative",
        "--snapshot=file, 2, cannot be used together",
        "--initial-cluster=other=http://localhost:1, 2, default",
        "--at=5, 1, revision 5 is not backed up",
        "--at=2001-01-01, 1, it starts at revision 1",
        "--history=x, 1, has no history x"
    })
    void bad_flag_is_refused(String flag, int exitCode, String message) {
        assertThat(backup("restore", "--data-dir=" + data, flag)).as(errors()).isEqualTo(exitCode);
        assertThat(errors()).contains(message);
        assertThat(data).doesNotExist();
    }

    @Test
    void malformed_missing_and_empty_locations_are_told_apart() throws IOException {
        assertThat(run("backup", "list", "ftp://user:secret@host")).isEqualTo(2);
        assertThat(errors()).contains("file:///path or s3://bucket/prefix").doesNotContain("secret");
        assertThat(run("backup", "list", data.toUri().toString())).isEqualTo(1);
        assertThat(errors()).contains(data + ": no such file or directory");
        assertThat(run("backup", "list", Files.createDirectory(data).toUri().toString()))
                .isEqualTo(1);
        assertThat(errors()).contains("holds no backup");
    }

    @ParameterizedTest
    @CsvSource({
        "truncated, is truncated",
        "altered, its checksum does not match",
        "missing, has a gap",
        "foreign, is not a backup file",
        "key, is encrypted with another key"
    })
    void bad_file_or_key_leaves_no_directory_that_would_start(String damage, String message) throws Exception {
        Path delta = filesAt(archive, 3).getFirst();
        byte[] bytes = Files.readAllBytes(delta);
        bytes[bytes.length - 10]++;
        Map<String, String> flags = new HashMap<>(backupFlags(archive, "if-exists"));
        switch (damage) {
            case "truncated" -> Files.write(delta, new byte[0]);
            case "altered" -> Files.write(delta, bytes);
            case "missing" -> Files.delete(delta);
            case "foreign" -> Files.writeString(delta, "junk");
            default ->
                flags.put(
                        "backup-key-file",
                        Files.writeString(directory.resolve("key"), "x".repeat(32))
                                .toString());
        }
        List<Path> archived = files(archive);
        String key = "--backup-key-file=" + flags.get("backup-key-file");
        String url = archive.toUri().toString();

        assertThat(run("backup", "verify", url, key)).isEqualTo(1);
        assertThat(errors().contains("Move the damaged files")).isEqualTo(!damage.matches("key|missing"));
        assertThat(run("backup", "restore", url, key, "--snapshot=" + directory.resolve("snapshot.db")))
                .isEqualTo(1);
        assertThat(run("backup", "restore", url, key, "--data-dir=" + data)).isEqualTo(1);
        assertThat(errors()).contains("Error: ", message).contains(damage.equals("key") ? "revision 1" : "--at=2 ");
        assertThat(directory.toFile().list()).isSubsetOf("archive", "key", "data");
        assertThat(data.resolve("member")).doesNotExist();

        assertThatThrownBy(() -> start(data, flags).close())
                .isInstanceOf(StartupException.class)
                .hasMessageContainingAll("cannot restore the backup", message);
        assertThat(files(archive)).isEqualTo(archived);
        if (damage.equals("key") || damage.equals("missing")) {
            assertThat(data.resolve("member")).doesNotExist();
        } else {
            assertThatThrownBy(() -> start(data, Map.of()).close()).hasMessageContaining("is incomplete");
        }
    }

    @Test
    void member_restores_itself_after_a_failed_attempt_and_only_while_it_is_empty() throws Exception {
        Path delta = filesAt(archive, 3).getFirst();
        byte[] intact = Files.readAllBytes(delta);
        Files.write(delta, new byte[0]);
        assertThatThrownBy(() -> start(data, backupFlags(archive, "always")).close())
                .hasMessageContaining("truncated");
        Files.write(delta, intact);

        long raised;
        StatusResponse restarted;
        try (NightjarServer server = start(data, backupFlags(archive, "always"))) {
            raised = server.compactedRevision();
            assertServes(server, raised, "a", "b", "c");
            put(server, "d", 0);
        }
        try (NightjarServer server = start(data, backupFlags(archive, "always"))) {
            assertServes(server, raised + 1, "a", "b", "c", "d");
            restarted = status(server);
        }
        try (NightjarServer server = start(directory.resolve("next"), backupFlags(archive, "if-exists"))) {
            assertServes(server, assertIsAhead(server, restarted), "a", "b", "c", "d");
        }

        assertThat(succeeded(backup("list"))).containsOnlyOnce("history ").contains(": 1 base, ");
    }

    @Test
    void member_starts_empty_only_if_that_is_allowed_and_the_location_exists() throws Exception {
        Path location = directory.resolve("new");
        for (String mode : List.of("always", "if-exists")) {
            assertThatThrownBy(() -> start(data, backupFlags(location, mode)).close())
                    .hasMessageContainingAll("cannot restore the backup", "no such file or directory");
        }
        Files.createDirectory(location);
        assertThatThrownBy(() -> start(data, backupFlags(location, "always")).close())
                .hasMessageContaining("holds no backup");

        try (NightjarServer server = start(data, backupFlags(location, "if-exists"))) {
            assertServes(server, 1);
        }
    }

    @Test
    void second_history_must_be_selected() throws Exception {
        try (NightjarServer server = start(directory.resolve("second"), backupFlags(archive, "never"))) {
            put(server, "other", 0);
        }
        List<String> histories = succeeded(backup("list"))
                .lines()
                .filter(line -> line.startsWith("history "))
                .map(line -> line.substring(8, 24))
                .toList();

        assertThat(backup("restore", "--data-dir=" + data)).isEqualTo(1);
        assertThat(errors()).contains("select one with --history").contains(histories);
        assertThatThrownBy(() -> start(data, backupFlags(archive, "always")).close())
                .hasMessageContaining("more than one history");
        assertThat(succeeded(backup("verify"))).contains("restored 3 keys", "restored 1 key");
        assertThat(succeeded(backup("restore", "--data-dir=" + data, "--history=" + histories.getFirst())))
                .startsWith("restored 3 keys");
    }

    @Test
    void term_and_revision_rise_in_the_order_of_the_starts_not_of_the_restores() throws Exception {
        Path other = directory.resolve("other");
        succeeded(backup("restore", "--data-dir=" + data));
        succeeded(backup("restore", "--data-dir=" + other, "--at=3"));
        ResponseHeader before;
        try (NightjarServer server = start(other, Map.of())) {
            before = status(server).getHeader();
        }
        long term = before.getRaftTerm();
        Awaitility.await()
                .until(() ->
                        StartingPoint.ofRestore(0, System.currentTimeMillis()).minTerm() >= term);

        try (NightjarServer server = start(data, Map.of())) {
            assertThat(status(server).getRaftTerm()).isGreaterThan(before.getRaftTerm());
            assertThat(server.compactedRevision()).isGreaterThan(before.getRevision() + 1);
            before = status(server).getHeader();
        }
        try (NightjarServer server = start(data, Map.of())) {
            assertThat(status(server).getRaftTerm()).isEqualTo(before.getRaftTerm() + 1);
        }
    }
}
