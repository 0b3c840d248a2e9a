/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.backup.ArchiveHistories;
import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.bootstrap.StartAction.Refuse;
import dev.nightjar.bootstrap.StartAction.Wait;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.History;
import dev.nightjar.state.cluster.History.Epoch;
import dev.nightjar.state.cluster.Timeline;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Takes a model of a Helm release through seeded sequences of what operators do, with {@link StartPolicy} and {@link HistoryPolicy} in every pod. Raft
 * is reduced to its outcome: a majority of a log's voters makes progress. At the end, the operator follows the remedies in the
 * members' messages.
 *
 * <p>The operator forces a member only if the other volumes cannot form a quorum, and lowers the replica count without the
 * hook only if there is a backup. No member could tell those cases from a loss.
 */
class StartSequencesTest {

    private static final int PODS = 5;
    private static final Pattern CONFIRMATION = Pattern.compile("--force-new-cluster=(at-[0-9-]+)");
    private static final Pattern SET_ASIDE = Pattern.compile("--set-aside=([0-9a-f-]+)");
    private static final Pattern CHOICE = Pattern.compile("--backup-restore-history=(\\S+)");

    @Test
    void never_two_clusters_nor_less_than_the_backup_and_every_remedy_works() {
        Map<String, Integer> decisions = new TreeMap<>();
        for (long seed = 0; seed < 300; seed++) {
            new Release(seed, decisions).run();
        }
        assertThat(decisions)
                .containsOnlyKeys(
                        "Discard",
                        "Force",
                        "Form",
                        "Join",
                        "MoveAside",
                        "Outdated",
                        "Refuse",
                        "Restore",
                        "Start",
                        "Wait");
    }

    /**
     * A member's log.
     *
     * @param cluster counts the clusters that were formed or restored
     * @param voters the ordinal of each member ID
     * @param writes the acknowledged writes
     */
    private record Log(
            int cluster,
            long term,
            long index,
            Map<Long, Integer> voters,
            Set<Long> removed,
            List<Integer> writes,
            List<Epoch> epochs) {
        Log with(Map<Long, Integer> newVoters) {
            Set<Long> gone = new HashSet<>(removed);
            voters.keySet().stream().filter(id -> !newVoters.containsKey(id)).forEach(gone::add);
            return new Log(cluster, term, index + 1, new TreeMap<>(newVoters), gone, writes, epochs);
        }

        /** Adds an entry for each epoch. */
        Log inTerm(long newTerm, long... epochIds) {
            List<Epoch> all = new ArrayList<>(epochs);
            for (int i = 0; i < epochIds.length; i++) {
                all.add(new Epoch(epochIds[i], index + 1 + i, 1 + writes.size()));
            }
            return new Log(cluster, newTerm, index + epochIds.length, voters, removed, writes, all);
        }

        History history() {
            return new History(epochs, term, index, 1 + writes.size());
        }

        MembersClient.Cluster describe() {
            List<Member> members = voters.entrySet().stream()
                    .map(voter -> StartWorld.member(voter.getKey(), voter.getValue()))
                    .toList();
            return new MembersClient.Cluster(StartWorld.CLUSTER_ID, members, List.of(), "", 0);
        }
    }

    private enum Phase {
        ABSENT,
        /** Its node is down, or its container waits for a restart. */
        DOWN,
        STARTING,
        RUNNING,
        /** It was removed. */
        IDLE
    }

    private static final class Pod {
        final int ordinal;
        Phase phase = Phase.ABSENT;
        String annotation = "false";
        String message = "";

        @Nullable
        StartPolicy policy;

        // The volume. A member that is still copying has an ID, but no log.
        long id;

        @Nullable
        Log log;

        @Nullable
        Outdated outdated;

        boolean forceHandled;
        String handledSetAside = "";
        boolean hasRemovedData;

        // The volume that it has lost last.
        long lostId;

        @Nullable
        Log lostLog;

        Pod(int ordinal) {
            this.ordinal = ordinal;
        }

        Log log() {
            return Objects.requireNonNull(log);
        }

        void wipe() {
            lostId = id;
            lostLog = log;
            id = 0;
            log = null;
            outdated = null;
            forceHandled = false;
            handledSetAside = "";
            hasRemovedData = false;
        }
    }

    private static final class Release {
        private final Random random;
        private final Map<String, Integer> decisions;
        private final List<String> steps = new ArrayList<>();
        private final List<Pod> pods =
                IntStream.range(0, PODS).mapToObj(Pod::new).toList();
        private final boolean hasBackup;

