/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.storage.StoreCorruptor;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.proto.etcdserverpb.AlarmType;
import dev.nightjar.proto.etcdserverpb.Compare;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberAddResponse;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberPromoteRequest;
import dev.nightjar.proto.etcdserverpb.MemberRemoveRequest;
import dev.nightjar.proto.etcdserverpb.PutRequest;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RequestOp;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.TxnRequest;
import io.grpc.StatusRuntimeException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.IntSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * Runs operational procedures on a healthy cluster with three voters under client load, and leaves the cluster healthy.
 * As in a script, each step immediately follows the previous response, and checks that every member already reflects
 * the acknowledged change. Not thread-safe.
 */
public record Operator(TestedCluster cluster, RandomGenerator random) {
    /** The value of {@code --quota-backend-bytes} that {@link #exceedQuota} needs. */
    public static final int QUOTA_BYTES = 24 << 20;

    /** The value of {@code --max-request-bytes} that {@link #exceedQuota} needs. */
    public static final int MAX_REQUEST_BYTES = QUOTA_BYTES + (1 << 20);

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Adds a member at a new address, then removes the victim, which must exit on its own. */
    void swap(int victim) {
        List<Integer> voters = cluster.voters();
        join(voters, cluster.nextPeerUrl(), true, cluster::join);
        remove(victim, cluster.otherVoters(victim));
        Await.until("the exit of removed member " + victim, TIMEOUT, () -> cluster.isRemoved(victim));
    }

    /** Removes the victim, wipes it, and adds it again at the same address. */
    void replace(int victim) {
        List<Integer> others = cluster.otherVoters(victim);
        remove(victim, others);
        cluster.wipe(victim);
        assertEveryMember(
                others, "lists the removed member", member -> listsPeer(member, cluster.peerUrl(victim)), false);
        rejoin(victim, others);
    }

    /**
     * Shrinks from three members to one, killing each as soon as its removal is acknowledged, then grows back to three.
     */
    void shrinkAndGrow(int victim) {
        List<Integer> others = cluster.otherVoters(victim);
        int index = random.nextInt(2);
        int second = others.get(index);
        int last = others.get(1 - index);
        remove(victim, others);
        cluster.wipe(victim);
        remove(second, List.of(last));
        cluster.wipe(second);
        awaitWrite(last);
        rejoin(second, List.of(last));
        rejoin(victim, others);
    }

    /**
     * Restarts the victim without its data while its only running peer lacks acknowledged writes. If the victim voted,
     * the two would overwrite those writes. It must exit instead, at the latest when the third member returns.
     */
    void restartWiped(int victim) {
        List<Integer> others = cluster.otherVoters(victim);
        int stale = others.getFirst();
        int upToDate = others.getLast();
        cluster.kill(stale);
        awaitWrite(upToDate);
        cluster.kill(upToDate);
        cluster.wipe(victim);
        Future<Boolean> staleServes = cluster.start(stale);
        Await.until("the peer port of member " + stale, TIMEOUT, () -> servesPeers(stale));
        Future<Boolean> wipedServes = startWiped(victim, others);
        // Long enough for the two to elect a leader.
        boolean servesEarly =
                pollStart(wipedServes, Duration.ofMillis(Calls.DEADLINE_MILLIS)).orElse(false);
        Future<Boolean> upToDateServes = cluster.start(upToDate);
        assertThat(servesEarly || awaitStart(wipedServes))
                .as("wiped member %d serves under its old identity", victim)
                .isFalse();
        assertThat(awaitStart(staleServes) && awaitStart(upToDateServes))
                .as("the intact members serve")
                .isTrue();
        replace(victim);
    }

    private boolean servesPeers(int member) {
        try {
            String address = URI.create(cluster.peerListenUrl(member)).getAuthority();
            return ServerHttp.send(address, "GET", "/members", "").statusCode() == 200;
        } catch (UncheckedIOException e) {
            return false;
        }
    }

