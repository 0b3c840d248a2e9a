/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static dev.nightjar.integration.backup.EpisodeMember.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import dev.nightjar.backup.Branch;
import dev.nightjar.integration.backup.EpisodeOperator.Consent;
import dev.nightjar.integration.backup.FaultyArchive.State;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerHttp;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;

/**
 * Takes server processes through a few random incidents, in which volumes are lost, rolled back or return while the
 * archive fails, is emptied or gets another writer. An {@link EpisodeOperator} follows the members' messages. Not
 * thread-safe.
 *
 * <p>The episode fails unless all of these hold:
 *
 * <ul>
 *   <li>No member serves without a write that the readable archive or a running peer holds, unless the operator has
 *       agreed to that. A member that could not know at its start must stop once it can.
 *   <li>A quorum that has kept its volumes needs no remedy, whatever happens to the archive. The exception is a
 *       stopped quorum whose empty archive a rolled-back sole voter fills first, because that voter may have served.
 *   <li>No remedy removes the last copy of a write.
 *   <li>A restored or forced cluster uses no revision again.
 *   <li>Each incident ends with one cluster of all members, and the episode with a backup that restores.
 * </ul>
 */
final class RecoveryEpisode implements AutoCloseable {
    /** The longest honest sequence sets the data aside, asks for a restore, and then for a history. */
    private static final int MAX_REMEDIES = 5;

    /** A starting member has then retried for a few seconds. */
    private static final int OUTAGE_REQUESTS = 7;

    private final Path directory;

    /** Holds the archive, the members' volumes and whatever a remedy has moved aside, but no lost volumes. */
    private final Path site;

    private final RandomGenerator random;
    private final Consumer<String> steps;
    private final EpisodeModel model = new EpisodeModel();
    private final List<EpisodeMember> members = new ArrayList<>();
    private final FaultyArchive archive;
    private final EpisodeOperator operator;
    private final List<String> backupFlags = new ArrayList<>();
    private final boolean isS3;
    private final Size size;

    /** Earlier volumes. Each is a directory with a subdirectory for each member. */
    private final List<Path> copies = new ArrayList<>();

    private long lastRevision;
    private int paths;

    private enum Size {
        ONE,
        THREE,
        ONE_THEN_THREE
    }

    private enum Damage {
        NONE,
        LOSE_ALL,
        ROLL_BACK_ALL,
        LOSE_ONE,
        ROLL_BACK_ONE,
        LOSE_TWO
    }

    /** What becomes of the upload of the last write before an incident. */
    private enum LastUpload {
        COMPLETE,
        RACING,
        LATE,
        REFUSED
    }

    /** @param steps receives a description of each step */
    RecoveryEpisode(Path directory, long seed, Consumer<String> steps) throws IOException {
        this.directory = directory;
        this.steps = steps;
        site = directory.resolve("site");
        random = Seeds.generator(seed, 0);
        archive = new FaultyArchive(site.resolve("archive"));
        size = any(List.of(Size.ONE, Size.ONE, Size.THREE, Size.ONE_THEN_THREE));
        boolean isAuto = random.nextBoolean();
        boolean hasBackup = size == Size.ONE || !oneIn(5);
        isS3 = hasBackup && random.nextBoolean(); // only S3 can fail, but loading its client is slow
        List<String> flags = new ArrayList<>(List.of("--initial-cluster-state=" + (isAuto ? "auto" : "new")));
        if (hasBackup) {
            backupFlags.add("--backup-url=" + (isS3 ? archive.s3Url() : Restores.url(archive.directory())));
            backupFlags.add("--backup-interval=100ms");
            flags.addAll(backupFlags);
            if ((isAuto || size == Size.ONE) && !oneIn(3)) {
                flags.add("--backup-restore=if-exists");
            }
        }
        steps.accept(size + " "
                + flags.stream().filter(flag -> !flag.matches(".*=[0-9]+m?s")).toList());
        operator = new EpisodeOperator(members, flags, archive.directory(), Seeds.generator(seed, 1), steps);
    }

