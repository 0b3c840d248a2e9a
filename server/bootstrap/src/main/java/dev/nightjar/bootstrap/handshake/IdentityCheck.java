/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.handshake;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.nightjar.base.Supervisor;
import dev.nightjar.bootstrap.handshake.PeerIdentities.Hello;
import dev.nightjar.bootstrap.handshake.PeerIdentities.Run;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.consensus.StateMachine.Applied;
import dev.nightjar.peer.Handshake;
import dev.nightjar.peer.PeerChannel;
import dev.nightjar.peer.PeerException;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.state.cluster.MemberRegistry;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Admits only members that share this member's history as peers, and stops this member if it has lost its data or was
 * left behind by a recovery. Thread-safe.
 *
 * <p>IDs derive from flags, so they do not identify a history. Both ends of every connection therefore exchange a hello
 * before any request, and durably record a new peer before Raft uses the connection. This needs neither a leader nor a
 * current log. Any {@link Conflict} rejects the connection, which is all that safety needs. This member also stops if
 * the fault is evidently its own:
 *
 * <ul>
 *   <li>Another member has seen this member with a different data directory or in a later run, and the other member is
 *       not the stale one: it has applied this member's latest term, or this member has never had a leader.
 *   <li>This member's history has forked from that of a voter that knows it and has a leader, and this member has either no leader
 *       or that voter as its leader.
 *   <li>This member has no leader, and at least half of its voters have a leader in a conflicting history. Until a
 *       restored member has had a leader, survivors of the old cluster count even if they have no leader.
 *   <li>This member has no leader, and a cluster that was restored or forced later has a leader and knows this member
 *       with a different data directory.
 *   <li>This member has never had a leader or is its cluster's only voter, and two voters that have a leader have seen
 *       it with a different data directory. This is a wiped member whose flags name none of the current members. One
 *       voter suffices if this member is the only member of its cluster and its store is unused.
 * </ul>
 *
 * <p>A member whose disk is stalled must still accept heartbeats and relay lease renewals. A connection therefore waits
 * only until the data directory of its own peer is durably recorded. Queries carry neither votes nor entries, and do
 * not wait at all.
 *
 * <p>The local membership may be stale. A member without a leader therefore accepts Raft messages, and nothing else,
 * from an unknown peer that knows a data directory of this history.
 */
public final class IdentityCheck implements Handshake {
    private static final Logger LOG = LoggerFactory.getLogger(IdentityCheck.class);

    /** Bounds {@link #rejected}, because any client of the peer port can claim any member ID. */
    private static final int MAX_REJECTED = 100;

    /** One peer that reports a leader is no evidence of a quorum: it may just have resumed from a pause. */
    private static final int MIN_UNKNOWN_WITNESSES = 2;

    /** Why two members cannot be peers. */
    private enum Conflict {
        SELF_REPLACED("member %1$s has already been bootstrapped: member %2$s has seen it with a different data"
                + " directory"),
        PEER_REPLACED("member %2$s has a different data directory than before"),
        UNRELATED("members %1$s and %2$s have seen their peers with different data directories: they have"
                + " different histories"),
        OTHER_INITIAL_STATE(
                "members %1$s and %2$s began with different data: restore all members from the same snapshot, or to the same point of the same backup"),
        SELF_OUTDATED("the data directory of member %1$s is an outdated copy: member %2$s has seen it run with"
                + " newer data"),
        FORKED("members %1$s and %2$s applied different entries: they have different histories"),
        PEER_OUTDATED("the data directory of member %2$s is an outdated copy: member %1$s has seen it run with"
                + " newer data");

        private final String format;

        Conflict(String format) {
            this.format = format;
        }

        String describe(MemberId self, MemberId peer) {
            return format.formatted(self, peer);
        }
    }

