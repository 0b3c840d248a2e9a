/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.bootstrap.Evidence.Backup;
import dev.nightjar.bootstrap.PeerState.Empty;
import dev.nightjar.bootstrap.PeerState.Joining;
import dev.nightjar.bootstrap.PeerState.NoQuorum;
import dev.nightjar.bootstrap.PeerState.Quorum;
import dev.nightjar.bootstrap.PeerState.Running;
import dev.nightjar.bootstrap.PeerState.Silent;
import dev.nightjar.bootstrap.StartAction.Discard;
import dev.nightjar.bootstrap.StartAction.Force;
import dev.nightjar.bootstrap.StartAction.Form;
import dev.nightjar.bootstrap.StartAction.Join;
import dev.nightjar.bootstrap.StartAction.MoveAside;
import dev.nightjar.bootstrap.StartAction.Probe;
import dev.nightjar.bootstrap.StartAction.ReadArchive;
import dev.nightjar.bootstrap.StartAction.ReadLog;
import dev.nightjar.bootstrap.StartAction.Refuse;
import dev.nightjar.bootstrap.StartAction.Restore;
import dev.nightjar.bootstrap.StartAction.Start;
import dev.nightjar.bootstrap.StartAction.Wait;
import dev.nightjar.bootstrap.datadir.Identity;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.config.InitialCluster;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.state.cluster.Comparison;
import dev.nightjar.state.cluster.History;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides how a member starts, as a pure function of its flags and the {@link Evidence}. {@link MemberStart} collects
 * the evidence that the policy asks for, and carries out the decision. Immutable.
 *
 * <ul>
 *   <li>No automatic action overrides a running cluster. A cluster is formed or restored only by the first initial
 *       member, when all the others are reachable and empty. Unlisted members that dial it, or that the archive names
 *       as voters, can also prevent this.
 *   <li>No automatic action starts a cluster with less data than an available volume or archive holds.
 *   <li>An operator who forces a new cluster is first told what would be lost, and each confirmation is valid only
 *       once.
 * </ul>
 *
 * <p>Without {@code --initial-cluster-state=auto}, a member acts on its flags as etcd does. Only the archive is then
 * evidence, and the member exits instead of waiting. Whether a member that starts may also serve is decided after the
 * election, by {@link HistoryPolicy}.
 *
 * @param ownUrls this member's peer URLs
 * @param nonce identifies this process to a probe
 * @param force see {@link ServerConfig.Cluster}
 * @param setAside see {@link ServerConfig.Cluster}
 * @param restore null without a backup
 * @param history {@code --backup-restore-history}, or an empty text
 * @param isStandby whether a new cluster gets its data from a source
 */
