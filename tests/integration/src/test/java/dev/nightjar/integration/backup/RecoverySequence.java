/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.Branch;
import dev.nightjar.backup.Upload;
import dev.nightjar.bootstrap.datadir.StartingPoint;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.server.StartupException;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.ClusterSettings.MemberPorts;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Takes a cluster through random recovery procedures. A writer changes and compacts it, also during restarts, and a
 * watcher and a subscriber resume. Every snapshot and archive stays available to all later steps. Not thread-safe.
 */
final class RecoverySequence implements AutoCloseable {
    /** What the documentation of etcd advises. */
    private static final long LARGE_BUMP = 1_000_000_000;

    /** A raised store takes a watcher that is further ahead for one of another history. */
    private static final long MAX_WATCHER_LEAD = 1_000_000;

    private final Path directory;
    private final RandomGenerator random;
    private final @Nullable Path etcdutl;
    private final List<MemberPorts> ports = ClusterSettings.of(3).ports();
    private final ResumingWatcher watcher = new ResumingWatcher();
    private final ResumingSubscriber subscriber = new ResumingSubscriber();
    private final List<History> histories = new ArrayList<>();
    private final List<Snapshot> snapshots = new ArrayList<>();
    private final List<LocalCluster> clusters = new ArrayList<>();
    private final List<String> steps = new ArrayList<>();

    private List<LocalMember> members = List.of();
    private History history;
    private long term;
    private int paths;

    private record Snapshot(Path file, SequenceState state) {}

    /** The model of one branch of an archive. */
    private static final class History {
        final Path archive;
        final List<SequenceState> states;

        /** How many states are known to be backed up. Later ones may be. */
        int backedUp;

        /** The upload of the last of them, which no other branch has. */
        @Nullable
        Upload upload;

        /** The history that this one was restored from with the default bump. */
        @Nullable
        History source;

        History(Path archive, List<SequenceState> states) {
            this.archive = archive;
            this.states = new ArrayList<>(states);
        }

        List<SequenceState> latest() {
            return states.subList(backedUp - 1, states.size());
        }

        String name() {
            List<String> names = Restores.branches(archive).stream()
                    .filter(branch -> branch.entries().stream()
                            .anyMatch(entry -> entry.upload().equals(upload)))
                    .map(Branch::name)
                    .toList();
            assertThat(names).as("branches with %s", upload).hasSize(1);
            return names.getFirst();
        }
    }

    /** @param etcdutl null to leave out imports */
    RecoverySequence(Path directory, long seed, @Nullable Path etcdutl) {
        this.directory = directory;
        this.random = Seeds.generator(seed, 0);
        this.etcdutl = etcdutl;
        history = new History(directory.resolve("archive"), List.of(SequenceState.EMPTY));
        histories.add(history);
    }

    /** Returns the steps so far. */
    List<String> steps() {
        return steps;
    }

    void run() throws IOException, StartupException {
        create(Restores.settings(randomPorts(), history.archive));
        steps.add("start " + members.size());
        start();
        awaitBackup(0);
        try (ApiClient api = Restores.connect(members.getFirst())) {
            history.states.add(state().put(api, random)); // etcdutl would bump an empty store from revision 0
        }
        serve();
        for (int remaining = random.nextInt(4, 7); remaining > 0; remaining--) {
            step();
            serve();
        }
        close();
        for (Path archive :
                histories.stream().map(each -> each.archive).distinct().toList()) {
            assertThat(Restores.branches(archive)).as("branches of %s", archive).hasSameSizeAs(historiesIn(archive));
            Restores.nightjar(List.of("backup", "verify", Restores.url(archive), "--scratch-dir=" + directory));
        }
    }

    private void step() throws IOException, StartupException {
        // Members in one JVM can restart faster than the term of a recovery grows with the clock.
        Await.until(
                "the clock to pass the term",
                Duration.ofMinutes(1),
                () -> StartingPoint.ofRestore(0, System.currentTimeMillis()).minTerm() >= term);
        // Few steps begin with three members, and only they can leave one behind.
        if (members.size() > 1 && random.nextInt(3) == 0) {
            forceNewCluster();
            return;
        }
        switch (random.nextInt(11)) {
            case 0 -> restart("restart", LocalMember::stop);
            case 1 -> restart("kill", LocalMember::kill);
            case 2 -> forceNewCluster();
            case 3 -> restoreSnapshot(null);
            case 4 -> restoreSnapshot(etcdutl);
            case 5, 6, 7 -> restoreAtStart();
            default -> restoreBackup();
        }
    }

