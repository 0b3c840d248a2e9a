/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.standby.policy;

import dev.nightjar.base.FenceIds;
import dev.nightjar.proto.internal.StandbyState;
import dev.nightjar.proto.v1.SourceAddress;
import dev.nightjar.proto.v1.SourceAddress.Outcome;
import dev.nightjar.proto.v1.StandbyStatus;
import dev.nightjar.proto.v1.StandbyStatus.State;
import dev.nightjar.standby.policy.ModelSource.Link;
import dev.nightjar.standby.policy.ModelSource.Node;
import dev.nightjar.standby.policy.OperationResult.Done;
import dev.nightjar.standby.policy.OperationResult.Failed;
import dev.nightjar.standby.policy.OperationResult.SourceStatus;
import dev.nightjar.standby.policy.OperationResult.StreamEnd;
import dev.nightjar.standby.policy.OperationResult.Verdict;
import dev.nightjar.standby.policy.StandbyAction.HashTarget;
import dev.nightjar.standby.policy.StandbyAction.Operation;
import dev.nightjar.standby.policy.StandbyEvent.Request;
import dev.nightjar.state.cluster.StandbyRegistry;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@link StandbyPolicy} against a {@link ModelSource} in simulated time. It takes the place of {@code
 * OperationRunner} and of the Raft log, injects faults, and throws an {@link AssertionError} when a rule is broken:
 *
 * <ul>
 *   <li>Two clusters never accept writes, and no lease expires early, unless force was used on a silent source.
 *   <li>The copy never mixes two histories, and halts only if the source was restored or replaced.
 *   <li>The source is never asked for a long backlog, a hash that stops its writes, or frequent snapshots or logins.
 *   <li>Once the faults end, the standby follows again, can be promoted, and detaches from the stopped source.
 * </ul>
 */
final class StandbySimulation {

    /** A fault of release 0.4.0, which is undone by changing what the policy is told. */
    enum PastFault {
        NONE,
        WATCH_FROM_ANY_DISTANCE,
        REJECTION_COUNTS_AS_SILENCE,
        ONLY_ENDPOINTS_ARE_TRIED,
        FENCE_OF_ANOTHER_STANDBY_IS_IGNORED,
        RESTART_ENDS_THE_BACKOFF
    }

    private static final long TICK = 200;
    private static final long CALL_TIMEOUT = 5000;
    private static final long FAULT_MILLIS = Duration.ofMinutes(3).toMillis();
    private static final long RECOVERY_MILLIS = Duration.ofMinutes(40).toMillis();
    private static final long OTHER_FENCE = 777;

    // What etcd's clients would notice. The policy's own limits are lower, and it may act on a poll that is a second
    // old.
    private static final long HARMFUL_REVISIONS = 30_000;
    private static final long HARMFUL_BYTES = 100 << 20;

    private record Timer(long at, long order, Runnable action) {}

    private final SplittableRandom random;
    private final PastFault pastFault;
    private final ModelSource source;
    private final String endpoints;
    private final Queue<Timer> timers =
            new PriorityQueue<>(Comparator.comparingLong(Timer::at).thenComparingLong(Timer::order));
    private final Queue<Object> trace = new ArrayDeque<>();
    private long now;
    private long timerCount;

    // The environment.
    private boolean faulty = true;
    private int writesPerTick;
    private long bytesPerWrite = 100;
    private boolean slowWatch;
    private boolean killsDownloads;
    private boolean restored;
    private boolean otherStandbyWrites;
    private long authRevision = 1;

    // What the standby has in its log and store.
    private StandbyState logged;
    private long revision = 1;
    private long compactedRevision = -1;
    private int branch;
    private long heldLeases = 3;
    private @Nullable String shortage;

    /** Commands whose outcome the policy does not know. */
    private final List<Runnable> uncertain = new ArrayList<>();

    // The leader.
    private Leader leader;
    private @Nullable Request request;
    private StandbyAction.@Nullable Respond response;

    // Evidence for the checks.
    private boolean silentAtLastAttempt;
    private long lastSeenRunningAt;
    private int logins;
    private int excusedLogins;
    private int downloadsWithoutRest;
    private long firstDownloadAt;