    void run() {
        addMembers(size == Size.THREE ? 3 : 1);
        members.forEach(operator::start);
        new Recovery(List.of()).finish();
        Damage damage = Damage.NONE;
        for (int i = 0; i < (size == Size.ONE ? 3 : 2); i++) {
            copyRunningVolumes();
            if (size == Size.ONE_THEN_THREE && members.size() == 1) {
                steps.accept("grow");
                addMembers(3);
                new Recovery(List.of()).finish();
            }
            if (hasBackup() && oneIn(8)) {
                emptyArchive();
                awaitBackup();
            } else if (hasBackup() && oneIn(7)) {
                addWriter(this::runOtherCluster);
            }
            damage = damage == Damage.LOSE_ALL && oneIn(3) ? Damage.ROLL_BACK_ALL : anyDamage();
            incident(damage);
        }
        if (hasBackup()) {
            checkBackupRestores();
        }
    }

    private Damage anyDamage() {
        List<Damage> choices = new ArrayList<>(List.of(Damage.NONE, Damage.LOSE_ALL, Damage.ROLL_BACK_ALL));
        choices.addAll(
                members.size() == 1
                        ? List.of(Damage.LOSE_ALL, Damage.ROLL_BACK_ALL)
                        : List.of(Damage.LOSE_ONE, Damage.ROLL_BACK_ONE, Damage.ROLL_BACK_ONE, Damage.LOSE_TWO));
        return any(choices);
    }

    // ---- Incidents

    private void incident(Damage damage) {
        Path copy = any(copies);
        List<EpisodeMember> copied = members.stream()
                .filter(member -> Files.exists(copy.resolve(member.name)))
                .toList();
        List<EpisodeMember> damaged = switch (damage) {
            case NONE -> List.of();
            case LOSE_ALL -> List.copyOf(members);
            case ROLL_BACK_ALL -> copied;
            case LOSE_ONE -> some(members, 1);
            case ROLL_BACK_ONE -> some(copied, 1);
            case LOSE_TWO -> some(members, 2);
        };
        boolean isRollback = damage == Damage.ROLL_BACK_ALL || damage == Damage.ROLL_BACK_ONE;
        boolean stopsAll = damaged.size() % members.size() == 0 || oneIn(3);
        List<EpisodeMember> stopped = stopsAll ? List.copyOf(members) : damaged;
        LastUpload upload = any(List.of(LastUpload.values()));
        if (!hasBackup() || (upload == LastUpload.LATE && !stopsAll) || (upload == LastUpload.REFUSED && !isS3)) {
            upload = LastUpload.COMPLETE;
        }
        boolean gracefully = upload != LastUpload.LATE && oneIn(3);
        steps.accept("%s upload, %s %s, %s %s%s"
                .formatted(
                        upload,
                        gracefully ? "stop" : "kill",
                        stopped,
                        damage,
                        damaged,
                        isRollback ? " to " + copy.getFileName() : ""));

        Set<String> uploaded = archive.names();
        archive.set(upload == LastUpload.REFUSED ? State.READ_ONLY : State.HEALTHY);
        String last = write();
        if (upload == LastUpload.COMPLETE || upload == LastUpload.LATE) {
            awaitBackup();
        }
        stopped.forEach(member -> member.stop(gracefully));
        Path late = newPath("late");
        if (upload == LastUpload.LATE) {
            archive.names().stream()
                    .filter(name -> !uploaded.contains(name) && name.endsWith(".delta"))
                    .forEach(name -> FileTrees.move(archive.directory().resolve(name), late.resolve(name)));
        } else if (hasBackup() && oneIn(10)) {
            emptyArchive();
        }

        Path lost = newPath("lost");
        for (EpisodeMember member : damaged) {
            FileTrees.move(member.volume(), lost.resolve(member.name));
            if (isRollback) {
                FileTrees.copy(copy.resolve(member.name), member.volume());
            }
        }
        if (damaged.size() == members.size()) {
            steps.accept("keep as " + lost.getFileName());
            copies.addAll(List.of(lost, lost)); // likelier to return than a copy
            if (isRollback) {
                Path returned = members.getFirst().volume().resolve("member");
                model.onReturn(model.heldBy(returned), model.heldBy(archive.directory()));
            }
        }

        boolean hasRival = isRollback
                && stopsAll
                && copied.size() == 1
                && hasBackup()
                && archive.names().isEmpty();
        restart(stopped, damaged, isRollback, hasRival);
        if (upload == LastUpload.LATE) {
            completeUpload(late, last);
        }
    }