        private int replicaCount;
        private String history = "";
        private String setAside = "";
        private long counter;

        // The archive: the last upload, and the voters as they were last recorded.
        private @Nullable Log backup;
        private Collection<Integer> recordedVoters = List.of();

        Release(long seed, Map<String, Integer> decisions) {
            this.decisions = decisions;
            random = new Random(seed * 0x9e3779b97f4a7c15L);
            hasBackup = random.nextInt(3) > 0;
            steps.add("seed " + seed + (hasBackup ? " with a backup" : ""));
            install(randomCount());
        }

        private int randomCount() {
            return List.of(1, 3, 3, 5).get(random.nextInt(4));
        }

        void run() {
            settle();
            for (int i = 0; i < 25; i++) {
                act();
                for (int ticks = random.nextInt(12); ticks > 0; ticks--) {
                    tick(pods.get(random.nextInt(PODS)));
                }
            }
            for (int i = 0; i < 12 && !isHealthy(); i++) {
                followRemedies();
                settle();
            }
            assertThat(isHealthy())
                    .as(
                            "healthy after %s: %s",
                            steps,
                            pods.stream()
                                    .map(pod -> pod.phase + " " + pod.message)
                                    .toList())
                    .isTrue();
        }

        // ---- People and machines

        private void act() {
            Pod pod = pods.get(random.nextInt(PODS));
            switch (random.nextInt(14)) {
                case 0 -> upgrade(randomCount());
                case 1 -> {
                    int count = randomCount();
                    steps.add("kubectl scale " + count);
                    scale(count);
                }
                case 2 -> install(hasBackup ? randomCount() : replicaCount);
                case 3, 4, 5 -> loseVolume(pod);
                case 6 -> pods.stream().filter(_ -> random.nextInt(5) > 0).forEach(this::loseVolume);
                case 7 -> restart(pod);
                case 8 -> {
                    steps.add("node down " + pod.ordinal);
                    pod.phase = pod.phase == Phase.ABSENT ? Phase.ABSENT : Phase.DOWN;
                }
                case 9 -> force(pod, "true");
                case 10, 11 -> pods.stream().filter(_ -> random.nextBoolean()).forEach(this::returnVolume);
                default -> settle();
            }
        }

        private void install(int count) {
            steps.add("install " + count);
            scale(0);
            replicaCount = count;
            scale(count);
        }

        /** Other hooks may take long after the members have been removed. */
        private void upgrade(int count) {
            Pod leader = leader();
            if (count < replicaCount) {
                if (leader == null || leader.ordinal >= count) {
                    return;
                }
                Map<Long, Integer> voters = new TreeMap<>(leader.log().voters);
                voters.values().removeIf(ordinal -> ordinal >= count);
                if (followers(leader).filter(pod -> voters.containsKey(pod.id)).count() <= voters.size() / 2) {
                    return;
                }
                steps.add("hook");
                Map<Long, Integer> withLearners = new TreeMap<>(leader.log().voters);
                running()
                        .filter(pod -> pod.log == null && pod.ordinal >= count)
                        .forEach(pod -> withLearners.put(pod.id, pod.ordinal));
                commit(leader, leader.log().with(withLearners).with(voters));
                running().toList().forEach(this::tick);
                assertThat(leader.log().voters.values()).as("%s", steps).allMatch(ordinal -> ordinal < count);
            }
            steps.add("upgrade " + count);
            replicaCount = count;
            scale(count);
        }

        private void scale(int count) {
            for (Pod pod : pods) {
                if (pod.ordinal >= count) {
                    pod.phase = Phase.ABSENT;
                } else if (pod.phase == Phase.ABSENT) {
                    pod.phase = Phase.DOWN;
                    recreate(pod);
                }
            }
        }

        private void loseVolume(Pod pod) {
            steps.add("lose " + pod.ordinal);
            pod.wipe();
            recreate(pod);
        }

        /** Only the archive can tell that a cluster has been restored since. */
        private void returnVolume(Pod pod) {
            Log log = pod.lostLog;
            if (log != null && backup != null && log.cluster != backup.cluster) {
                steps.add("return " + pod.ordinal);
                long id = pod.lostId;
                pod.wipe();
                pod.id = id;
                pod.log = log;
                recreate(pod);
            }
        }

        private void recreate(Pod pod) {
            pod.annotation = "false";
            restart(pod);
        }