    /**
     * A view of this member's store.
     *
     * @param initialDigest identifies the state with which the cluster began
     * @param takeoverIndex the Raft index at which the cluster was last forced or has restored itself, or 0
     * @param isUnused whether no key, user or role has ever been written, and there is no lease
     */
    public record State(
            IntSupplier initialDigest,
            LongSupplier takeoverIndex,
            Supplier<Applied> lastApplied,
            BooleanSupplier isUnused) {}

    private final MemberId self;
    private final PeerIdentities identities;
    private final MemberRegistry registry;
    private final Supplier<@Nullable MemberId> leader;
    private final Predicate<MemberId> isRequired;
    private final State state;
    private final Consumer<Throwable> stop;

    /** The voters that were last seen in a conflicting history that outranks this member's. */
    @GuardedBy("this")
    private final Set<Long> opposingVoters = new HashSet<>();

    /** Voters outside the local membership that have a leader and know this member from another data directory. */
    @GuardedBy("this")
    private final Set<Long> unknownWitnesses = new HashSet<>();

    /** Peers whose rejection has been logged; they retry several times a second. */
    @GuardedBy("this")
    private final Set<Long> rejected = new HashSet<>();

    /** The pending disk writes of newly recorded incarnations, by member ID. Completed writes are removed. */
    @GuardedBy("this")
    private final Map<Long, CompletableFuture<Void>> pendingSaves = new HashMap<>();

    /** See {@link #takeStrangers}. */
    @GuardedBy("this")
    private final Set<ServerUrl> strangers = new HashSet<>();

    @GuardedBy("this")
    private boolean lost;

    /**
     * @param isRequired whether a peer is the leader or a voter according to Raft, which can be ahead of the registry
     * @param stop receives the cause if this member must stop
     */
    public IdentityCheck(
            MemberId self,
            PeerIdentities identities,
            MemberRegistry registry,
            Supplier<@Nullable MemberId> leader,
            Predicate<MemberId> isRequired,
            State state,
            Consumer<Throwable> stop) {
        this.isRequired = isRequired;
        this.state = state;
        this.leader = leader;
        this.self = self;
        this.identities = identities;
        this.registry = registry;
        this.stop = stop;
    }

    /** Records that a leader is known. Must complete before this member publishes itself to the registry. */
    public CompletableFuture<Void> markJoined() {
        return identities.markJoined() ? identities.saveAsync() : CompletableFuture.completedFuture(null);
    }

    @Override
    public ByteBuffer hello() {
        return localHello().encodeForPeer();
    }

    private Hello localHello() {
        identities.removePeers(registry.removed().keySet());
        Hello hello = identities.toHello(
                leader.get() != null, isVoter(self), state.initialDigest.getAsInt(), state.takeoverIndex.getAsLong());
        for (Member member : registry.all()) {
            if (member.getClientURLsCount() > 0) {
                hello.runs().putIfAbsent(member.getID(), Run.UNKNOWN);
            }
        }
        hello.runs().put(self.value(), identities.currentRun());
        return hello;
    }

    @Override
    public synchronized CompletableFuture<Void> verify(
            MemberId peer, PeerChannel channel, ByteBuffer hello, boolean confirmed) throws PeerException {
        if (lost) {
            throw rejection("member " + self + " has lost its data");
        }
        Hello remote = decode(peer, hello);
        Hello local = localHello();
        checkHistory(peer, local, remote);
        if (!confirmed && !isMember(peer) && !mayHaveBeenAdded(peer, local, remote)) {
            throw reject(
                    peer,
                    "rejected unknown peer",
                    "member " + self + " does not know " + peer + " as a member of its cluster");
        }
        rejected.remove(peer.value());
        record(peer, local, remote, confirmed);
        pendingSaves.values().removeIf(CompletableFuture::isDone);
        CompletableFuture<Void> save = pendingSaves.get(peer.value());
        return save == null || channel == PeerChannel.QUERIES ? CompletableFuture.completedFuture(null) : save;
    }