    /** Starts the stopped members, often during an outage of the archive, and recovers. */
    private void restart(
            List<EpisodeMember> stopped, List<EpisodeMember> damaged, boolean isRollback, boolean hasRival) {
        boolean allHaveData = damaged.isEmpty() || (isRollback && damaged.size() == members.size());
        State state = !isS3 || random.nextBoolean()
                ? State.HEALTHY
                : allHaveData ? any(List.of(State.READ_ONLY, State.UNAVAILABLE, State.SILENT)) : State.UNAVAILABLE;
        steps.accept("start with a " + state + " archive");
        archive.set(state);
        Recovery recovery = new Recovery(damaged, !isRollback && damaged.size() == members.size(), hasRival, state);
        stopped.forEach(operator::start);
        if (state != State.HEALTHY) {
            if (allHaveData && (damaged.isEmpty() || !state.isReadable())) {
                recovery.serveDuringOutage();
            } else {
                recovery.observeUntil(() -> archive.failures() >= OUTAGE_REQUESTS);
            }
            archive.set(State.HEALTHY);
        }
        recovery.finish();
    }

    private void copyRunningVolumes() {
        Path copy = newPath("copy");
        steps.accept(String.valueOf(copy.getFileName()));
        members.forEach(member -> member.process.pause());
        members.forEach(member -> FileTrees.copy(member.volume(), copy.resolve(member.name)));
        members.forEach(member -> member.process.resume());
        copies.add(copy);
    }

    private void emptyArchive() {
        steps.accept("empty the archive");
        Path removed = newPath("emptied");
        archive.names().stream()
                .map(name -> Path.of(name).getName(0))
                .distinct()
                .forEach(name -> FileTrees.move(archive.directory().resolve(name), removed.resolve(name)));
    }

    private void completeUpload(Path late, String key) {
        Runnable complete = () -> {
            steps.accept("the late upload completes");
            FileTrees.files(late)
                    .forEach(file -> FileTrees.move(file, archive.directory().resolve(late.relativize(file))));
            model.onLaterUpload(key);
        };
        if (model.served().contains(key)) {
            complete.run();
        } else {
            addWriter(complete);
        }
    }

    private void runOtherCluster() {
        steps.accept("another cluster writes");
        try (EpisodeMember other = new EpisodeMember(directory, "other" + ++paths)) {
            List<String> flags = new ArrayList<>(backupFlags);
            flags.addAll(List.of("--backup-restore=never", EpisodeMember.initialCluster(List.of(other))));
            other.start(flags);
            String key = model.nextKey();
            model.onForeignWrite(key, other.put(key));
            await("its upload", () -> model.heldBy(archive.directory()).contains(key));
            model.onLaterUpload(key);
        }
    }

    /** Lets another writer add to the archive, and waits until the cluster has seen that, or stops it gracefully. */
    private void addWriter(Runnable writer) {
        // The metric cannot show a second fork, and shows an unrelated cluster only to members that restore at start.
        boolean restarts = oneIn(3) || reportsFork() || !members.stream().allMatch(EpisodeMember::restoresAtStart);
        writer.run();
        if (restarts) {
            steps.accept("stop gracefully and start");
            members.forEach(member -> member.stop(true));
            members.forEach(operator::start);
            new Recovery(List.of()).finish();
        } else {
            await("the report of the other writer", this::reportsFork);
        }
    }

    private boolean reportsFork() {
        return members.stream().anyMatch(member -> ServerHttp.metric(member.process, "nightjar_backup_forked") > 0);
    }

    // ---- Checks

    /** Watches the members from their start until they are one cluster, and passes their messages to the operator. */
    private final class Recovery {
        private final List<EpisodeMember> intact = new ArrayList<>(members);
        private final boolean hasQuorum;
        private final Set<String> archived = model.heldBy(archive.directory());
        private final Set<String> existing = model.heldBy(site);

        /** The writes without which no member may serve at any time. */
        private final Set<String> knownAtStart = new TreeSet<>();

        /** The same for a member that the archive has responded to in time. */
        private final Set<String> knownFromArchive = new TreeSet<>();

        /** The writes that the members must have in the end. */
        private final Set<String> owed;

        private final Map<EpisodeMember, Set<String>> serving = new HashMap<>();
        private boolean mayBeEmpty;
        private boolean isBumped;
        private int remedies;