        /** A container reads the ConfigMap and its annotation when it starts. */
        private void restart(Pod pod) {
            if (pod.phase == Phase.ABSENT) {
                return;
            }
            steps.add("start " + pod.ordinal);
            Map<String, String> flags =
                    new HashMap<>(Map.of("force-new-cluster", pod.annotation, "set-aside", setAside));
            if (hasBackup) {
                flags.putAll(Map.of(
                        "backup-url",
                        "file:///backup",
                        "backup-restore",
                        "if-exists",
                        "backup-restore-history",
                        history));
            }
            pod.policy = StartWorld.policy(pod.ordinal, replicaCount, flags);
            pod.forceHandled &= !pod.annotation.equals("false");
            pod.phase = Phase.STARTING;
        }

        /** The annotation is left on the pod. */
        private void force(Pod pod, String value) {
            boolean othersMayReturn = pods.stream()
                    .anyMatch(other -> !other.equals(pod)
                            && other.log != null
                            && hasMajority(other, pods.stream().filter(any -> !any.equals(pod))));
            if (pod.phase != Phase.ABSENT && !othersMayReturn) {
                steps.add("force " + pod.ordinal + " " + value);
                pod.annotation = value;
                restart(pod);
                tick(pod);
                pod.annotation = pod.phase == Phase.RUNNING ? value : "false";
            }
        }

        private void followRemedies() {
            steps.add("remedies");
            int needed = pods.stream()
                    .filter(pod -> pod.log != null)
                    .mapToInt(pod -> pod.ordinal + 1)
                    .max()
                    .orElse(1);
            upgrade(Math.max(replicaCount, needed));
            pods.stream()
                    .filter(pod -> pod.phase != Phase.RUNNING || pod.log == null)
                    .forEach(this::recreate);
            settle();
            for (Pod pod : pods) {
                Matcher choice = CHOICE.matcher(pod.message);
                if (pod.phase == Phase.ABSENT || pod.phase == Phase.RUNNING) {
                    continue;
                }
                Matcher aside = SET_ASIDE.matcher(pod.message);
                if (aside.find()) {
                    setAside = aside.group(1);
                    restart(pod);
                } else if (pod.message.contains("empty the directory")
                        || pod.message.contains("which it has moved aside")) {
                    pods.forEach(any -> any.hasRemovedData = false);
                    loseVolume(pod);
                } else if (choice.find()) {
                    history = choice.group(1);
                    restart(pod);
                }
            }
            settle();
            if (leader() == null) {
                pods.stream()
                        .filter(pod -> pod.log != null && pod.phase == Phase.RUNNING)
                        .max(Comparator.comparingLong((Pod pod) -> pod.log().term)
                                .thenComparingLong(pod -> pod.log().index))
                        .ifPresent(this::recoverQuorum);
            }
        }

        private void recoverQuorum(Pod survivor) {
            // The runbook: the other members must be unable to restart.
            pods.stream()
                    .filter(pod -> !pod.equals(survivor) && pod.log != null)
                    .forEach(this::loseVolume);
            force(survivor, "true");
            Matcher confirmation = CONFIRMATION.matcher(survivor.message);
            if (survivor.message.contains("restore it instead") && random.nextBoolean()) {
                loseVolume(survivor);
            } else if (confirmation.find()) {
                force(survivor, confirmation.group(1));
            }
        }

        private boolean isHealthy() {
            Pod leader = leader();
            return leader != null
                    && followers(leader)
                                    .filter(pod -> pod.ordinal < replicaCount)
                                    .count()
                            == replicaCount;
        }

        private void settle() {
            for (int round = 0; round < 4; round++) {
                pods.forEach(this::tick);
            }
        }

        // ---- Members

        private void tick(Pod pod) {
            if (pod.phase == Phase.STARTING) {
                begin(pod);
            } else if (pod.phase == Phase.RUNNING) {
                replicate(pod);
            }
            Pod leader = leader();
            if (leader != null) {
                Log log = leader.log();
                assertThat(log.writes).as("%s", steps).containsAll(backup == null ? List.of() : backup.writes);
                List<Integer> writes = new ArrayList<>(log.writes);
                writes.add((int) ++counter);
                commit(
                        leader,
                        new Log(log.cluster, log.term, log.index + 1, log.voters, log.removed, writes, log.epochs));
            }
        }

