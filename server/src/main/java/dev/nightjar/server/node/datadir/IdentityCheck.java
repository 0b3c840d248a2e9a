/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.node.datadir;

import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.consensus.MemberId;
import dev.nightjar.core.cluster.MemberRegistry;
import dev.nightjar.server.node.datadir.PeerIdentities.Hello;
import dev.nightjar.server.node.datadir.PeerIdentities.Run;
import dev.nightjar.server.node.datadir.PeerIdentities.TermStart;
import dev.nightjar.server.peer.Handshake;
import dev.nightjar.server.peer.PeerException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a member that has lost its data from voting or acknowledging entries. Thread-safe.
 *
 * <p>Such a member cannot detect the loss itself, so its peers do. Both ends of every connection exchange a hello
 * before any request, and durably record a new peer before they use the connection. This needs neither a leader nor a
 * current log. A member stops if a peer has recorded it with another incarnation (its directory was wiped) or with a
 * run that its {@link PeerIdentities} lacks (its directory is an older copy). There are two exceptions:
 *
 * <ul>
 *   <li>A member that has never had a leader defers to one that has, because it may have recorded only the wiped
 *       successor.
 *   <li>A cluster restored from a snapshot may reuse its IDs. Its members reject survivors of the old cluster, and stop
 *       only if those are a majority before the restored cluster has had a leader.
 * </ul>
 *
 * <p>If no running peer has a record from before the loss, the history may fork. Members of different branches reject
 * each other, and a member stops when it connects to a branch that has a leader, unless it has a different leader
 * itself.
 */
public final class IdentityCheck implements Handshake {
    private static final Logger LOG = LoggerFactory.getLogger(IdentityCheck.class);

    /** Bounds {@link #rejected}, because any client of the peer port can claim any member ID. */
    private static final int MAX_REJECTED = 100;

    private final MemberId self;
    private final PeerIdentities identities;
    private final MemberRegistry registry;
    private final Supplier<@Nullable MemberId> leader;
    private final Consumer<Throwable> stop;

    // The remaining fields are guarded by this.
    private final Set<Long> oldClusterMembers = new HashSet<>();

    /** Peers whose rejection has been logged; they retry several times a second. */
    private final Set<Long> rejected = new HashSet<>();

    /** Completes when every recorded incarnation is on disk. */
    private CompletableFuture<Void> saved = CompletableFuture.completedFuture(null);

    private boolean lost;

    /** @param stop receives the cause if this member must stop */
    public IdentityCheck(
            MemberId self,
            PeerIdentities identities,
            MemberRegistry registry,
            Supplier<@Nullable MemberId> leader,
            Consumer<Throwable> stop) {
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
        return localHello().encode();
    }

    private Hello localHello() {
        identities.removePeers(registry.removed().keySet());
        Hello hello = identities.toHello(leader.get() != null);
        for (Member member : registry.all()) {
            if (member.getClientURLsCount() > 0) {
                hello.runs().putIfAbsent(member.getID(), Run.UNKNOWN);
            }
        }
        hello.runs().put(self.value(), identities.currentRun());
        return hello;
    }

    @Override
    public synchronized CompletableFuture<Void> verify(MemberId peer, ByteBuffer hello, boolean confirmed)
            throws PeerException {
        if (lost) {
            throw rejection("member " + self + " has lost its data");
        }
        if (!hello.hasRemaining()) {
            return CompletableFuture.completedFuture(null); // an older version sends no hello
        }
        Hello remote = decode(peer, hello);
        Hello local = localHello();
        checkSelf(peer, local, remote);
        if (isReplaced(peer, remote, local)) {
            throw reject(peer, "member " + peer + " has a different data directory than before");
        }
        TermStart fork = local.conflictWith(remote);
        if (fork != null) {
            String reason = "members " + self + " and " + peer + " applied different entries in term " + fork.term()
                    + ": they have different histories";
            // The term may have been replayed only after an earlier connection to the other branch was accepted.
            boolean outvoted = !local.hasLeader() || peer.equals(leader.get());
            throw remote.hasLeader() && outvoted ? stop(reason) : reject(peer, reason);
        }
        rejected.remove(peer.value());
        record(peer, local, remote, confirmed);
        return saved;
    }