    @Override
    public synchronized boolean onRejected(MemberId peer, ByteBuffer hello, boolean removed) {
        MemberId currentLeader = leader.get();
        boolean mayBeRemoved = removed && (currentLeader == null || currentLeader.equals(peer));
        if (lost || !hello.hasRemaining()) {
            return mayBeRemoved;
        }
        try {
            Hello remote = decode(peer, hello);
            Hello local = localHello();
            if (mayBeRemoved && remote.hasLeader() && findIncarnationConflict(peer, local, remote) == null) {
                return true;
            }
            checkHistory(peer, local, remote);
        } catch (PeerException e) {
            LOG.debug("member {} rejected a connection and is not acceptable as a peer either", peer, e);
        }
        return false;
    }

    @Override
    public synchronized void onCallerRejected(MemberId peer, ByteBuffer hello, List<ServerUrl> urls) {
        try {
            if (!isMember(peer)
                    && !registry.removed().containsKey(peer.value())
                    && localHello().agreesOn(self.value(), decode(peer, hello))) {
                strangers.addAll(urls.subList(0, Math.min(urls.size(), MAX_REJECTED - strangers.size())));
            }
        } catch (PeerException e) {
            LOG.debug("member {} was rejected and has sent no valid handshake", peer, e);
        }
    }

    /**
     * Returns the peer URLs of the callers since the last call that know this member's data directory, although this
     * member has never known them. They may have joined it after the point to which it was rolled back.
     */
    public synchronized Set<ServerUrl> takeStrangers() {
        Set<ServerUrl> taken = Set.copyOf(strangers);
        strangers.clear();
        return taken;
    }

    @Override
    public boolean admits(MemberId peer, PeerChannel channel) {
        return isMember(peer)
                || switch (channel) {
                    case LOG, CONTROL, FILES -> leader.get() == null || peer.equals(leader.get());
                    case WRITES, URGENT, QUERIES -> false;
                };
    }

    private boolean isMember(MemberId peer) {
        return registry.find(peer.value()) != null || isRequired.test(peer);
    }

    private boolean isVoter(MemberId member) {
        Member registered = registry.find(member.value());
        return registered != null && !registered.getIsLearner();
    }

    /** The registry alone does not tell, because a member that joins starts with an empty one. */
    private boolean isOnlyMember() {
        MemberId currentLeader = leader.get();
        return registry.all().size() <= 1
                && isRequired.test(self)
                && (currentLeader == null || currentLeader.equals(self));
    }

    private long voterCount() {
        return registry.all().stream().filter(member -> !member.getIsLearner()).count();
    }

    /** Returns whether an unknown peer may have been added by entries that this member has yet to apply. */
    private static boolean mayHaveBeenAdded(MemberId peer, Hello local, Hello remote) {
        if (local.hasLeader()) {
            return local.agreesOn(peer.value(), remote); // otherwise the peer retries until its addition is applied
        }
        return local.sharesIncarnation(remote) || (!local.joined() && remote.joined());
    }

    private static Hello decode(MemberId peer, ByteBuffer bytes) throws PeerException {
        try {
            Hello hello = Hello.decodeFromPeer(bytes);
            if (hello.runOf(peer.value()).incarnation() == 0) {
                throw rejection("the peer's handshake does not identify its sender");
            }
            return hello;
        } catch (BufferUnderflowException e) {
            throw new PeerException(PeerException.Reason.REFUSED, "the peer's handshake is missing or truncated", e);
        }
    }

    /**
     * Returns whether a witness has recorded a member with a data directory other than its current one. A witness that
     * has never had a leader defers to a member that has, because it may have recorded only the wiped successor.
     */
    private static boolean isReplaced(MemberId member, Hello memberHello, Hello witnessHello) {
        Run known = witnessHello.runs().get(member.value());
        Run actual = memberHello.runOf(member.value());
        if (known == null || known.incarnation() == actual.incarnation()) {
            return false;
        }
        return !memberHello.joined() || (known.incarnation() != 0 && witnessHello.joined());
    }