        Recovery(List<EpisodeMember> damaged) {
            this(damaged, false, false, State.HEALTHY);
        }

        /**
         * @param allEmpty whether all members have lost their volumes, and so have to wait for the archive
         * @param hasRival whether a damaged member can serve and upload by itself before the others have started
         */
        Recovery(List<EpisodeMember> damaged, boolean allEmpty, boolean hasRival, State state) {
            intact.removeAll(damaged);
            hasQuorum = !hasRival && intact.size() > members.size() / 2;
            isBumped = allEmpty;
            owed = model.owedTo(archive.directory(), allEmpty);
            if (state.isReadable() || allEmpty) {
                knownFromArchive.addAll(owed);
            }
            if (!intact.isEmpty()) {
                owed.addAll(model.served());
            }
            if (intact.stream().anyMatch(EpisodeMember::isStarted)) {
                knownAtStart.addAll(model.served());
            }
            mayBeEmpty = owed.isEmpty();
        }

        void serveDuringOutage() {
            await("service during the outage", () -> {
                assertThat(findComplainant())
                        .as("a member that gives up during an outage")
                        .isEmpty();
                return isOneCluster();
            });
            model.onServe(servedKeys());
            String key = write();
            existing.add(key);
            if (hasQuorum) {
                owed.add(key);
            }
        }

        /** Also returns once all members serve, or one asks for a remedy. */
        void observeUntil(BooleanSupplier condition) {
            await("a reaction", () -> isOneCluster() || findComplainant().isPresent() || condition.getAsBoolean());
        }

        void finish() {
            while (!awaitClusterOrAct()) {
                assertThat(remedies).as("the number of remedies").isLessThanOrEqualTo(MAX_REMEDIES);
            }
            operator.removeLastingFlags();
            model.onServe(servedKeys());
            steps.accept("serves " + model.served());
            assertThat(model.heldBy(site))
                    .as("the writes of which a copy is left")
                    .containsAll(existing);

            String key = model.nextKey();
            long revision = any(members).put(key);
            if ((isBumped || (remedies > 0 && !hasQuorum)) && !model.served().isEmpty()) {
                model.checkBumped(revision, archived);
            }
            onWrite(key, revision);
            awaitBackup();
        }

        /** Returns true once the recovery is complete, or false after an action of the operator. */
        private boolean awaitClusterOrAct() {
            await(() -> "one cluster with " + owed + " or a remedy; the members serve " + serving, () -> {
                boolean isOne = isOneCluster();
                return findComplainant().isPresent() || hasLostQuorum() || (isOne && isComplete());
            });
            Optional<EpisodeMember> complainant = findComplainant();
            if (hasLostQuorum()) {
                agree(operator.force(intact.getFirst()), intact.getFirst());
            } else if (complainant.isPresent()) {
                EpisodeMember member = complainant.get();
                String message = member.complaint(EpisodeOperator.COMPLAINT).orElseThrow();
                assertThat(hasQuorum && intact.contains(member))
                        .as("whether %s of a healthy quorum has stopped with %s", member, message)
                        .isFalse();
                agree(operator.follow(member, message, hasQuorum), member);
            } else {
                Optional<EpisodeMember> absent =
                        members.stream().filter(member -> !member.isStarted()).findFirst();
                absent.ifPresent(member ->
                        operator.add(member, serving.keySet().iterator().next()));
                return absent.isEmpty();
            }
            return false;
        }

        private void agree(Consent consent, EpisodeMember member) {
            remedies++;
            if (consent == Consent.NONE) {
                return;
            }
            model.onGiveUp(archived);
            owed.clear();
            if (consent == Consent.THIS_MEMBER) {
                owed.addAll(model.heldBy(member.volume().resolve("member")));
            }
            knownFromArchive.clear();
            knownAtStart.clear();
            knownAtStart.addAll(owed);
            mayBeEmpty = consent == Consent.EMPTY_STORE || (consent == Consent.THIS_MEMBER && owed.isEmpty());
        }

        /** Whether the only survivor is still to be forced, and a member has reported that. */
        private boolean hasLostQuorum() {
            return !hasQuorum
                    && !intact.isEmpty()
                    && remedies == 0
                    && members.stream()
                            .anyMatch(member -> member.complaint(EpisodeOperator.LOST_QUORUM)
                                    .isPresent());
        }