    private static Hello decode(MemberId peer, ByteBuffer bytes) throws PeerException {
        try {
            Hello hello = Hello.decode(bytes);
            if (hello.runs().getOrDefault(peer.value(), Run.UNKNOWN).incarnation() == 0) {
                throw rejection("the hello does not name its sender");
            }
            return hello;
        } catch (BufferUnderflowException e) {
            throw new PeerException(PeerException.Reason.REFUSED, "the hello is truncated", e);
        }
    }

    /** Returns whether a witness has recorded a member with a data directory other than its current one. */
    private static boolean isReplaced(MemberId member, Hello memberHello, Hello witnessHello) {
        Run known = witnessHello.runs().get(member.value());
        Run actual = memberHello.runs().getOrDefault(member.value(), Run.UNKNOWN);
        if (known == null || known.incarnation() == actual.incarnation()) {
            return false;
        }
        return !memberHello.joined() || (known.incarnation() != 0 && witnessHello.joined());
    }

    private void checkSelf(MemberId peer, Hello local, Hello remote) throws PeerException {
        if (isReplaced(self, local, remote)) {
            if (identities.isRestored() && (local.joined() || !addOldClusterMember(peer))) {
                throw reject(peer, "member " + peer + " was not restored from the snapshot");
            }
            throw stop("member " + self + " has already been bootstrapped: member " + peer
                    + " knows it from another data directory");
        }
        Run known = remote.runs().get(self.value());
        if (known != null
                && known.incarnation() == identities.currentRun().incarnation()
                && !identities.includes(known)) {
            identities.discardRun(); // otherwise a restart loop would push the evidence out of the file
            throw stop("the data directory of member " + self + " is an outdated copy: member " + peer
                    + " knows a later start of it");
        }
    }

    /** Counts a peer as a survivor of the old cluster; returns whether those are now at least half of the members. */
    private boolean addOldClusterMember(MemberId peer) {
        List<Member> members = registry.all();
        if (members.stream().anyMatch(member -> member.getID() == peer.value())) {
            oldClusterMembers.add(peer.value());
        }
        return 2 * oldClusterMembers.size() >= members.size();
    }

    /**
     * Records the peer's run and the runs that it reports of other members. A later run of a known peer is recorded
     * only if confirmed, so that neither an outdated copy nor a copy started at another address replaces the record of
     * the original.
     */
    private void record(MemberId peer, Hello local, Hello remote, boolean confirmed) {
        boolean newIncarnation = false;
        boolean newRun = false;
        for (Map.Entry<Long, Run> entry : remote.runs().entrySet()) {
            long member = entry.getKey();
            Run run = entry.getValue();
            boolean direct = member == peer.value();
            if (member == self.value() || run.incarnation() == 0 || !(direct || remote.joined())) {
                continue;
            }
            long known = local.runs().getOrDefault(member, Run.UNKNOWN).incarnation();
            if (known == 0 || (known != run.incarnation() && !local.joined())) {
                newIncarnation |= !registry.removed().containsKey(member) && identities.put(member, run);
            } else if (direct && confirmed) {
                newRun = identities.put(member, run);
            }
        }
        if (newIncarnation) {
            saved = identities.saveAsync();
        } else if (newRun) {
            var _ = identities.saveAsync(); // not awaited: a hung disk must not keep a member from reconnecting
        }
    }

    private PeerException stop(String reason) {
        lost = true;
        var _ = identities.saveAsync().whenComplete((_, _) -> stop.accept(new MemberLostException(reason, null)));
        return rejection(reason);
    }

    private PeerException reject(MemberId peer, String reason) {
        if (rejected.size() < MAX_REJECTED && rejected.add(peer.value())) {
            LOG.atWarn()
                    .addKeyValue("local-member-id", self.toString())
                    .addKeyValue("remote-peer-id", peer.toString())
                    .addKeyValue("error", MemberLostException.withRemedy(reason))
                    .log("rejected peer with lost or foreign data");
        }
        return rejection(reason);
    }

    private static PeerException rejection(String reason) {
        return new PeerException(PeerException.Reason.REFUSED, reason, null);
    }
}