    private @Nullable Conflict findIncarnationConflict(MemberId peer, Hello local, Hello remote) {
        if (isReplaced(self, local, remote)) {
            return Conflict.SELF_REPLACED;
        }
        if (isReplaced(peer, remote, local)) {
            return Conflict.PEER_REPLACED;
        }
        return local.joined() && remote.joined() && local.isUnrelatedTo(remote) ? Conflict.UNRELATED : null;
    }

    private @Nullable Conflict findConflict(MemberId peer, Hello local, Hello remote) {
        Conflict conflict = findIncarnationConflict(peer, local, remote);
        if (conflict != null) {
            return conflict;
        }
        if (local.hasOtherInitialStateThan(remote)) {
            return Conflict.OTHER_INITIAL_STATE;
        }
        Applied applied = state.lastApplied.get();
        if (local.conflictsWith(remote)
                || remote.terms().stream().anyMatch(start -> applied.conflictsWith(start.index(), start.term()))) {
            return Conflict.FORKED;
        }
        if (local.agreesOn(self.value(), remote) && !identities.includes(remote.runOf(self.value()))) {
            return Conflict.SELF_OUTDATED;
        }
        return remote.runOf(peer.value()).isOutdatedBy(local.runOf(peer.value())) ? Conflict.PEER_OUTDATED : null;
    }

    /** Throws if the two members are in conflict, and stops this one if it is at fault. */
    @GuardedBy("this")
    private void checkHistory(MemberId peer, Hello local, Hello remote) throws PeerException {
        opposingVoters.remove(peer.value());
        Conflict conflict = findConflict(peer, local, remote);
        if (conflict == null) {
            return;
        }
        String reason = conflict.describe(self, peer);
        // A voter that no longer knows this member has been rolled back. Unless an operator has forced it since, it
        // stops when it has compared the histories.
        boolean hasForgottenSelf = conflict == Conflict.FORKED
                && local.agreesOn(peer.value(), remote)
                && !local.agreesOn(self.value(), remote)
                && remote.takeoverIndex() <= local.takeoverIndex();
        boolean atFault = switch (conflict) {
            case SELF_REPLACED, SELF_OUTDATED ->
                isCredibleWitness(peer, local, remote) || isOutnumbered(peer, local, remote);
            // The term may have been replayed only after an earlier connection to the other branch was accepted.
            case FORKED ->
                isVoter(peer)
                        && local.agreesOn(peer.value(), remote)
                        && remote.hasLeader()
                        && (!local.hasLeader() || peer.equals(leader.get()));
            case PEER_REPLACED, PEER_OUTDATED, UNRELATED, OTHER_INITIAL_STATE -> false;
        };
        if (hasForgottenSelf || (!atFault && !isOutvoted(peer, conflict, local, remote))) {
            throw reject(
                    peer,
                    "rejected a peer that has lost its data or has a different history",
                    conflict == Conflict.SELF_REPLACED
                            ? "member " + peer + " belongs to a different history, in which member " + self
                                    + " has a different data directory"
                            : reason);
        }
        if (conflict == Conflict.SELF_OUTDATED) {
            identities.discardRun(); // otherwise a restart loop would push the evidence out of the file
        }
        if (atFault || !local.joined() || conflict == Conflict.SELF_OUTDATED) {
            throw stop(reason);
        }
        throw stop("the cluster was rebuilt or restored without member " + self + ": they have different histories."
                + " If that was not intended, back up this data directory, which may hold the only copy of the data");
    }

    /** Returns whether a peer's report that this member has lost data is sufficient on its own. */
    private boolean isCredibleWitness(MemberId peer, Hello local, Hello remote) {
        if (local.joined()) {
            return isMember(peer) && remote.hasLatestTermOf(local);
        }
        // A member that joins with an empty directory knows nobody yet. A restored one is meant to reuse its ID.
        boolean joining = registry.all().isEmpty() && !isRequired.test(self);
        return !identities.isRestored() && (joining || isMember(peer));
    }