    StandbySimulation(long seed, PastFault pastFault) {
        this.pastFault = pastFault;
        random = new SplittableRandom(seed);
        source = new ModelSource(random.nextBoolean() ? 1 : 3, random.nextBoolean() ? 1 << 20 : 300 << 20);
        endpoints = source.nodes.stream()
                .limit(random.nextBoolean() ? 1 : 3)
                .map(Node::url)
                .collect(Collectors.joining(","));
        logged = StandbyState.newBuilder()
                .setStatus(
                        StandbyStatus.newBuilder().setState(State.BOOTSTRAPPING).setSource(endpoints))
                .build();
        leader = new Leader();
    }

    /** Returns the state when the faults ended. */
    StandbyStatus run() {
        after(0, this::tick);
        after(random.nextLong(10_000), this::injectFault);
        runUntil("the end of the faults", () -> now >= FAULT_MILLIS);
        StandbyStatus reached = logged.getStatus();
        heal();
        runUntil("a response", () -> request == null);
        if (isReadOnly() && !source.replaced) {
            recover();
        }
        if (state() == State.PROMOTED && !source.replaced) {
            runUntil(
                    "a fenced source",
                    () -> !source.acceptsWrites() && logged.getStatus().getFenced());
            source.nodes.forEach(node -> setLink(node, Link.STOPPED));
            runUntil("the release of the leases", () -> state() == State.DETACHED && heldLeases == 0);
        }
        return reached;
    }

    private void recover() {
        long healedAt = now;
        runUntil("the end of failed promotions", () -> source.fences.stream().allMatch(id -> id == OTHER_FENCE));
        check(now - healedAt < 20_000, "a failed promotion has left its fence for too long");
        runUntil("an exact copy or a halt", () -> state() == State.HALTED || isExact());
        if (otherStandbyWrites && state() == State.FOLLOWING) {
            runUntil("a report of the other fence", () -> {
                StandbyStatus status = logged.getStatus();
                return status.getState() == State.HALTED
                        || (status.getFencedByOther() && !status.getError().isEmpty());
            });
        }
        boolean halted = state() == State.HALTED;
        submit(halted ? Request.FORCE : Request.PROMOTE);
        runUntil("a response", () -> request == null);
        check(
                isReadOnly() == otherStandbyWrites || (!halted && state() == State.HALTED),
                "the last promotion has ended with " + response);
    }

    private boolean isExact() {
        return leader.streaming
                && leader.watch != null
                && leader.watch.end == null // a watch that broke during a download is noticed only after it
                && revision == source.revision
                && compactedRevision == source.compactedRevision
                && logged.getPasswordRevision() == authRevision
                && logged.getMembersList().equals(source.status(false).members())
                && (otherStandbyWrites || logged.getStatus().getError().isEmpty());
    }

    private void runUntil(String expected, BooleanSupplier condition) {
        long deadline = now + RECOVERY_MILLIS;
        while (!condition.getAsBoolean()) {
            check(now < deadline, "timed out waiting for " + expected);
            Timer next = timers.remove();
            now = next.at;
            next.action.run();
        }
    }

    private void after(long delay, Runnable action) {
        timers.add(new Timer(now + delay, timerCount++, action));
    }

