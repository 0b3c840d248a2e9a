/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.ctl.Ctl;
import dev.nightjar.ctl.command.Console;
import dev.nightjar.integration.support.driver.Accounts;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.upgrade.DataSet.Kind;
import dev.nightjar.mvcc.hash.HistoryDigest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.v1.LogEntry;
import dev.nightjar.proto.v1.PromoteStandbyRequest;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.SubscribeResponse;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Opens each {@link DataSet}, and compares all that this build serves with what the release that wrote it has served.
 * One class, because the sets share the paths of their sockets.
 */
@Timeout(300)
final class RecordedDataTest {
    /** System property: the start script of a release, whose data sets are recorded before the tests. */
    private static final String RECORD_PROPERTY = "nightjar.integration.release";

    /** Every release skips at least this many revisions after a restore. */
    private static final long MIN_BUMP = 1_000_000;

    private final Path directory = FreshServer.newDirectory();
    private final Queue<UpgradedMember> started = new ConcurrentLinkedQueue<>();

    RecordedDataTest() throws IOException {}

    @BeforeAll
    static void recordIfRequested() throws IOException {
        String program = System.getProperty(RECORD_PROPERTY, "");
        if (!program.isEmpty()) {
            try (ReleaseRecorder recorder = new ReleaseRecorder(Path.of(program))) {
                recorder.recordAll();
            }
        }
    }

    @AfterEach
    void stopAndDelete() {
        killAll();
        FreshServer.deleteTree(directory);
    }

    static List<DataSet> dataDirectories() throws IOException {
        return DataSet.all(
                Kind.STOPPED,
                Kind.KILLED,
                Kind.CLUSTER_STOPPED,
                Kind.CLUSTER_KILLED,
                Kind.FORCED,
                Kind.RESTORED_EXACTLY,
                Kind.RESTORED_KILLED);
    }

    @ParameterizedTest
    @MethodSource("dataDirectories")
    void data_directories_open_accept_writes_and_restart(DataSet set) throws IOException {
        set.unpack(directory);
        for (int member = 0; member < set.kind().members; member++) {
            OfflineCommands.verifyStore(store(member));
        }

        List<UpgradedMember> members = startAll(set.kind());

        for (UpgradedMember member : members) {
            assertThat(member.contents()).containsExactlyElementsOf(set.contents());
        }
        assertWorksAcrossRestart(set.kind(), members.getFirst());
    }

    static List<DataSet> logs() throws IOException {
        return DataSet.all(Kind.STOPPED, Kind.KILLED, Kind.FORCED, Kind.RESTORED_KILLED);
    }

    @ParameterizedTest
    @MethodSource("logs")
    void replay_of_the_log_rebuilds_the_store_with_the_same_digest(DataSet set) throws IOException {
        set.unpack(directory);
        int digest = OfflineCommands.readDigest(store(0));
        FreshServer.deleteTree(store(0));

        UpgradedMember member = start(flags(set.kind()));

        assertThat(member.contents()).containsExactlyElementsOf(set.contents());
        member.close();
        if (set.release().equals("0.3.0")) {
            assertThat(digest).isEqualTo(HistoryDigest.NONE);
        } else {
            assertThat(OfflineCommands.readDigest(store(0))).isEqualTo(digest).isNotEqualTo(HistoryDigest.NONE);
        }
    }

    static List<DataSet> neverLed() throws IOException {
        return DataSet.all(Kind.NEVER_LED);
    }

    /** The store of 0.3.0 has format 1 here, because it has no times yet. */
    @ParameterizedTest
    @MethodSource("neverLed")
    void directory_that_has_never_had_a_leader_opens(DataSet set) throws IOException {
        set.unpack(directory);

        ApiClient api = startAll(set.kind()).getLast().api();
        long revision = api.put("key", "value");
        List<LogEntry> written = api.log(revision);
        killAll();

        assertThat(startAll(set.kind()).getFirst().api().log(revision))
                .isEqualTo(written)
                .anyMatch(entry -> entry.getTimeMs() > 0);
    }

    static List<DataSet> restores() throws IOException {
        return DataSet.all(Kind.RESTORED);
    }

    @ParameterizedTest
    @MethodSource("restores")
    void restored_directory_starts_with_a_bumped_revision(DataSet set) throws IOException {
        set.unpack(directory);

        UpgradedMember member = start(flags(set.kind()));

        assertBumped(member, set.contents());
        assertWorksAcrossRestart(set.kind(), member);
    }

    static List<DataSet> archives() throws IOException {
        return DataSet.all(Kind.STOPPED, Kind.KILLED, Kind.RESTORED_KILLED);
    }