    /** Counts an unknown witness; returns whether a live cluster still counts on this member, which is on its own. */
    @GuardedBy("this")
    private boolean isOutnumbered(MemberId peer, Hello local, Hello remote) {
        boolean alone = !local.joined() || voterCount() <= 1;
        boolean isWitness = alone && !identities.isRestored() && remote.voter();
        if (isWitness && isOnlyMember() && state.isUnused.getAsBoolean()) {
            return true; // stopping loses nothing, whereas serving might hide the cluster's data
        }
        if (isWitness && remote.hasLeader()) {
            unknownWitnesses.add(peer.value());
        } else {
            unknownWitnesses.remove(peer.value());
        }
        return unknownWitnesses.size() >= MIN_UNKNOWN_WITNESSES;
    }

    /** Counts a conflicting peer; returns whether this member's cluster has a successor or too few voters left. */
    @GuardedBy("this")
    private boolean isOutvoted(MemberId peer, Conflict conflict, Hello local, Hello remote) {
        if (local.hasLeader()) {
            opposingVoters.clear();
            return false;
        }
        if (conflict == Conflict.SELF_REPLACED
                && remote.hasLeader()
                && remote.takeoverIndex() > local.takeoverIndex()) {
            return true;
        }
        boolean outranks = remote.hasLeader() || (conflict == Conflict.SELF_REPLACED && !local.joined());
        if (!outranks || !isVoter(peer)) {
            return false;
        }
        opposingVoters.add(peer.value());
        opposingVoters.removeIf(voter -> !isVoter(new MemberId(voter)));
        return 2L * opposingVoters.size() >= voterCount();
    }

    /**
     * Records the peer's run and the runs that it reports of other members. A later run of a known peer is recorded
     * only if confirmed, so that neither an outdated copy nor a copy started at another address replaces the record of
     * the original.
     */
    @GuardedBy("this")
    private void record(MemberId peer, Hello local, Hello remote, boolean confirmed) {
        List<Long> newMembers = new ArrayList<>();
        boolean newRun = false;
        for (Map.Entry<Long, Run> entry : remote.runs().entrySet()) {
            long member = entry.getKey();
            Run run = entry.getValue();
            boolean direct = member == peer.value();
            if (member == self.value() || run.incarnation() == 0 || !(direct || remote.joined())) {
                continue;
            }
            long known = local.runOf(member).incarnation();
            if (known == 0 || (known != run.incarnation() && !local.joined())) {
                if (!registry.removed().containsKey(member) && identities.put(member, run)) {
                    newMembers.add(member);
                }
            } else if (direct && confirmed) {
                newRun = identities.put(member, run);
            }
        }
        if (newRun || !newMembers.isEmpty()) {
            CompletableFuture<Void> save = identities.saveAsync();
            newMembers.forEach(member -> pendingSaves.put(member, save));
        }
    }

    @GuardedBy("this")
    private PeerException stop(String reason) {
        lost = true;
        Supervisor.observe(
                identities.saveAsync().whenComplete((_, _) -> stop.accept(new MemberLostException(reason, null))));
        return rejection(reason);
    }

    @GuardedBy("this")
    private PeerException reject(MemberId peer, String message, String reason) {
        if (rejected.size() < MAX_REJECTED && rejected.add(peer.value())) {
            LOG.atWarn()
                    .addKeyValue("local-member-id", self.toString())
                    .addKeyValue("remote-peer-id", peer.toString())
                    .addKeyValue("error", reason)
                    .log(message);
        }
        return rejection(reason);
    }

    private static PeerException rejection(String reason) {
        return new PeerException(PeerException.Reason.REFUSED, reason, null);
    }
}