    private boolean chance(double probability) {
        return faulty && random.nextDouble() < probability;
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private void log(Object entry) {
        if (trace.size() == 80) {
            trace.remove();
        }
        trace.add(List.of(now, entry));
    }

    private void check(boolean holds, String violation) {
        if (!holds) {
            throw new AssertionError(violation + "\n" + logged.getStatus() + "after:\n"
                    + trace.stream()
                            .map(entry -> entry.toString().replaceAll("\\s+", " "))
                            .collect(Collectors.joining("\n")));
        }
    }

    private State state() {
        return logged.getStatus().getState();
    }

    private boolean isReadOnly() {
        return StandbyRegistry.isReadOnly(state());
    }

    // ---- The environment

    private void tick() {
        source.write(writesPerTick, bytesPerWrite);
        leader.tick();
        after(TICK, this::tick);
    }

    private void injectFault() {
        if (!faulty) {
            return;
        }
        int fault = random.nextInt(40);
        log("fault " + fault);
        switch (fault) {
            case 0, 1, 2 -> setLink(pick(source.nodes), pick(List.of(Link.values())));
            case 3, 4, 5, 6 -> {
                Link link = pick(List.of(Link.values()));
                source.nodes.forEach(node -> setLink(node, link));
            }
            case 7, 8, 9, 10, 11, 12 -> source.nodes.forEach(node -> setLink(node, Link.WORKS));
            case 13, 14 -> kill(random.nextBoolean() ? 0 : random.nextLong(60_000));
            case 15, 16, 17 -> {
                writesPerTick = pick(List.of(0, 1, 20, 1000));
                bytesPerWrite = writesPerTick == 1 ? pick(List.of(100, 1 << 20)) : 1000;
            }
            case 18, 19, 20 -> source.compact(source.revision - random.nextInt(50));
            case 21 -> slowWatch = !slowWatch;
            case 22 -> shortage = shortage == null ? "full" : null;
            case 23 -> authRevision += source.acceptsWrites() ? 1 : 0;
            case 24 -> changeMembers();
            case 25 -> Collections.rotate(source.nodes, 1);
            case 26 -> restoreOrReplace();
            case 27 -> promoteOtherStandby();
            case 28 -> source.fences.removeIf(id -> id != OTHER_FENCE); // a job runs "alarm disarm"
            case 29 -> killsDownloads = !killsDownloads;
            case 30 -> leader.endWatch(StreamEnd.RESPONSE_TOO_LARGE);
            case 31, 32 -> submit(Request.PROMOTE);
            case 33, 34, 35, 36 -> submit(Request.FORCE);
            case 37 -> submit(Request.VERIFY);
            default -> {}
        }
        after(random.nextLong(random.nextBoolean() ? 1000 : 12_000), this::injectFault);
    }

    private void setLink(Node node, Link link) {
        log(node.url() + " " + link);
        node.link = link;
    }

    /** A member that was added while the standby was away cannot be known to it. */
    private boolean isKnown(Node node) {
        return endpoints.contains(node.url()) || logged.getMembersList().contains(node.member);
    }

    private void changeMembers() {
        if (source.acceptsWrites() && !source.nodes.removeIf(node -> node.member.getID() > 3)) {
            source.addMember();
        }
    }

    private void restoreOrReplace() {
        if (isReadOnly() && source.fences.isEmpty()) {
            restored = true;
            source.replaced |= random.nextInt(4) == 0;
            source.restore(source.revision - random.nextInt(100));
            leader.onSourceRestart();
        }
    }

    /** It follows the same protocol: it raises its fence, and takes over unless it finds another. */
    private void promoteOtherStandby() {
        if (source.acceptsWrites() && isReadOnly()) {
            source.fences.add(OTHER_FENCE);
            after(random.nextLong(500), () -> {
                otherStandbyWrites = source.fences.size() == 1 && isReadOnly();
                source.fences.removeIf(id -> id == OTHER_FENCE && !otherStandbyWrites);
            });
        }
    }

    private void submit(Request next) {
        if (request == null && leader.alive && state() != State.BOOTSTRAPPING && state() != State.DETACHED) {
            request = next;
            excusedLogins += 3;
            leader.deliver(next);
        }
    }

    /** Ends the term. The next leader has applied every command that will ever take effect. */
    private void kill(long downtime) {
        if (leader.alive) {
            log("killed");
            leader.alive = false;
            request = null;
            resolveUncertainCommands();
            after(downtime, () -> {
                excusedLogins += 8;
                if (pastFault == PastFault.RESTART_ENDS_THE_BACKOFF) {
                    logged = logged.toBuilder().clearDownloads().build();
                }
                leader = new Leader();
            });
        }
    }

    private void resolveUncertainCommands() {
        uncertain.stream().filter(_ -> random.nextBoolean()).forEach(Runnable::run);
        uncertain.clear();
    }

    private void heal() {
        faulty = false;
        source.nodes.forEach(node -> setLink(node, Link.WORKS));
        writesPerTick = 0;
        slowWatch = false;
        killsDownloads = false;
        shortage = null;
        long late = now + 11_000;
        runUntil("late requests", () -> now > late && leader.alive);
    }

    // ---- The log

    private void setState(StandbyState next) {
        StandbyStatus status = next.getStatus();
        if (status.getState() == State.HALTED) {
            check(restored, "halted although the source continues the data");
        } else if (isReadOnly() && status.getState() == State.PROMOTED) {
            check(!status.getFenced() || !otherStandbyWrites, "two standbys have taken over");
            check(status.getFenced() || (status.getForced() && silentAtLastAttempt), "forced while the source lives");
            // If the fence is removed while the promotion is being logged, further changes can arrive first.
            long surplus = revision - status.getPromotedRevision();
            boolean unfenced = !source.fences.contains(next.getLastFence());
            check(status.getForced() || surplus == 0 || (surplus > 0 && unfenced), "promoted at another revision");
        } else if (state() == State.PROMOTED && status.getState() == State.DETACHED) {
            check(silentAtLastAttempt, "detached while the source lives");
        }
        check(isReadOnly() || !StandbyRegistry.isReadOnly(status.getState()), "a promotion was taken back");
        check(state() != State.HALTED || status.getState() == State.HALTED || status.getForced(), "a halt has ended");
        logged = next;
    }

    private void copy(long toRevision, int toBranch) {
        if (isReadOnly() && state() != State.HALTED) {
            revision = toRevision;
            branch = toBranch;
        }
    }

    private boolean continuesCopy() {
        return source.branchOf(revision) == branch;
    }

    // ---- The leader

    /** One term: the policy, and what {@code OperationRunner} would hold. */
    private final class Leader {
        private final long startedAt = now;
        private final StandbyPolicy policy;
        private boolean streaming;
        private boolean alive = true;
        private @Nullable Node member;

        /** Changes when the calls in flight fail. */
        private int epoch;

        private @Nullable Watch watch;

        /** Whether the last poll has found the source fenced at the standby's revision. */
        private boolean drained;

        Leader() {
            policy = new StandbyPolicy(endpoints, FenceIds.random(random), local());
        }

        private LocalState local() {
            return new LocalState(
                    now - startedAt,
                    logged,
                    revision,
                    compactedRevision,
                    watch == null ? 0 : watch.received,
                    shortage,
                    heldLeases,
                    0);
        }

        void deliver(StandbyEvent event) {
            if (!alive) {
                return;
            }
            if (!(event instanceof StandbyEvent.Tick)) {
                log(event);
            }
            StandbyPolicy.Decision decision = policy.decide(event, local());
            streaming = decision.status().streaming();
            for (StandbyAction action : decision.actions()) {
                log(action);
                carryOut(action);
            }
            if (!decision.actions().isEmpty() && chance(request == null ? 0.002 : 0.02)) {
                kill(random.nextLong(2000));
            }
        }

        void tick() {
            if (alive && watch != null) {
                watch.tick();
            }
            deliver(new StandbyEvent.Tick());
        }

        /** A channel without calls may connect again unnoticed. */
        void onSourceRestart() {
            epoch++;
            endWatch(lost());
        }

        void endWatch(OperationResult result) {
            if (watch != null && watch.end == null) {
                watch.end = result;
            }
        }

        private void carryOut(StandbyAction action) {
            switch (action) {
                case StandbyAction.Disconnect _ -> {
                    member = null;
                    onSourceRestart();
                }
                case StandbyAction.StopWatch _ -> endWatch(StreamEnd.BEHIND);
                case StandbyAction.Respond respond -> {
                    check(request != null, "a response without a request");
                    check(respond.refusal() != null || request == Request.VERIFY || !isReadOnly(), "a false success");
                    request = null;
                    response = respond;
                }
                case StandbyAction.Command command -> commit(command);
                case StandbyAction.Connect connect ->
                    after(random.nextLong(1, 200), () -> complete(connect, connect()));
                case StandbyAction.Follow follow -> follow(follow);
                case Operation operation -> call(operation);
            }
        }

        private void complete(Operation operation, OperationResult result) {
            deliver(new StandbyEvent.Completed(operation, result));
        }

        private static OperationResult lost() {
            return new Failed(FailureKind.TRANSIENT, "no response");
        }

        private static OperationResult diverged() {
            return Failed.diverged("it differs");
        }

        private void commit(StandbyAction.Command command) {
            checkProposal(command);
            Runnable effect = () -> apply(command);
            uncertain.add(effect);
            after(random.nextLong(1, 30), () -> {
                if (alive && chance(0.01)) {
                    complete(command, lost());
                } else if (alive) {
                    uncertain.remove(effect);
                    resolveUncertainCommands();
                    complete(command, Done.of(apply(command)));
                }
            });
        }

        private void checkProposal(StandbyAction.Command command) {
            if (command instanceof StandbyAction.Save(StandbyState before, StandbyState next)) {
                State to = next.getStatus().getState();
                if (before.getStatus().getState() == State.PROMOTING && to == State.PROMOTED) {
                    check(drained, "promoted without an exact copy of the fenced source");
                    check(next.getPasswordRevision() == authRevision || source.fences.isEmpty(), "old passwords");
                } else if (before.getStatus().getState() == State.PROMOTED && to == State.DETACHED) {
                    check(
                            request == Request.FORCE || now - lastSeenRunningAt >= 10_000,
                            "detached from a source that may run");
                }
            }
        }

        private boolean apply(StandbyAction.Command command) {
            switch (command) {
                case StandbyAction.Settle _ -> {}
                case StandbyAction.Save(StandbyState expected, StandbyState next) -> {
                    if (!logged.equals(expected)) {
                        return false;
                    }
                    setState(next);
                }
                case StandbyAction.Compact(long to) -> {
                    check(to <= revision, "compacted a future revision");
                    compactedRevision = Math.max(compactedRevision, to);
                }
                case StandbyAction.Force(StandbyState next) -> setState(next);
                case StandbyAction.ReleaseLeases _ -> {
                    check(!isReadOnly() && silentAtLastAttempt, "leases expire while the source lives");
                    heldLeases = 0;
                }
            }
            return true;
        }

        private boolean works(Node node) {
            return node.link == Link.WORKS && source.nodes.contains(node) && source.hasQuorum() && !source.replaced;
        }

        /** Returns a usable member, and a follower if possible. */
        private @Nullable Node choose() {
            return source.nodes.reversed().stream()
                    .filter(node -> endpoints.contains(node.url()) || (logged.getLastFence() != 0 && isKnown(node)))
                    .filter(this::works)
                    .findFirst()
                    .orElse(null);
        }

        private OperationResult connect() {
            if (!alive) {
                return lost();
            }
            boolean answers = source.nodes.stream()
                    .anyMatch(node -> isKnown(node) && (node.link == Link.WORKS || node.link == Link.REJECTS));
            logins += answers ? 1 : 0;
            excusedLogins += answers && isReadOnly() && logged.getLastFence() != 0 ? 1 : 0; // it looks for its fence
            check(logins - excusedLogins <= 20 + now / (isReadOnly() ? 10_000 : 4000), "too many logins");
            member = choose();
            silentAtLastAttempt =
                    source.replaced || source.nodes.stream().allMatch(node -> node.link.isSilent() || !isKnown(node));
            if (source.replaced || source.nodes.stream().anyMatch(node -> node.link != Link.STOPPED && isKnown(node))) {
                lastSeenRunningAt = now;
            }
            if (member != null) {
                return new OperationResult.Connected(pastFault != PastFault.WATCH_FROM_ANY_DISTANCE);
            }
            List<SourceAddress> tried = SourceAddresses.of(logged).stream()
                    .filter(address ->
                            pastFault != PastFault.ONLY_ENDPOINTS_ARE_TRIED || endpoints.contains(address.getUrl()))
                    .map(address ->
                            address.toBuilder().setOutcome(outcomeOf(address)).build())
                    .toList();
            boolean rejected = source.nodes.stream().anyMatch(node -> node.link == Link.REJECTS);
            return new OperationResult.Unreachable(
                    source.replaced
                            ? Failed.diverged("another cluster")
                            : rejected && random.nextBoolean()
                                    ? new Failed(FailureKind.REFUSED, "rejected")
                                    : new Failed(FailureKind.TRANSIENT, "unavailable"),
                    tried);
        }

        private Outcome outcomeOf(SourceAddress address) {
            if (source.replaced) {
                return address.getPeer() ? Outcome.RESPONDED : Outcome.OTHER_CLUSTER;
            }
            Link link = source.nodes.stream()
                    .filter(node -> address.getUrl().contains(node.member.getName()))
                    .map(node -> node.link)
                    .findAny()
                    .orElse(Link.STOPPED);
            return switch (link) {
                case WORKS -> Outcome.RESPONDED;
                case REJECTS ->
                    pastFault == PastFault.REJECTION_COUNTS_AS_SILENCE ? Outcome.UNREACHABLE : Outcome.RESPONDED;
                case HANGS -> Outcome.ACCEPTED;
                case PARTITIONED -> Outcome.UNREACHABLE;
                case STOPPED -> Outcome.REFUSED;
            };
        }

        /** Runs a call at the source after a delay, unless the connection fails first. */
        private void send(Operation operation, long delay, Supplier<@Nullable OperationResult> atSource) {
            int sentIn = epoch;
            after(delay, () -> {
                Node target = member;
                if (!alive) {
                    return;
                }
                if (target == null || epoch != sentIn || target.link == Link.STOPPED || chance(0.005)) {
                    finish(operation, lost());
                } else if (source.replaced) {
                    finish(operation, diverged());
                } else if (target.link == Link.REJECTS) {
                    finish(operation, new Failed(FailureKind.REFUSED, "rejected"));
                } else if (!works(target)) {
                    after(CALL_TIMEOUT, () -> finish(operation, lost()));
                } else {
                    OperationResult result = atSource.get();
                    if (result != null) {
                        finish(operation, chance(0.005) ? lost() : result);
                    }
                }
            });
        }

        private void finish(Operation operation, OperationResult result) {
            watch = operation instanceof StandbyAction.Follow ? null : watch;
            complete(operation, result);
        }

        private void call(Operation operation) {
            if (operation instanceof StandbyAction.RaiseFence || operation instanceof StandbyAction.LiftFence) {
                // A request can outlive its sender, and arrive after later ones.
                if (chance(0.2)) {
                    after(random.nextLong(10_000), () -> execute(operation));
                    after(random.nextLong(5000), () -> complete(operation, lost()));
                    return;
                }
            }
            boolean slow = operation instanceof StandbyAction.CopyPasswords
                    || operation instanceof StandbyAction.CompareHashes
                    || operation.equals(new StandbyAction.Verify(true));
            if (operation instanceof StandbyAction.CopyPasswords) {
                beginDownload();
            } else if (slow) {
                checkHash(operation);
            }
            send(operation, random.nextLong(1, 20) + (slow ? source.usedBytes() >> 20 : 0), () -> execute(operation));
        }

        private void checkHash(Operation operation) {
            Node hashed = operation instanceof StandbyAction.CompareHashes(HashTarget target)
                            && target != HashTarget.CONNECTED_MEMBER
                    ? choose()
                    : member;
            boolean guarded = operation.equals(new StandbyAction.CompareHashes(HashTarget.FOLLOWER_ONLY));
            boolean asked = pastFault == PastFault.WATCH_FROM_ANY_DISTANCE
                    || request == Request.VERIFY
                    || state() == State.PROMOTING;
            check(
                    asked
                            || guarded
                            || source.usedBytes() < HARMFUL_BYTES
                            || !source.nodes.getFirst().equals(hashed),
                    "a hash has stopped the source's writes");
        }

        private OperationResult execute(Operation operation) {
            return switch (operation) {
                case StandbyAction.Poll(boolean testFence) -> poll(testFence);
                case StandbyAction.RaiseFence(long id) -> {
                    check(id <= logged.getLastFence(), "raised a fence that is not in the log");
                    source.fences.add(id);
                    yield Done.COMPLETE;
                }
                case StandbyAction.LiftFence(long id) -> {
                    boolean needed = !isReadOnly() && id == logged.getLastFence();
                    check(id != OTHER_FENCE && !needed, "lifted the fence of a cluster that has taken over");
                    source.fences.remove(id);
                    yield Done.COMPLETE;
                }
                case StandbyAction.ReadChangedKeys _ -> {
                    checkBacklog(logged.getStatus().getPromotedRevision());
                    yield new OperationResult.ChangedKeys("keys");
                }
                case StandbyAction.CompareHashes(HashTarget target)
                when target == HashTarget.FOLLOWER_ONLY
                        && source.nodes.getFirst().equals(choose()) -> Verdict.NO_FOLLOWER;
                case StandbyAction.CompareHashes _, StandbyAction.Verify _ ->
                    source.compactedRevision > revision
                            ? Verdict.UNKNOWN
                            : continuesCopy() ? Verdict.EQUAL : diverged();
                case StandbyAction.CopyPasswords _ -> {
                    logged = logged.toBuilder()
                            .setPasswordRevision(authRevision)
                            .setDownloads(Math.max(0, logged.getDownloads() - 1))
                            .build();
                    yield new OperationResult.AuthRevision(authRevision);
                }
                case StandbyAction.CopyPermissions _ -> new OperationResult.AuthRevision(authRevision);
                default -> Done.COMPLETE;
            };
        }

        private SourceStatus poll(boolean testFence) {
            lastSeenRunningAt = now;
            drained = testFence && !source.fences.isEmpty() && source.revision == revision && continuesCopy();
            SourceStatus status = source.status(testFence);
            return pastFault != PastFault.FENCE_OF_ANOTHER_STANDBY_IS_IGNORED || request != null
                    ? status
                    : new SourceStatus(
                            status.revision(),
                            status.compactedRevision(),
                            status.raftIndex(),
                            status.fileBytes(),
                            status.usedBytes(),
                            status.fences().stream()
                                    .filter(id -> id != OTHER_FENCE)
                                    .toList(),
                            status.members(),
                            status.acceptsWrites());
        }

        private boolean isHarmful(long after) {
            return source.revision - after > HARMFUL_REVISIONS || source.bytesAfter(after) > HARMFUL_BYTES;
        }

        private void checkBacklog(long after) {
            check(!isHarmful(after) || source.compactedRevision > after, "watched from far behind");
        }

        private void beginDownload() {
            logged = logged.toBuilder().setDownloads(logged.getDownloads() + 1).build();
            if (request == null) {
                firstDownloadAt = downloadsWithoutRest++ == 0 ? now : firstDownloadAt;
                check(
                        downloadsWithoutRest <= 4 || now - firstDownloadAt >= 50L << Math.min(downloadsWithoutRest, 13),
                        "snapshots without a backoff");
            }
            if (killsDownloads) {
                after(1, () -> kill(100));
            }
        }

        private void follow(StandbyAction.Follow follow) {
            Duration timeout = follow.snapshotTimeout();
            send(follow, 0, () -> {
                Watch opened = new Watch(follow, timeout == null ? revision : source.revision);
                watch = opened;
                if (timeout == null) {
                    checkBacklog(revision);
                    check(continuesCopy(), "watched a source that does not continue the copy");
                    opened.beginStreaming();
                } else {
                    download(opened, timeout);
                }
                return null;
            });
        }

        private void download(Watch opened, Duration timeout) {
            beginDownload();
            long millis = 10 + source.usedBytes() / (slowWatch ? 5000 : 100_000);
            long at = source.revision;
            int atBranch = source.branchOf(at);
            long compacted = source.compactedRevision;
            long auth = authRevision;
            boolean first = state() == State.BOOTSTRAPPING;
            // The real comparison can miss a restore once the source has compacted past the standby; see the reference.
            boolean differs = !first && !continuesCopy();
            send(opened.follow, Math.min(millis, timeout.toMillis()), () -> {
                if (millis > timeout.toMillis() || differs) {
                    return differs ? diverged() : lost();
                }
                if (first || compacted > revision) {
                    if (isReadOnly() && state() != State.HALTED) {
                        compactedRevision = compacted;
                        StandbyState.Builder next = logged.toBuilder().setPasswordRevision(auth);
                        next.getStatusBuilder().setState(State.FOLLOWING);
                        logged = next.build();
                    }
                } else if (shortage != null) {
                    return StreamEnd.NO_SPACE;
                }
                copy(at, atBranch);
                opened.beginStreaming();
                return null;
            });
        }

        /** An open watch, and the changes that it has received. */
        private final class Watch {
            private final StandbyAction.Follow follow;
            private long received;
            private int receivedBranch;
            private long streamingSince = Long.MAX_VALUE;
            private long harmfulMillis;
            private @Nullable OperationResult end;

            Watch(StandbyAction.Follow follow, long after) {
                this.follow = follow;
                received = after;
                receivedBranch = source.branchOf(after);
            }

            void beginStreaming() {
                streamingSince = now;
                deliver(new StandbyEvent.Streaming());
            }

            void tick() {
                if (end == null) {
                    receive(Objects.requireNonNull(member));
                }
                if (now < streamingSince) {
                    return;
                }
                if (now - streamingSince >= 5000) {
                    downloadsWithoutRest = 0;
                }
                if (shortage == null && received > revision) {
                    copy(received, receivedBranch);
                }
                if (shortage != null || end != null) {
                    finish(follow, end != null ? end : StreamEnd.NO_SPACE);
                }
            }

            private void receive(Node from) {
                if (from.link == Link.STOPPED
                        || !source.nodes.contains(from)
                        || (source.compactedRevision > received + 1 && slowWatch)) {
                    end = lost();
                } else if (from.link == Link.WORKS || from.link == Link.REJECTS) {
                    harmfulMillis += isHarmful(received) ? TICK : 0;
                    check(harmfulMillis < 8000, "a watch has stayed far behind");
                    received = slowWatch ? Math.min(source.revision, received + 10) : source.revision;
                    receivedBranch = source.branchOf(received);
                }
            }
        }
    }
}