    // ---- Clients

    /** Checks the members and runs the clients. These may end with changes that are not backed up yet. */
    private void serve() throws IOException {
        members.forEach(state()::assertServedBy);
        try (ApiClient api = Restores.connect(pick(members))) {
            checkTerm(api);
            // A client that returns late finds that the store has passed its revision again.
            write(api, random.nextBoolean() ? 0 : random.nextInt(20));
            watcher.resume(api);
            subscriber.resume(api);
            write(api, random.nextInt(5));
            Path file = newPath("snapshot");
            snapshots.add(new Snapshot(SequenceState.call(() -> Snapshots.save(api, file)), state()));
            write(api, random.nextInt(5));
            long sinceMillis = state().millis;
            putAndCatchUp(api);
            awaitBackup(sinceMillis);
            for (int i = random.nextInt(3); i > 0; i--) {
                putAndCatchUp(api);
            }
            checkTerm(api);
        }
    }

    private void write(ApiClient api, int changes) {
        for (int i = 0; i < changes; i++) {
            history.states.add(state().write(api, random));
            if (random.nextInt(12) == 0) {
                state().compact(api, random.nextBoolean());
            }
        }
    }

    /** Starts a writer that retries its requests until the member serves them. The caller must wait for it. */
    private CompletableFuture<Void> startWriter(LocalMember member) {
        CompletableFuture<Void> connected = new CompletableFuture<>();
        Runnable writer = () -> {
            try (ApiClient api = Restores.connect(member)) {
                for (int i = 0; i < 10; i++) {
                    history.states.add(state().write(api, random));
                    connected.complete(null);
                }
            }
        };
        CompletableFuture<Void> done = CompletableFuture.runAsync(writer, Thread::startVirtualThread);
        if (member.isRunning()) {
            CompletableFuture.anyOf(connected, done).join();
        }
        return done;
    }

    private void putAndCatchUp(ApiClient api) throws IOException {
        history.states.add(state().put(api, random));
        watcher.catchUp(api, state());
        subscriber.catchUp(state());
    }

    private void checkTerm(ApiClient api) {
        long seen = SequenceState.call(() -> SequenceState.readKeys(api))
                .getHeader()
                .getRaftTerm();
        assertThat(seen).as("term").isGreaterThanOrEqualTo(term);
        term = seen;
    }

    private void awaitBackup(long sinceMillis) {
        history.upload = Restores.awaitUpload(history.archive, state().revision, sinceMillis);
        history.backedUp = history.states.size();
    }

    /**
     * The only help that a client gets. A procedure that is told to keep the revision, or to add too little to it, uses
     * revisions again, and the operator must restart the watchers that have seen lost changes.
     */
    private void restartWatcher() {
        steps.add("(watcher restarted)");
        try (ApiClient api = Restores.connect(members.getFirst())) {
            watcher.reload(api);
        }
    }

    // ---- Procedures

    private void restart(String name, Consumer<LocalMember> stop) throws StartupException {
        steps.add(name);
        CompletableFuture<Void> writer = startWriter(pick(members));
        members.forEach(stop);
        start();
        writer.join();
    }

    private void forceNewCluster() throws IOException, StartupException {
        boolean stale = members.size() > 1;
        steps.add(stale ? "force a stale member" : "force");
        LocalMember survivor = pick(members);
        state().assertServedBy(survivor);
        survivor.stop();
        if (stale) {
            History fork = new History(history.archive, history.states);
            members = members.stream().filter(LocalMember::isRunning).toList();
            serve();
            members.forEach(LocalMember::kill);
            begin(fork);
        }
        members = List.of(survivor);
        // The writer's model needs the revision, which only a sole voter keeps.
        CompletableFuture<Void> writer = stale ? CompletableFuture.completedFuture(null) : startWriter(survivor);
        try {
            force(survivor, "true");
            assertThat(stale)
                    .as("forced without a confirmation although the backup is ahead")
                    .isFalse();
        } catch (StartupException e) {
            force(survivor, Restores.remedy("force-new-cluster", e));
        }
        writer.join();
        clusters.getLast()
                .reconfigure(survivor.index(), Map.of("backup-restore", "never", "backup-restore-history", ""));
        if (stale) {
            history.states.add(state().restoredAt(revisionOf(survivor)));
        }
    }