record StartPolicy(
        String name,
        InitialCluster initial,
        List<ServerUrl> ownUrls,
        String nonce,
        boolean isAuto,
        boolean isReplica,
        String force,
        String setAside,
        BackupConfig.@Nullable Restore restore,
        String history,
        boolean isStandby,
        HistoryPolicy histories) {

    private static final String LOST_QUORUM =
            "If the other voters are lost, restart the one with the highest Raft index with --force-new-cluster";

    static StartPolicy of(ServerConfig config, String nonce) {
        ServerConfig.Cluster cluster = config.cluster();
        BackupConfig backup = config.backup();
        String name = config.member().name();
        return new StartPolicy(
                name,
                cluster.initial(),
                cluster.initial().members().getOrDefault(name, config.peer().advertiseUrls()),
                nonce,
                cluster.isAuto(),
                cluster.readReplica(),
                cluster.force(),
                cluster.setAside(),
                backup == null ? null : backup.restore(),
                backup == null ? "" : backup.history(),
                config.standby() != null,
                HistoryPolicy.of(config));
    }

    StartAction decide(Evidence evidence) {
        Identity identity = evidence.data().identity();
        StartAction action;
        if (identity != null) {
            action = withData(evidence, identity);
        } else if (isAuto) {
            action = whenEmpty(evidence);
        } else {
            action = histories.restoresItself() ? restoreOrForm(evidence) : new Start("");
        }
        Outdated outdated = evidence.data().outdated();
        if (outdated != null && action instanceof Start) {
            action = new Wait(outdated.message());
        }
        return !isAuto && action instanceof Wait(String reason) ? new Refuse(reason) : action;
    }

    // ---- A member with data

    private StartAction withData(Evidence evidence, Identity identity) {
        Evidence.Data data = evidence.data();
        History own = data.history();
        if (!setAside.isEmpty()
                && !data.setAsideHandled()
                && data.hasState()
                && (own == null || own.hasDifference(setAside))) {
            return own == null ? new ReadLog() : new MoveAside();
        }
        if (isAuto && !evidence.peers().keySet().containsAll(listedUrls())) {
            return new Probe(listedUrls());
        }
        Quorum quorum = findQuorum(evidence);
        if (quorum != null && quorum.cluster().contains(identity.memberId())) {
            return new Start(force.isEmpty() ? "" : "the cluster has a quorum");
        } else if (!data.hasState()) {
            return withoutState(evidence, quorum);
        } else if (quorum != null && isReplica) {
            return new MoveAside();
        }
        for (Map.Entry<ServerUrl, PeerState> entry : evidence.peers().entrySet()) {
            if (entry.getValue() instanceof Running peer
                    && peer.cluster().id() == identity.clusterId()
                    && (quorum == null ? peer.hasRemovedSender() : peer.equals(quorum))) {
                StartAction action = own == null ? new ReadLog() : whenLeftOut(own, entry.getKey(), peer);
                if (action != null) {
                    return action;
                }
            }
        }
        return force.isEmpty() || quorum != null
                ? new Start(force.isEmpty() ? "" : "other members in --initial-cluster have a quorum")
                : whenForced(evidence);
    }

    /** Decides about a peer of the same cluster ID that does not have this member. Returns null to ignore that peer. */
    private @Nullable StartAction whenLeftOut(History own, ServerUrl url, Running peer) {
        Comparison comparison = own.compareWith(peer.history());
        // A restored member has the ID of its predecessor, which the lost cluster may have removed.
        if (peer.hasRemovedSender() && !comparison.isSuccessor()) {
            return new MoveAside(); // or it could form a quorum with other former members
        }
        // A sole voter that was rolled back stops when the members that it has forgotten connect to it.
        boolean wasRolledBack = !peer.hasRemovedSender()
                && comparison.isRelated()
                && !comparison.reversed().hasTakenOver()
                && peer.cluster().members().size() == 1;
        return peer instanceof Quorum && !wasRolledBack
                ? new Refuse(
                        "the cluster was bootstrapped or restored without this member, whose data directory may hold"
                                + " the only copy of the earlier data; "
                                + histories.toFinding(comparison, url).message())
                : null;
    }

    /**
     * A member that was admitted but has no state yet keeps the part of a snapshot that it has downloaded, unless its
     * cluster is evidently gone.
     */
    private StartAction withoutState(Evidence evidence, @Nullable Quorum quorum) {
        if (quorum == null && isNewForce(evidence)) {
            return refuseToForceNothing();
        }
        boolean gone = otherNames().allMatch(peer -> {
            PeerState state = stateOf(initial.members().get(peer), evidence);
            return state instanceof Empty || state instanceof Joining;
        });
        return quorum != null || gone ? new Discard() : new Start("");
    }

    private boolean isNewForce(Evidence evidence) {
        return force.equals("true") && !evidence.data().forceHandled();
    }

    private static StartAction refuseToForceNothing() {
        return new Refuse("--force-new-cluster needs a member with data, and this one has none. Remove the flag. The"
                + " member then joins its cluster. If all voters are empty, they restore the backup or start"
                + " empty");
    }

    private StartAction whenForced(Evidence evidence) {
        Outdated outdated = evidence.data().outdated();
        History own = evidence.data().history();
        Backup archive = evidence.archive();
        if (own == null || (restore != null && archive == null)) {
            return own == null ? new ReadLog() : new ReadArchive();
        }
        List<Copy> missed =
                archive == null ? List.of() : archive.histories().findMissed(own, histories.mayStartAnother());
        // What would be lost, and the revision up to which it goes.
        Map<String, Long> losses = new LinkedHashMap<>();
        evidence.peers().forEach((url, state) -> {
            if (state instanceof NoQuorum peer && hasLaterChanges(peer, own)) {
                losses.put(
                        "The member at " + url + " has changes that this one lacks ("
                                + own.compareWith(peer.history()).describe("this member", "the other")
                                + "); use --force-new-cluster on that member instead.",
                        peer.history().revision());
            }
        });
        if (archive != null && archive.exists() && !archive.error().isEmpty()) {
            losses.put("The backup may have later changes, but cannot be read: " + archive.error() + ".", 0L);
        }
        for (Copy branch : missed) {
            losses.put(
                    "The backup, which ends at " + branch.description() + ", has changes that this member lacks ("
                            + own.compareWith(branch.history()).describe("this member", "the backup")
                            + "). To restore it instead, remove the flag, and " + histories.howToRestore(own, branch)
                            + ".",
                    branch.history().revision());
        }
        if (outdated != null && missed.isEmpty()) {
            losses.put("An earlier start has found that " + outdated.finding() + ".", outdated.revision());
        }
        // Forcing a new cluster appends a log entry, so the same confirmation is never valid again. If the volume is
        // rolled back, the archive has other changes.
        String confirmation = "at-" + own.index()
                + (missed.isEmpty() ? "" : "-" + missed.getLast().history().revision());
        if (force.equals(confirmation) || (losses.isEmpty() && isNewForce(evidence))) {
            return new Force(missed, losses.values().stream().reduce(0L, Math::max), !losses.isEmpty());
        }
        String advice = losses.isEmpty()
                ? "To force a new cluster again"
                : "--force-new-cluster would continue from revision " + own.revision() + " of this member. "
                        + String.join(" ", losses.keySet()) + " To continue without those changes";
        advice += ", set --force-new-cluster=" + confirmation;
        return isNewForce(evidence) || outdated != null
                ? new Refuse(advice)
                : new Start("this value of the flag has already been used. " + advice);
    }

    private static boolean hasLaterChanges(Running peer, History own) {
        Comparison comparison = own.compareWith(peer.history());
        return comparison.lacksRevisions() && !comparison.isSuccessor();
    }

    // ---- An empty member

    private StartAction whenEmpty(Evidence evidence) {
        if (otherNames().findAny().isEmpty() && (isReplica || initial.members().isEmpty())) {
            return new Refuse("--initial-cluster must list the voters of the cluster");
        }
        if (!isReplica && !initial.members().containsKey(name)) {
            return new Refuse(
                    "--initial-cluster does not list " + name + ", so the listed members could form a second cluster"
                            + " without it. Add it to the list of all members. With the Helm chart, set replicaCount instead of using kubectl scale");
        }
        Set<ServerUrl> urls = new LinkedHashSet<>(listedUrls());
        urls.addAll(evidence.callers());
        if (!evidence.peers().keySet().containsAll(urls)) {
            return new Probe(urls);
        }
        Quorum quorum = findQuorum(evidence);
        if (quorum != null) {
            return new Join(quorum);
        } else if (isNewForce(evidence)) {
            return refuseToForceNothing();
        }
        String obstacle = findObstacle(evidence);
        if (obstacle != null) {
            return new Wait(obstacle);
        }
        if (!evidence.hasListened()) {
            return new Wait("waiting briefly for connections from members that are not in --initial-cluster");
        }
        if (!evidence.peers().keySet().containsAll(ownUrls)) {
            return probeAlso(evidence, ownUrls);
        }
        // The member's own URL does not have to respond, because a member behind NAT may be unable to reach itself.
        PeerState self = stateOf(ownUrls, evidence);
        if (self instanceof NoQuorum
                || (self instanceof Empty empty && !empty.nonce().equals(nonce))) {
            return new Wait("another process responds at this member's peer URL");
        }
        return restoreOrForm(evidence);
    }

    private StartAction restoreOrForm(Evidence evidence) {
        return restore == null || histories.mayStartAnother() ? form(evidence) : fromArchive(evidence);
    }

    /** Returns why this member can neither form nor restore a cluster, or null. */
    private @Nullable String findObstacle(Evidence evidence) {
        List<String> obstacles = new ArrayList<>();
        otherNames().forEach(peer -> {
            PeerState state = stateOf(initial.members().get(peer), evidence);
            if (!(state instanceof Empty empty)) {
                obstacles.add(peer + " " + state.describe());
            } else if (!empty.fingerprint().equals(JoinProtocol.fingerprint(initial, peer))) {
                obstacles.add(peer + " is empty, but has another --name, --initial-cluster or --initial-cluster-token");
            }
        });
        for (ServerUrl caller : evidence.callers()) {
            PeerState state = stateOf(List.of(caller), evidence);
            boolean isVoter = state instanceof NoQuorum peer
                    && hasThisMember(peer.cluster())
                    && !peer.cluster().isReplicaUrl(caller);
            if (!listedUrls().contains(caller) && (isVoter || state instanceof Silent)) {
                obstacles.add(caller + ", which connects to this member, " + state.describe());
            }
        }
        if (!obstacles.isEmpty()) {
            boolean hasSurvivor = evidence.peers().values().stream().anyMatch(NoQuorum.class::isInstance);
            return "this member can join only a cluster that has a quorum, and can bootstrap one only if all"
                    + " initial members are reachable and empty: " + String.join("; ", obstacles)
                    + (hasSurvivor ? ". " + LOST_QUORUM : "");
        }
        String other = findOnVolumes(evidence, evidence.data().otherData(), Empty::otherData);
        if (other != null && !isStandby) {
            return other + ", outside its --data-dir. To continue with that data, migrate it or make it the data"
                    + " directory. To ignore it, rename the subdirectory 'member' there. Then restart the member"
                    + " that has the data";
        }
        String first = initial.members().firstKey();
        return first.equals(name) && !isReplica
                ? null
                : "all initial members are empty; waiting for " + first + " to bootstrap the cluster as a voter";
    }

    private @Nullable String findOnVolumes(Evidence evidence, String own, Function<Empty, String> ofPeer) {
        Stream<String> ofPeers = otherNames()
                .map(peer -> stateOf(initial.members().get(peer), evidence) instanceof Empty empty
                                && !ofPeer.apply(empty).isEmpty()
                        ? peer + " has data in " + ofPeer.apply(empty)
                        : "");
        return Stream.concat(Stream.of(own.isEmpty() ? "" : name + " has data in " + own), ofPeers)
                .filter(text -> !text.isEmpty())
                .findFirst()
                .orElse(null);
    }

    private StartAction form(Evidence evidence) {
        String removed = findOnVolumes(evidence, evidence.data().removedData(), Empty::removedData);
        String data = removed == null
                ? findReplicaAhead(evidence, History.EMPTY)
                : removed + ", which it has moved aside. To continue with that data, rename the directory to 'member';"
                        + " otherwise move it off the volume. Then restart the member that has the data";
        return data == null || isStandby ? new Form() : new Wait("a new cluster would be empty, but " + data);
    }

    private @Nullable String findReplicaAhead(Evidence evidence, History next) {
        for (ServerUrl caller : evidence.callers()) {
            if (evidence.peers().get(caller) instanceof NoQuorum peer
                    && hasThisMember(peer.cluster())
                    && hasLaterChanges(peer, next)) {
                return "the read replica at " + caller + " has revision "
                        + peer.history().revision()
                        + " (to keep its data, restart it with --force-new-cluster instead of --read-replica, save a"
                        + " snapshot and restore that; otherwise stop it and move its data directory aside)";
            }
        }
        return null;
    }

    // ---- The archive

    private StartAction fromArchive(Evidence evidence) {
        Backup archive = evidence.archive();
        if (archive == null) {
            return new ReadArchive();
        }
        List<Copy> branches = archive.histories().copies();
        boolean isUnset = restore == BackupConfig.Restore.UNSET;
        boolean isUnreadable = !archive.error().isEmpty() && (archive.exists() || !isUnset);
        if (!isUnreadable && branches.isEmpty() && restore != BackupConfig.Restore.ALWAYS && history.isEmpty()) {
            return form(evidence);
        } else if (isUnreadable || branches.isEmpty()) {
            return new Refuse("cannot restore the backup: --backup-url "
                    + (isUnreadable ? "cannot be read: " + archive.error() : "holds no backup")
                    + ". Correct that, or set --backup-restore=never to start empty");
        } else if (isUnset) {
            return new Refuse("all members are empty, but --backup-url holds a backup. Set --backup-restore=always to"
                    + " restore it, or --backup-restore=never to start empty");
        }
        for (Copy branch : branches) {
            if (branch.name().equals(history)) {
                return restore(evidence, archive, branch, true);
            }
        }
        List<Copy> current = archive.current();
        boolean isMistyped = !history.isEmpty() && current.stream().noneMatch(branch -> branch.continues(history));
        if (current.size() == 1 && !isMistyped) {
            return restore(evidence, archive, current.getFirst(), false);
        }
        Comparison comparison =
                current.getFirst().history().compareWith(current.getLast().history());
        return new Refuse("cannot restore the backup: "
                + (isMistyped
                        ? "--backup-restore-history does not match any history in the archive"
                        : "the archive holds more than one history (" + comparison.describe("one", "another") + ")")
                + ". Choose one: "
                + branches.stream()
                        .map(branch -> choice(branch) + " for " + branch.description())
                        .collect(Collectors.joining(", or "))
                + ". The Helm chart's value is backup.history");
    }

    private static String choice(Copy branch) {
        return "--backup-restore-history=" + branch.name();
    }

    /** @param chosen whether the operator has named this branch, and so has declared its other members lost */
    private StartAction restore(Evidence evidence, Backup archive, Copy branch, boolean chosen) {
        Set<ServerUrl> known = new HashSet<>(listedUrls());
        known.addAll(ownUrls);
        List<List<ServerUrl>> voters = archive.voters().getOrDefault(branch, List.of());
        List<List<ServerUrl>> unlisted = voters.stream()
                .filter(urls -> Collections.disjoint(urls, known))
                .toList();
        List<ServerUrl> urls = unlisted.stream().flatMap(List::stream).toList();
        if (!evidence.peers().keySet().containsAll(urls)) {
            return probeAlso(evidence, urls);
        }
        // If the old cluster shares no address with this one, this cluster is meant to replace it, and its voters are
        // not expected to respond.
        boolean wasMember = unlisted.size() < voters.size();
        List<String> obstacles = new ArrayList<>();
        for (List<ServerUrl> voter : unlisted) {
            PeerState state = stateOf(voter, evidence);
            if (state instanceof Quorum) {
                return new Wait("the cluster that wrote the backup is still running: its voter " + voter.getFirst()
                        + " has a quorum. Stop that cluster, or give this one another --backup-url");
            } else if (state instanceof Silent ? wasMember : !(state instanceof Empty)) {
                obstacles.add(
                        "its voter " + voter.getFirst() + " is not in --initial-cluster, and " + state.describe());
            }
        }
        String replica = findReplicaAhead(evidence, branch.history());
        if (replica != null) {
            obstacles.add(replica);
        }
        return chosen || obstacles.isEmpty()
                ? new Restore(branch)
                : new Wait("the cluster that wrote the backup may have later changes than " + branch.description()
                        + ": " + String.join("; ", obstacles) + ". Start its members, or if they are lost, set "
                        + choice(branch) + " and restart this member. The Helm chart's value is backup.history");
    }

    // ---- Peers

    private Stream<String> otherNames() {
        return initial.members().keySet().stream().filter(peer -> !peer.equals(name));
    }

    private Set<ServerUrl> listedUrls() {
        return new LinkedHashSet<>(initial.peerUrlsExcept(name));
    }

    private static StartAction probeAlso(Evidence evidence, List<ServerUrl> more) {
        Set<ServerUrl> urls = new LinkedHashSet<>(evidence.peers().keySet());
        urls.addAll(more);
        return new Probe(urls);
    }

    /**
     * Returns a quorum reported by a member in {@code --initial-cluster}, or by another peer whose cluster includes
     * this member's peer URL.
     */
    private @Nullable Quorum findQuorum(Evidence evidence) {
        for (Map.Entry<ServerUrl, PeerState> peer : evidence.peers().entrySet()) {
            if (peer.getValue() instanceof Quorum quorum
                    && (listedUrls().contains(peer.getKey()) || hasThisMember(quorum.cluster()))) {
                return quorum;
            }
        }
        return null;
    }

    private boolean hasThisMember(MembersClient.Cluster cluster) {
        List<String> own = ServerUrl.toStrings(ownUrls);
        return cluster.members().stream().anyMatch(member -> !Collections.disjoint(member.getPeerURLsList(), own));
    }

    /** Returns the first response from any URL of a member. */
    private static PeerState stateOf(@Nullable List<ServerUrl> urls, Evidence evidence) {
        return Objects.requireNonNull(urls).stream()
                .map(url -> evidence.peers().getOrDefault(url, Silent.TIMEOUT))
                .min(Comparator.comparing(Silent.class::isInstance))
                .orElse(Silent.TIMEOUT);
    }
}