        private void begin(Pod pod) {
            StartPolicy policy = Objects.requireNonNull(pod.policy);
            var data = new Evidence.Data(
                    pod.id == 0 ? null : new Identity(StartWorld.CLUSTER_ID, new MemberId(pod.id)),
                    pod.log != null,
                    null,
                    pod.outdated,
                    pod.forceHandled,
                    pod.handledSetAside.equals(policy.setAside()),
                    "",
                    pod.hasRemovedData ? "member.removed" : "");
            Set<Integer> callers = pods.stream()
                    .filter(other -> other.phase == Phase.RUNNING
                            && other.log != null
                            && other.log.voters.containsValue(pod.ordinal))
                    .map(other -> other.ordinal)
                    .collect(Collectors.toSet());
            History own = pod.log == null ? History.EMPTY : pod.log.history();
            StartAction action =
                    new StartWorld(data, own, other -> probe(pods.get(other), pod), callers, archive()).decide(policy);
            String name = action.getClass().getSimpleName();
            decisions.merge(name, 1, Integer::sum);
            steps.add(pod.ordinal + ":" + name);
            pod.message = action.toString().replaceAll("]$", "");
            pod.forceHandled |= !(action instanceof Wait
                    || action instanceof Refuse
                    || policy.force().isEmpty());
            carryOut(pod, action);
            if (pod.phase == Phase.RUNNING) {
                pod.handledSetAside = policy.setAside();
                stopOutdatedQuorums();
            }
            if (pod.phase == Phase.RUNNING && pod.log != null && pod.log.removed.contains(pod.id)) {
                pod.phase = Phase.DOWN; // the node does not start on a log with its own removal
                pod.message = "empty the directory";
            }
        }

        /** Members compare their history with the archive as soon as they have a quorum. */
        private void stopOutdatedQuorums() {
            for (Pod candidate : pods) {
                if (candidate.phase == Phase.RUNNING && candidate.log != null && hasMajority(candidate, running())) {
                    HistoryPolicy policy =
                            Objects.requireNonNull(candidate.policy).histories();
                    History began =
                            candidate.log.inTerm(candidate.log.term, ++counter).history();
                    for (Copy missed : policy.findMissed(began, archive().histories())) {
                        decisions.merge("Outdated", 1, Integer::sum);
                        for (Pod pod : followers(candidate).toList()) {
                            pod.outdated = policy.toFinding(began, missed);
                            pod.phase = Phase.STARTING;
                        }
                    }
                }
            }
        }

        private void carryOut(Pod pod, StartAction action) {
            pod.phase = Phase.RUNNING;
            switch (action) {
                case Wait _ -> pod.phase = Phase.STARTING;
                case Refuse _ -> pod.phase = Phase.DOWN;
                case StartAction.MoveAside(), StartAction.Discard() -> {
                    pod.hasRemovedData |= pod.log != null;
                    pod.id = 0;
                    pod.log = null;
                    pod.outdated = null;
                    pod.phase = Phase.STARTING;
                }
                case StartAction.Force force -> {
                    pod.log = pod.log()
                            .inTerm(++counter, Timeline.UNKNOWN, counter)
                            .with(Map.of(pod.id, pod.ordinal));
                    pod.outdated = null;
                    if (!force.abandoned().isEmpty()) {
                        assertThat(pod.annotation).as("%s", steps).startsWith("at-");
                        upload(pod.log);
                    }
                }
                case StartAction.Join _ -> {
                    Pod leader = Objects.requireNonNull(leader());
                    Map<Long, Integer> voters = new TreeMap<>(leader.log().voters);
                    voters.values().remove(pod.ordinal);
                    pod.id = ++counter;
                    commit(leader, leader.log().with(voters));
                }
                case StartAction.Restore _ -> {
                    create(pod, Objects.requireNonNull(backup).inTerm(++counter, Timeline.UNKNOWN));
                    upload(pod.log());
                }
                case StartAction.Form() -> {
                    assertThat(pods)
                            .as("%s", steps)
                            .noneMatch(other -> other.log != null
                                    && other.phase == Phase.RUNNING
                                    && other.log.voters.containsValue(pod.ordinal));
                    create(pod, new Log(0, 0, 0, Map.of(), Set.of(), List.of(), List.of()));
                }
                default -> assertThat(action).isInstanceOf(StartAction.Start.class);
            }
        }

        private void create(Pod pod, Log source) {
            pod.id = ++counter;
            pod.log = new Log(
                            (int) counter,
                            0,
                            source.index,
                            Map.of(pod.id, pod.ordinal),
                            Set.of(),
                            source.writes,
                            source.epochs)
                    .inTerm(counter, counter);
        }