        private Optional<EpisodeMember> findComplainant() {
            return members.stream()
                    .filter(member ->
                            member.complaint(EpisodeOperator.COMPLAINT).isPresent())
                    .findFirst();
        }

        private boolean isComplete() {
            return servedKeys().containsAll(owed)
                    && (mayBeEmpty || !servedKeys().isEmpty());
        }

        private Set<String> servedKeys() {
            return serving.values().iterator().next();
        }

        /** Reads from the started members, and returns whether they all serve the same keys. */
        private boolean isOneCluster() {
            serving.clear();
            List<EpisodeMember> started =
                    members.stream().filter(EpisodeMember::isStarted).toList();
            started.forEach(member -> member.read().ifPresent(keys -> serving.put(member, keys)));
            serving.forEach((member, keys) -> {
                Set<String> known = new TreeSet<>(knownAtStart);
                // On a busy machine, even a healthy archive can respond too late for a member that has keys.
                known.addAll(!keys.isEmpty() && member.hasNotWaitedForArchive() ? Set.of() : knownFromArchive);
                known.removeAll(keys);
                assertThat(known)
                        .as("the writes without which %s serves %s", member, keys)
                        .isEmpty();
            });
            return serving.size() == started.size()
                    && Set.copyOf(serving.values()).size() == 1;
        }
    }

    private String write() {
        String key = model.nextKey();
        onWrite(key, any(members).put(key));
        return key;
    }

    private void onWrite(String key, long revision) {
        steps.accept(key + " at " + revision);
        model.onWrite(key, revision);
        lastRevision = revision;
        for (EpisodeMember member : members) {
            await(key + " on " + member, () -> member.read().equals(Optional.of(model.served())));
        }
    }

    private void awaitBackup() {
        if (hasBackup()) {
            await("the backup of " + model.served(), () -> {
                members.forEach(member -> assertThat(member.process.isAlive())
                        .as("whether %s of a healthy cluster runs", member)
                        .isTrue());
                return model.heldBy(archive.directory()).containsAll(model.served())
                        && latestBranch().isPresent();
            });
        }
    }

    private Optional<Branch> latestBranch() {
        return Restores.branches(archive.directory()).reversed().stream()
                .filter(branch -> branch.periods().stream()
                        .anyMatch(period -> period.end().revision() == lastRevision))
                .findFirst();
    }

    private void checkBackupRestores() {
        members.forEach(member -> member.stop(false));
        Path restored = newPath("restored");
        Restores.nightjar(List.of(
                "backup",
                "restore",
                Restores.url(archive.directory()),
                "--history=" + latestBranch().orElseThrow().name(),
                "--data-dir=" + restored));
        assertThat(model.heldBy(restored)).as("the restored writes").isEqualTo(model.served());
    }

    // ---- Helpers

    private void addMembers(int total) {
        while (members.size() < total) {
            members.add(new EpisodeMember(site, "m" + members.size()));
        }
    }

    private boolean hasBackup() {
        return !backupFlags.isEmpty();
    }

    private Path newPath(String kind) {
        return directory.resolve(kind + ++paths);
    }

    private boolean oneIn(int odds) {
        return random.nextInt(odds) == 0;
    }

    private <T> T any(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private List<EpisodeMember> some(List<EpisodeMember> choices, int count) {
        List<EpisodeMember> shuffled = new ArrayList<>(choices);
        Collections.shuffle(shuffled, random);
        return shuffled.subList(0, count);
    }

    private static void await(String description, BooleanSupplier condition) {
        await(() -> description, condition);
    }

    /** Polls less often than {@link Await}, because the conditions are expensive and the servers need the CPUs. */
    private static void await(Supplier<String> description, BooleanSupplier condition) {
        try {
            Awaitility.await()
                    .pollInSameThread()
                    .dontCatchUncaughtExceptions()
                    .pollDelay(Duration.ZERO)
                    .pollInterval((count, _) -> Duration.ofMillis(Math.min(30L * count, 1000)))
                    .atMost(TIMEOUT)
                    .until(condition::getAsBoolean);
        } catch (ConditionTimeoutException e) {
            throw new AssertionError("timed out waiting for " + description.get(), e);
        }
    }

    @Override
    public void close() {
        archive.close();
        assertAll(members.stream().map(member -> member::close));
    }
}