    @ParameterizedTest
    @MethodSource("archives")
    void archive_is_restored_continued_and_verified(DataSet set) throws IOException {
        set.unpack(directory);
        Map<String, String> backup = MemberFlags.backup(set.kind(), directory);
        List<File> bases = bases();
        int newBases = set.release().equals("0.3.0") ? 1 : 0; // that release has no digest to prove its chain
        var _ = OfflineCommands.verifyBackup(backup, directory);
        assertThat(restoreBackup(backup)).containsExactlyElementsOf(set.contents());

        Map<String, String> flags = flags(set.kind());
        flags.putAll(backup);
        UpgradedMember member = start(flags);
        Await.until("the bases", RecordedCalls.TIMEOUT, () -> bases().size() >= bases.size() + newBases);
        RecordedCalls.awaitBackup(member.endpoint(), assertWrites(member));
        List<String> continued = member.contents();
        member.close();

        assertThat(bases()).containsAll(bases).hasSize(bases.size() + newBases);
        assertThat(OfflineCommands.verifyBackup(backup, directory).digest())
                .isEqualTo(OfflineCommands.readDigest(store(0)));
        // If this machine's clock is behind that of the recording, the member corrects old times, but not the archive.
        assertThat(Contents.withoutTimes(restoreBackup(backup)))
                .containsExactlyElementsOf(Contents.withoutTimes(continued));
    }

    static List<DataSet> stopped() throws IOException {
        return DataSet.all(Kind.STOPPED);
    }

    @ParameterizedTest
    @MethodSource("stopped")
    void empty_member_restores_the_archive_at_start(DataSet set) throws IOException {
        set.unpack(directory);
        Map<String, String> flags = flagsOfEmptyMember();
        flags.putAll(MemberFlags.backup(set.kind(), directory));
        flags.put("backup-restore", "always");

        UpgradedMember member = start(flags);

        assertBumped(member, Contents.withoutHistory(set.contents()));
        RecordedCalls.awaitBackup(member.endpoint(), assertWrites(member));
    }

    @ParameterizedTest
    @MethodSource("stopped")
    void snapshot_file_is_restored(DataSet set) throws IOException {
        set.unpack(directory);
        Map<String, String> flags = flagsOfEmptyMember();

        OfflineCommands.restoreSnapshot(directory.resolve(DataSet.SNAPSHOT), flags);

        assertThat(start(flags).contents()).containsExactlyElementsOf(set.contents());
    }

    @ParameterizedTest
    @MethodSource("stopped")
    void resume_token_continues_a_subscription(DataSet set) throws IOException {
        set.unpack(directory);
        UpgradedMember member = start(flags(set.kind()));
        long revision = assertWrites(member);

        SubscribeResponse response = RecordedCalls.subscribe(
                member.root(),
                Files.readString(directory.resolve(DataSet.RESUME_TOKEN)),
                next -> next.hasChanges() || next.hasReset());

        assertThat(response.getChanges().getEventsList())
                .as("%s", response)
                .extracting(event -> event.getKv().getModRevision())
                .containsExactly(revision);
    }

    static List<DataSet> standbys() throws IOException {
        return DataSet.all(Kind.STANDBY);
    }

    @ParameterizedTest
    @MethodSource("standbys")
    void standby_follows_again_and_is_promoted(DataSet set) throws IOException {
        set.unpack(directory);
        UpgradedMember source = start(flags(set.kind()));
        Map<String, String> flags = MemberFlags.of(set.kind(), directory, 1);
        flags.putAll(MemberFlags.standby(directory, source.endpoint()));

        UpgradedMember standby = start(flags);

        assertThat(awaitFollowing(standby).contents()).containsExactlyElementsOf(set.contents());
        long revision = assertWrites(source);
        assertThat(standby.root().revision()).isEqualTo(revision);
        standby.close();
        UpgradedMember restarted = awaitFollowing(start(flags));
        var _ = RecordedCalls.admin(restarted.root()).promoteStandby(PromoteStandbyRequest.getDefaultInstance());
        assertThat(assertWrites(restarted)).isEqualTo(revision + 1);
    }

    static List<DataSet> promoted() throws IOException {
        return DataSet.all(Kind.PROMOTED);
    }

    @ParameterizedTest
    @MethodSource("promoted")
    void promoted_standby_still_waits_for_the_members_of_its_source(DataSet set) throws IOException {
        set.unpack(directory);
        // An address that accepts connections keeps the standby from detaching.
        try (ServerSocket source = new ServerSocket(0, 0, InetAddress.ofLiteral("127.0.0.1"))) {
            Map<String, String> flags = MemberFlags.of(set.kind(), directory, 1);
            flags.putAll(MemberFlags.standby(directory, "127.0.0.1:" + source.getLocalPort()));

            UpgradedMember member = start(flags);

            assertThat(member.contents()).containsExactlyElementsOf(set.contents());
            StandbyStatus status = RecordedCalls.standbyStatus(member.root());
            assertThat(status.getState()).isEqualTo(StandbyStatus.State.PROMOTED);
            assertThat(status.getWaitingForList()).contains(DataSet.SOURCE_MEMBER_URL);
            var _ = assertWrites(member);
        }
    }

    static List<DataSet> exports() throws IOException {
        return DataSet.all(Kind.EXPORT);
    }