    /**
     * Flips a bit of a value in the running victim's files, checks that the corrupt value is never used, and replaces
     * the victim.
     */
    void flipBit(int victim) {
        ByteString key = ByteString.copyFromUtf8("flipped");
        ByteString value = ByteString.copyFromUtf8("a value that is unique: " + random.nextLong());
        List<Integer> others = cluster.otherVoters(victim);
        retry(others.getFirst(), "a write", api -> api.put(key, value));
        Await.until("the value in the victim's files", TIMEOUT, () -> hasPersisted(victim, key, value));
        StoreCorruptor.flipBit(cluster.dataDirectory(victim), value.toByteArray(), random);
        if (random.nextBoolean()) {
            assertNotServed(victim, key, value);
        }
        // If the corrupt value made the victim take the failure branch, it would serve a value that was never written.
        TxnRequest overwrite = TxnRequest.newBuilder()
                .addCompare(Compare.newBuilder()
                        .setKey(key)
                        .setTarget(Compare.CompareTarget.VALUE)
                        .setValue(value))
                .addFailure(RequestOp.newBuilder().setRequestPut(ApiClient.putRequest("flipped", ByteString.EMPTY)))
                .build();
        attempt(others.getFirst(), api -> api.kv().txn(overwrite))
                .ifPresent(response -> assertThat(response.getSucceeded()).isTrue());
        assertNotServed(victim, key, value);
        replace(victim);
        retry(victim, "disarming the alarm", api -> Recovery.disarm(api, AlarmType.CORRUPT));
    }

    private boolean hasPersisted(int member, ByteString key, ByteString value) {
        return read(member, key).filter(value::equals).isPresent()
                && StoreCorruptor.contains(cluster.dataDirectory(member), value.toByteArray());
    }

    private void assertNotServed(int member, ByteString key, ByteString intact) {
        read(member, key)
                .ifPresent(served -> assertThat(served.toStringUtf8())
                        .as("the value that corrupt member %d serves", member)
                        .isEqualTo(intact.toStringUtf8()));
    }

    private Optional<ByteString> read(int member, ByteString key) {
        RangeRequest request = RangeRequest.newBuilder().setKey(key).build();
        return attempt(member, api -> api.kv().range(request).getKvs(0).getValue());
    }

    /** Sends the victim a put that exceeds the quota. Every member must report the alarm until it is disarmed. */
    void exceedQuota(int victim) {
        PutRequest put = ApiClient.putRequest("too large", ByteString.copyFrom(new byte[QUOTA_BYTES]));
        Await.until(
                "the rejection of a put beyond the quota",
                TIMEOUT,
                () -> call(victim, api -> {
                    Throwable error = catchThrowable(() -> api.kv().put(put));
                    assertThat(error).as("the error of a put beyond the quota").isNotNull();
                    return String.valueOf(error.getMessage()).endsWith("database space exceeded");
                }));
        assertEveryMember(cluster.members(), "is healthy during an alarm", this::isHealthy, false);
        assertEveryMember(cluster.members(), "lists the alarm", this::listsAlarm, true);
        retry(pickRandom(cluster.members()), "disarming the alarm", api -> Recovery.disarm(api, AlarmType.NOSPACE));
        assertEveryMember(cluster.members(), "lists the disarmed alarm", this::listsAlarm, false);
    }

    private boolean isHealthy(int member) {
        return ServerHttp.send(cluster.endpoint(member), "GET", "/health", "").statusCode() == 200;
    }

    private boolean listsAlarm(int member) {
        return !retry(member, "the alarm list", Recovery::alarms).isEmpty();
    }

    private void rejoin(int member, List<Integer> voters) {
        join(voters, cluster.peerUrl(member), random.nextBoolean(), () -> {
            assertThat(awaitStart(startWiped(member, voters)))
                    .as("member %d serves after it was added again", member)
                    .isTrue();
            return member;
        });
    }

    private Future<Boolean> startWiped(int member, List<Integer> voters) {
        return cluster.rejoin(
                member,
                Stream.concat(voters.stream(), cluster.replicas().stream()).toList());
    }

    /** @param start starts the new member and returns its number */
    private void join(List<Integer> voters, String peerUrl, boolean asLearner, IntSupplier start) {
        long id = call(pickRandom(voters), api -> add(api, peerUrl, asLearner));
        // Adding a second voter leaves no quorum for a linearizable member list until that voter starts.
        if (asLearner || voters.size() > 1) {
            assertEveryMember(voters, "lists the added member", member -> listsPeer(member, peerUrl), true);
        }
        int joined = start.getAsInt();
        if (asLearner) {
            try (ApiClient promoted = new ApiClient(cluster.endpoint(joined))) {
                status(promoted); // connect first, so that the put closely follows the promotion
                run(pickRandom(voters), api -> promote(api, id));
                assertThat(String.valueOf(catchThrowable(() -> promoted.put("promoted", ""))))
                        .as("a put at the promoted member")
                        .doesNotContain("learner");
            }
        }
    }

    /** Sends the removal to a random member, possibly the one being removed. Returns as soon as it is acknowledged. */
    private void remove(int leaving, List<Integer> staying) {
        String peerUrl = cluster.peerUrl(leaving);
        long id = retry(pickRandom(staying), "the member list", api -> idOf(api, peerUrl));
        MemberRemoveRequest request = MemberRemoveRequest.newBuilder().setID(id).build();
        int target = random.nextInt(3) == 0 ? leaving : pickRandom(staying);
        if (attempt(target, api -> api.cluster().memberRemove(request)).isEmpty()) {
            run(pickRandom(staying), api -> remove(api, peerUrl));
        }
    }