    private void force(LocalMember survivor, String value) throws StartupException {
        clusters.getLast()
                .reconfigure(
                        survivor.index(),
                        Map.of("backup-restore", "never", "backup-restore-history", "", "force-new-cluster", value));
        start();
    }

    /** @param tool restores a directory of etcd, which the server imports; null for Nightjar's command */
    private void restoreSnapshot(@Nullable Path tool) throws StartupException {
        Snapshot snapshot = pick(snapshots);
        List<String> command = new ArrayList<>(List.of("snapshot", "restore", snapshot.file.toString()));
        long bump = randomBump();
        boolean isDefault = bump == 0 && (tool != null || random.nextBoolean());
        if (bump > 0) {
            command.addAll(List.of("--bump-revision=" + bump, "--mark-compacted"));
        } else if (!isDefault) {
            command.add("--bump-revision=0");
        }
        restore(tool, command, List.of(snapshot.state), isDefault ? OptionalLong.empty() : OptionalLong.of(bump));
        if (isDefault) {
            assertThat(state().revision).as("revision").isGreaterThanOrEqualTo(snapshot.state.revision + LARGE_BUMP);
            if (!isCompacted(state().revision)) {
                restartWatcher(); // a snapshot does not know the stores that were restored from others
            }
        }
    }

    private void restoreBackup() throws StartupException {
        History source = random.nextBoolean() ? history : pick(histories);
        List<String> command = new ArrayList<>(List.of("backup", "restore", Restores.url(source.archive)));
        if (historiesIn(source.archive).size() > 1) {
            command.add("--history=" + source.name());
        }
        SequenceState point = pick(source.states.subList(1, source.backedUp));
        List<SequenceState> expected = switch (random.nextInt(3)) {
            case 0 -> {
                command.add("--at=" + point.revision);
                yield source.states.stream()
                        .filter(state -> state.revision == point.revision)
                        .limit(1)
                        .toList();
            }
            case 1 -> {
                command.add("--at=" + Instant.ofEpochMilli(point.millis));
                yield List.of(point);
            }
            default -> source.latest();
        };
        OptionalLong bump = random.nextInt(5) == 0 ? OptionalLong.of(randomBump()) : OptionalLong.empty();
        bump.ifPresent(amount -> command.add("--bump-revision=" + amount));
        boolean isKnown = isKnownTo(source);
        restore(null, command, expected, bump);
        if (bump.isEmpty() && !isKnown && !isCompacted(state().revision)) {
            restartWatcher();
        }
        history.source = bump.isEmpty() ? source : null;
    }

    /** @param bump empty if Nightjar chooses the revision */
    private void restore(@Nullable Path tool, List<String> command, List<SequenceState> expected, OptionalLong bump)
            throws StartupException {
        close();
        Path archive = random.nextInt(3) == 0 ? history.archive : newPath("archive");
        create(Restores.settings(randomPorts(), archive));
        steps.add("%s%s to %d with %s"
                .formatted(tool == null ? "" : "etcdutl ", String.join(" ", command), members.size(), archive)
                .replace(directory + "/", ""));
        for (LocalMember member : members) {
            List<String> arguments = Restores.forMember(command, clusters.getLast(), member.index());
            if (tool == null) {
                Restores.nightjar(arguments);
            } else {
                var _ = Snapshots.run(tool, arguments.toArray(String[]::new));
            }
        }
        long startMillis = System.currentTimeMillis();
        start();
        SequenceState restored = findRestored(members.getFirst(), expected);
        long revision = revisionOf(members.getFirst());
        bump.ifPresent(amount -> assertThat(revision).as("revision").isEqualTo(restored.revision + amount));
        boolean compactsWatcher = revision > restored.revision && isCompacted(revision);
        if (bump.isPresent() && !compactsWatcher && !restored.equals(state())) {
            restartWatcher();
        }
        begin(new History(archive, List.of(restored.restoredAt(revision))));
        awaitBackup(startMillis);
    }