    @ParameterizedTest
    @MethodSource("exports")
    void export_is_imported(DataSet set) throws IOException {
        set.unpack(directory);
        UpgradedMember member = start(flagsOfEmptyMember());
        String[] command = {
            "import",
            directory.resolve(DataSet.EXPORT).toString(),
            "--yes",
            "--dial-timeout=60s",
            "--command-timeout=60s",
            "--endpoints=" + member.endpoint()
        };
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        PrintStream out = new PrintStream(output, true, UTF_8);
        Console console = new Console(
                Map.of(), InputStream.nullInputStream(), out, out, System::nanoTime, _ -> {}, () -> null, _ -> {});

        int exitCode = Ctl.run(command, console);

        assertThat(exitCode).as(output.toString(UTF_8)).isZero();
        assertThat(Contents.values(Contents.read(member.api()), "")).containsExactlyElementsOf(set.contents());
    }

    /** Checks the permissions, the lease and a write, and that all members have the result after a kill. */
    private void assertWorksAcrossRestart(Kind kind, UpgradedMember member) {
        ApiClient reader = Accounts.logIn(member.api(), RecordedCalls.READER);
        RangeRequest counter = RangeRequest.newBuilder()
                .setKey(ByteString.copyFromUtf8(RecordedCalls.PREFIX + "counter"))
                .build();
        assertThat(reader.kv().range(counter).getCount()).isOne();
        assertThatThrownBy(() -> reader.put(RecordedCalls.PREFIX, "x")).hasMessageContaining("permission denied");
        assertThatThrownBy(() ->
                        reader.kv().range(counter.toBuilder().setRevision(2).build()))
                .hasMessageContaining("compacted");
        assertThat(RecordedCalls.renewLease(member.root())).isEqualTo(RecordedCalls.LEASE_TTL_SECONDS);
        var _ = assertWrites(member);
        List<String> written = member.contents();
        killAll();

        for (UpgradedMember restarted : startAll(kind)) {
            assertThat(restarted.contents()).containsExactlyElementsOf(written);
        }
    }

    /** Asserts that a write gets a time and an author, and returns its revision. */
    private static long assertWrites(UpgradedMember member) {
        ApiClient root = member.root();
        long revision = root.put(RecordedCalls.PREFIX + "upgraded", "yes");
        assertThat(root.log(revision)).isNotEmpty().allMatch(entry -> entry.getTimeMs() > 0 && entry.hasAuthor());
        return revision;
    }

    private static void assertBumped(UpgradedMember member, List<String> contentsWithoutHistory) {
        List<String> contents = member.contents();
        long revision = member.root().revision();
        assertThat(revision).isGreaterThan(MIN_BUMP);
        assertThat(contents.getFirst()).startsWith("revision %d compacted %d ".formatted(revision, revision));
        assertThat(Contents.withoutHistory(contents)).containsExactlyElementsOf(contentsWithoutHistory);
    }

    private static UpgradedMember awaitFollowing(UpgradedMember standby) {
        RecordedCalls.awaitStandby(
                standby.root(),
                "the standby follows without an error",
                status -> status.getState() == StandbyStatus.State.FOLLOWING
                        && status.getError().isEmpty());
        return standby;
    }

    /** Returns what a member serves that is restored from an archive. */
    private List<String> restoreBackup(Map<String, String> backupFlags) throws IOException {
        Map<String, String> flags = flagsOfEmptyMember();
        OfflineCommands.restoreBackup(backupFlags, flags);
        try (UpgradedMember member = new UpgradedMember(flags)) {
            return member.contents();
        }
    }

    private List<File> bases() {
        return bases(directory.resolve(MemberFlags.ARCHIVE).toFile()).toList();
    }

    /** Unlike {@link Files#walk}, tolerates that the uploader renames its temporary files meanwhile. */
    private static Stream<File> bases(File tree) {
        File[] children = tree.listFiles();
        return children == null
                ? Stream.of(tree).filter(file -> file.getName().endsWith(".base"))
                : Stream.of(children).flatMap(RecordedDataTest::bases);
    }

    private Path store(int member) {
        return directory.resolve(MemberFlags.name(member), "member", "store");
    }

    private Map<String, String> flags(Kind kind) {
        return MemberFlags.of(kind, directory, 0);
    }

    private Map<String, String> flagsOfEmptyMember() throws IOException {
        return MemberFlags.of(Kind.RESTORED, Files.createTempDirectory(directory, "empty"), 0);
    }

    private UpgradedMember start(Map<String, String> flags) {
        UpgradedMember member = new UpgradedMember(flags);
        started.add(member);
        return member;
    }

    /** Starts the members concurrently, because each waits for a quorum. */
    private List<UpgradedMember> startAll(Kind kind) {
        List<CompletableFuture<UpgradedMember>> starts = IntStream.range(0, kind.members)
                .mapToObj(member -> CompletableFuture.supplyAsync(
                        () -> start(MemberFlags.of(kind, directory, member)),
                        task -> Thread.ofPlatform().daemon().start(task)))
                .toList();
        return starts.stream().map(CompletableFuture::join).toList();
    }

    private void killAll() {
        started.forEach(UpgradedMember::kill);
        started.clear();
    }
}