        /** Catches up, becomes a voter, or learns of its removal. */
        private void replicate(Pod pod) {
            Pod leader = leader();
            if (leader == null) {
                return;
            }
            if (pod.log != null && pod.log.cluster != leader.log().cluster) {
                pod.phase = Phase.DOWN; // the handshake stops it
            } else if (leader.log().removed.contains(pod.id)) {
                pod.phase = Phase.IDLE;
            } else if (leader.log().voters.containsKey(pod.id)) {
                pod.log = leader.log;
            } else if (pod.log == null && pod.id > leader.log().cluster) {
                Map<Long, Integer> voters = new TreeMap<>(leader.log().voters);
                voters.put(pod.id, pod.ordinal);
                pod.log = leader.log;
                commit(leader, leader.log().with(voters));
            }
        }

        /** One follower may lag, and so may the backup. */
        private void commit(Pod leader, Log log) {
            boolean isWrite = log.voters.equals(leader.log().voters);
            List<Pod> followers = followers(leader).toList();
            leader.log = log;
            int lagging = isWrite && followers.size() > log.voters.size() / 2 + 1 ? random.nextInt(PODS) : -1;
            Stream.concat(followers.stream(), followers(leader).toList().stream())
                    .filter(pod -> pod.ordinal != lagging)
                    .forEach(pod -> pod.log = log);
            if (hasBackup && (backup == null || random.nextBoolean())) {
                upload(log);
            }
            recordedVoters = log.voters.values();
        }

        private void upload(Log log) {
            backup = log;
            recordedVoters = log.voters.values();
        }

        private Evidence.Backup archive() {
            List<List<ServerUrl>> voters = recordedVoters.stream()
                    .map(voter -> List.of(StartWorld.url(voter)))
                    .toList();
            List<Copy> copies = backup == null ? List.of() : List.of(new Copy(0, backup.history(), "its end", false));
            return new Evidence.Backup(
                    "",
                    true,
                    new ArchiveHistories(copies, Set.of()),
                    copies,
                    copies.isEmpty() ? Map.of() : Map.of(copies.getFirst(), voters));
        }

        private PeerState probe(Pod pod, Pod sender) {
            if (pod.phase == Phase.STARTING && pod.id == 0) {
                return StartWorld.empty(
                        Objects.requireNonNull(pod.policy), "", pod.hasRemovedData ? "member.removed" : "");
            } else if (pod.phase != Phase.RUNNING) {
                return PeerState.Silent.TIMEOUT;
            } else if (pod.log == null) {
                return new PeerState.Joining();
            }
            Pod leader = leader();
            if (leader == null || followers(leader).noneMatch(pod::equals)) {
                return new PeerState.NoQuorum(
                        pod.log.describe(), pod.log.history(), pod.log.removed.contains(sender.id));
            }
            Log log = leader.log();
            // A member that is still copying is a learner of the cluster that has admitted it.
            Map<Long, Integer> members = new TreeMap<>(log.voters);
            if (sender.log == null && sender.id > log.cluster && !log.removed.contains(sender.id)) {
                members.put(sender.id, sender.ordinal);
            }
            return new PeerState.Quorum(
                    log.with(members).describe(), List.of(), log.history(), log.removed.contains(sender.id));
        }

        // ---- Raft

        private Stream<Pod> running() {
            return pods.stream().filter(pod -> pod.phase == Phase.RUNNING);
        }

        private Stream<Pod> followers(Pod leader) {
            return running().filter(pod -> votesFor(leader, pod));
        }

        private static boolean votesFor(Pod candidate, Pod pod) {
            Log log = candidate.log();
            return pod.log != null
                    && log.voters.containsKey(pod.id)
                    && !pod.log.removed.contains(candidate.id)
                    && (log.term > pod.log.term || (log.term == pod.log.term && log.index >= pod.log.index));
        }

        private static boolean hasMajority(Pod candidate, Stream<Pod> electorate) {
            return candidate.log().voters.containsKey(candidate.id)
                    && electorate.filter(pod -> votesFor(candidate, pod)).count()
                            > candidate.log().voters.size() / 2;
        }

        /** Fails if two sets of members can take writes independently. */
        private @Nullable Pod leader() {
            List<Pod> candidates = running()
                    .filter(pod -> pod.log != null && hasMajority(pod, running()))
                    .toList();
            Pod leader = candidates.stream()
                    .max(Comparator.comparingLong(pod -> pod.log().index))
                    .orElse(null);
            for (Pod other : candidates) {
                assertThat(followers(other).anyMatch(pod -> votesFor(Objects.requireNonNull(leader), pod)))
                        .as("one cluster after %s", steps)
                        .isTrue();
            }
            return leader;
        }
    }
}