    private void restoreAtStart() throws IOException, StartupException {
        List<History> usable = histories.stream()
                .filter(each -> historiesIn(each.archive).size() == 1)
                .toList();
        if (usable.isEmpty()) {
            restoreBackup();
            return;
        }
        History source = random.nextBoolean() ? usable.getLast() : pick(usable);
        boolean overlaps = source.equals(history) && random.nextInt(3) == 0;
        steps.add("restore at start from " + source.archive.getFileName() + (overlaps ? ", overlapping" : ""));
        List<LocalMember> old = members;
        if (!overlaps) {
            close();
            histories.remove(source);
        }
        MemberPorts address = overlaps ? MemberPorts.free() : ports.getFirst();
        ClusterSettings settings =
                Restores.settings(List.of(address), source.archive).with("backup-restore", "always");
        boolean isKnown = isKnownTo(source);
        startRestoring(settings, overlaps ? source.archive : null);
        LocalMember pod = members.getFirst();
        SequenceState restored = findRestored(pod, source.latest());
        History next = new History(source.archive, source.states.subList(0, source.states.indexOf(restored) + 1));
        next.states.add(restored.restoredAt(revisionOf(pod)));
        if (overlaps) {
            members = old;
            serve();
            old.forEach(LocalMember::kill);
            members = List.of(pod);
        }
        if (!isKnown && !isCompacted(revisionOf(pod))) {
            restartWatcher();
        }
        next.source = source;
        begin(next);
    }

    /** @param running the archive of a cluster that still runs, but that the new member must not find; or null */
    private void startRestoring(ClusterSettings settings, @Nullable Path running) throws IOException, StartupException {
        if (running != null) {
            Restores.deleteClusterRecords(running);
        }
        try {
            create(settings);
            start();
        } catch (StartupException e) {
            if (running != null && String.valueOf(e.getMessage()).contains("is still running")) {
                startRestoring(settings, running); // its last uploads have recorded its voters again
            } else { // the other voters of the archive are silent
                create(settings.with("backup-restore-history", Restores.remedy("backup-restore-history", e)));
                start();
            }
        }
    }

    /** Returns whether the default bump of a restore must exceed the revisions of the current history. */
    private boolean isKnownTo(History source) {
        return source.archive.equals(history.archive) || source.equals(history.source);
    }

    /** Returns whether a store that was raised to a revision cancels the watcher. */
    private boolean isCompacted(long revision) {
        long lead = watcher.revision() + 1 - revision;
        return lead < 0 || lead > MAX_WATCHER_LEAD + 100;
    }

    private static SequenceState findRestored(LocalMember member, List<SequenceState> expected) {
        try (ApiClient api = Restores.connect(member)) {
            SequenceState.Content content = SequenceState.call(() -> SequenceState.Content.read(api));
            List<SequenceState.Content> contents =
                    expected.stream().map(state -> state.content).toList();
            assertThat(content).as("the restored state").isIn(contents);
            return expected.get(contents.indexOf(content));
        }
    }

    private static long revisionOf(LocalMember member) {
        try (ApiClient api = Restores.connect(member)) {
            return SequenceState.call(api::revision);
        }
    }

    private void create(ClusterSettings settings) throws StartupException {
        clusters.add(LocalCluster.create(settings, newPath("cluster")));
        members = clusters.getLast().members();
    }

    private void start() throws StartupException {
        if (members.size() == 1) {
            members.getFirst().start();
        } else {
            clusters.getLast().startAll();
        }
    }

    private void begin(History next) {
        history = next;
        histories.add(next);
    }

    private SequenceState state() {
        return history.states.getLast();
    }

    private List<History> historiesIn(Path archive) {
        return histories.stream().filter(each -> each.archive.equals(archive)).toList();
    }

    /** Clusters of one size have the same ports, and thus the same IDs. */
    private List<MemberPorts> randomPorts() {
        return ports.subList(0, random.nextInt(3) == 0 ? 3 : 1);
    }

    private long randomBump() {
        return pick(List.of(0L, random.nextLong(1, 100), LARGE_BUMP));
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private Path newPath(String prefix) {
        return directory.resolve(prefix + ++paths);
    }

    /** Kills all members and deletes their data. */
    @Override
    public void close() {
        clusters.forEach(LocalCluster::close);
        clusters.clear();
    }
}