    private boolean listsPeer(int member, String peerUrl) {
        return retry(member, "the member list", api -> idOf(api, peerUrl)) != 0;
    }

    private void assertEveryMember(List<Integer> members, String what, IntPredicate actual, boolean expected) {
        List<Integer> shuffled = new ArrayList<>(members);
        Collections.shuffle(shuffled, random);
        for (int member : shuffled) {
            assertThat(actual.test(member)).as("member %d %s", member, what).isEqualTo(expected);
        }
    }

    private void awaitWrite(int member) {
        retry(member, "a write", api -> api.put("operator", ""));
    }

    private int pickRandom(List<Integer> members) {
        return members.get(random.nextInt(members.size()));
    }

    private void run(int member, Consumer<ApiClient> call) {
        try (ApiClient api = new ApiClient(cluster.endpoint(member))) {
            call.accept(api);
        }
    }

    private <T> T call(int member, Function<ApiClient, T> call) {
        try (ApiClient api = new ApiClient(cluster.endpoint(member))) {
            return call.apply(api);
        }
    }

    /** Makes one attempt, and returns empty if its outcome is unknown. */
    private <T> Optional<T> attempt(int member, Function<ApiClient, T> call) {
        try {
            return Optional.of(call(member, call));
        } catch (StatusRuntimeException e) {
            Calls.requireTransient(e);
            return Optional.empty();
        }
    }

    private <T> T retry(int member, String what, Function<ApiClient, T> call) {
        List<T> result = new ArrayList<>();
        Await.untilSuccess(what + " at member " + member, TIMEOUT, () -> result.add(call(member, call)));
        return result.getFirst();
    }

    private static boolean awaitStart(Future<Boolean> start) {
        return pollStart(start, ServerUnderTest.START_TIMEOUT)
                .orElseThrow(() -> new AssertionError("a member neither served nor exited"));
    }

    private static Optional<Boolean> pollStart(Future<Boolean> start, Duration timeout) {
        try {
            return Optional.of(start.get(timeout.toMillis(), TimeUnit.MILLISECONDS));
        } catch (TimeoutException e) {
            return Optional.empty();
        } catch (ExecutionException e) {
            throw new AssertionError("a member failed to start", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted while waiting for a member to start", e);
        }
    }

    private static void status(ApiClient api) {
        var _ = api.maintenance().status(StatusRequest.getDefaultInstance());
    }

    /** Adds a member, retrying after errors, and returns its ID. */
    public static long add(ApiClient api, String peerUrl, boolean asLearner) {
        long[] id = {0};
        Await.untilSuccess("a new member", TIMEOUT, () -> {
            id[0] = idOf(api, peerUrl);
            if (id[0] == 0) {
                MemberAddResponse added = api.cluster()
                        .memberAdd(MemberAddRequest.newBuilder()
                                .addPeerURLs(peerUrl)
                                .setIsLearner(asLearner)
                                .build());
                id[0] = added.getMember().getID();
            }
        });
        return id[0];
    }

    /** Promotes a learner, retrying after errors. */
    public static void promote(ApiClient api, long learner) {
        Await.untilSuccess("promotion", TIMEOUT, () -> {
            if (listMembers(api).stream().anyMatch(member -> member.getID() == learner && member.getIsLearner())) {
                var _ = api.cluster()
                        .memberPromote(
                                MemberPromoteRequest.newBuilder().setID(learner).build());
            }
        });
    }

    /** Removes a member, retrying after errors. */
    public static void remove(ApiClient api, String peerUrl) {
        Await.untilSuccess("removal", TIMEOUT, () -> {
            long id = idOf(api, peerUrl);
            if (id != 0) {
                var _ = api.cluster()
                        .memberRemove(MemberRemoveRequest.newBuilder().setID(id).build());
            }
        });
    }

    /** Returns the ID of the member with this peer URL, or 0 if there is none. */
    private static long idOf(ApiClient api, String peerUrl) {
        return listMembers(api).stream()
                .filter(member -> member.getPeerURLs(0).equals(peerUrl))
                .mapToLong(Member::getID)
                .findFirst()
                .orElse(0);
    }

    private static List<Member> listMembers(ApiClient api) {
        MemberListRequest request =
                MemberListRequest.newBuilder().setLinearizable(true).build();
        return api.cluster().memberList(request).getMembersList();
    }
}
