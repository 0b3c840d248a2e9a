/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap;

import dev.nightjar.backup.ArchiveHistories;
import dev.nightjar.backup.ArchiveHistories.Copy;
import dev.nightjar.bootstrap.datadir.Outdated;
import dev.nightjar.config.BackupConfig;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.Comparison;
import dev.nightjar.state.cluster.Comparison.Relation;
import dev.nightjar.state.cluster.History;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a member continues the history that it should, as a pure function. Immutable.
 *
 * <p>Before an election, a member that is behind looks like any follower that has been down. The decision therefore uses
 * the history with which the member <i>began</i>: the one in which its cluster has committed this start. Whatever
 * continues that history, in this cluster or in a later copy, has that entry. A copy that has diverged before it has
 * changes that the whole quorum has missed. So the result is the same whenever the evidence becomes available.
 *
 * @param backup the URL of the archive; empty without a backup
 * @param mayStartAnother whether the operator allows a new history beside unrelated ones in the archive
 * @param restoresItself whether the cluster can use {@code --backup-restore}
 * @param isAuto whether an empty member joins by itself
 */
public record HistoryPolicy(String backup, boolean mayStartAnother, boolean restoresItself, boolean isAuto) {

    /** Follows the URL in a finding about an unrelated history. */
    private static final String UNRELATED = " unrelated";

    /**
     * The cluster as a member sees it.
     *
     * @param members the IDs of the current members
     * @param removed those of the former members
     */
    record Membership(Set<Long> members, Set<Long> removed, int voters) {}

    public static HistoryPolicy of(ServerConfig config) {
        BackupConfig backup = config.backup();
        boolean mayStartAnother =
                config.standby() != null || (backup != null && backup.restore() == BackupConfig.Restore.NEVER);
        ServerConfig.Cluster cluster = config.cluster();
        return new HistoryPolicy(
                backup == null ? "" : backup.url().toString(),
                mayStartAnother,
                config.standby() == null
                        && (cluster.isAuto()
                                || (cluster.state() == ServerConfig.ClusterState.NEW
                                        && !cluster.discovery().isConfigured()
                                        && cluster.initial().members().size() == 1)),
                cluster.isAuto());
    }

    /** Returns whether a stored finding still holds. The settings can declare a history foreign, but undo no rollback. */
    boolean applies(Outdated finding) {
        String scope = finding.backup();
        return scope.isEmpty() || scope.equals(backup) || (!mayStartAnother && scope.equals(backup + UNRELATED));
    }

    /** Returns the branches that a member must not serve beside; {@code began} is explained above. */
    public List<Copy> findMissed(History began, ArchiveHistories archive) {
        return archive.findMissed(began, mayStartAnother).stream()
                .filter(copy -> began.compareWith(copy.history()).relation() == Relation.DIVERGED)
                .toList();
    }

    /** @param own the current history, which may have grown since the start */
    public Outdated toFinding(History own, Copy missed) {
        Comparison comparison = own.compareWith(missed.history());
        boolean mayBeForeign = !comparison.isRelated() || comparison.reversed().hasTakenOver();
        return new Outdated(
                mayBeForeign ? backup + (comparison.isRelated() ? "" : UNRELATED) : "",
                missed.history().revision(),
                describe(comparison, "the backup") + ". The backup ends at " + missed.description(),
                "Start the members on the volumes that wrote the backup, if they exist. To continue with the backup, "
                        + howToRestore(own, missed)
                        + ". To continue with this data instead, restart one member with --force-new-cluster"
                        + (mayBeForeign
                                ? ". If the backup belongs to another cluster, give this one its own --backup-url"
                                : ""));
    }

    String howToRestore(History own, Copy missed) {
        return restoresItself
                ? "restart all members with " + setAside(own.compareWith(missed.history()))
                        + " and --backup-restore=always, which keeps their data in member.removed"
                : "move the data directories of all members aside, and run 'nightjar backup restore'";
    }

    /**
     * Returns why a peer shows that this member must not serve, or null.
     *
     * @param isEarly whether the peer responded before this member's cluster had a quorum
     */
    @Nullable
    Outdated check(History began, long self, Membership own, ServerUrl url, PeerState.Running peer, boolean isEarly) {
        Comparison comparison = began.compareWith(peer.history());
        Member sender = peer.cluster().findByUrl(url);
        if (sender == null
                || own.removed.contains(sender.getID())
                || !comparison.isRelated()
                || comparison.relation() != Relation.DIVERGED
                || comparison.isSuccessor()) {
            return null;
        }
        boolean losesNothing =
                comparison.lacksRevisions() && !comparison.reversed().lacksRevisions();
        boolean isOutdated = own.members.contains(sender.getID())
                // The quorum was rolled back, and this peer was not. Once the quorum has changes, it outranks the peer.
                ? isEarly && peer instanceof PeerState.NoQuorum && losesNothing
                // The peer has joined this member after the point to which this member was rolled back.
                : (peer.hasRemovedSender() || peer.cluster().members().stream().anyMatch(any -> any.getID() == self))
                        && (peer instanceof PeerState.Quorum || own.voters == 1 || losesNothing);
        return isOutdated ? toFinding(comparison, url) : null;
    }

    Outdated toFinding(Comparison comparison, ServerUrl peer) {
        return new Outdated(
                "",
                comparison.other().revision(),
                describe(comparison, "the member at " + peer),
                "To join that member, "
                        + (isAuto
                                ? "restart this one with " + setAside(comparison)
                                        + ", which keeps its data in member.removed"
                                : "move the data directory of this one aside, and replace it (member remove, member add)")
                        + ". To continue with this data instead, stop the other members, move their data directories"
                        + " aside, and restart this one with --force-new-cluster");
    }

    private static String describe(Comparison comparison, String other) {
        return "this member does not continue the history of " + other + ": "
                + comparison.describe("this member", other);
    }

    private static String setAside(Comparison comparison) {
        return "--set-aside=" + comparison.nameDifference();
    }
}
