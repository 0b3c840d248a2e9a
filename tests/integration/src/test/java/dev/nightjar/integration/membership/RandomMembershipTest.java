/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.membership;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Cluster;
import dev.nightjar.integration.support.driver.ClusterSize;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.OnEveryServer;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.faults.Operator;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Randomly grows and shrinks a cluster that starts with one member, killing members during the changes. Set
 * {@code -Dnightjar.rounds=50} for a longer run.
 */
@OnEveryServer(ClusterSize.ONE)
@Tag("faults")
class RandomMembershipTest {
    private static final Logger LOG = LoggerFactory.getLogger(RandomMembershipTest.class);
    private static final int STEPS = Integer.getInteger("nightjar.rounds", 6);
    private static final int MAX_MEMBERS = 4;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Enough data that a new member takes a while to catch up. */
    private static final int VALUES = 200;

    private static final ByteString VALUE = ByteString.copyFrom(new byte[200_000]);

    private final ServerKind kind;
    private final Path directory = FreshServer.newDirectory();
    private final long seed = Seeds.seed();
    private final RandomGenerator random = Seeds.generator(seed, 0);

    RandomMembershipTest(ServerKind kind) throws IOException {
        this.kind = kind;
    }

    @Test
    void cluster_survives_random_membership_changes_and_kills() throws Exception {
        try (Cluster cluster = Cluster.start(kind, directory, 1, "--strict-reconfig-check=false")) {
            var _ = cluster.api(0).putConcurrently(VALUES, i -> ApiClient.putRequest("large" + i, VALUE));
            for (int step = 0; step < STEPS; step++) {
                String description = randomStep(cluster);
                ApiClient api = cluster.api(randomMember(cluster));
                String key = "step" + step;
                Await.untilSuccess("a write after " + description, TIMEOUT, () -> api.put(key, description));
                LOG.info("{} of seed {}: {}", key, seed, description);
            }
            cluster.awaitConvergence();
            RangeRequest all = RangeRequest.newBuilder()
                    .setKey(ApiClient.ZERO)
                    .setRangeEnd(ApiClient.ZERO)
                    .setCountOnly(true)
                    .build();
            assertThat(cluster.api(randomMember(cluster)).kv().range(all).getCount())
                    .isEqualTo(VALUES + STEPS);
        } catch (Exception | AssertionError e) {
            throw new AssertionError(Seeds.replayCommand(RandomMembershipTest.class, seed), e);
        }
        FreshServer.deleteTree(directory);
    }

    private static List<Integer> running(Cluster cluster) {
        return IntStream.range(0, cluster.size())
                .filter(i -> cluster.server(i).isAlive())
                .boxed()
                .toList();
    }

    private int randomMember(Cluster cluster) {
        List<Integer> running = running(cluster);
        return running.get(random.nextInt(running.size()));
    }

    private String randomStep(Cluster cluster) {
        int members = running(cluster).size();
        if (members == 1 || (members < MAX_MEMBERS && random.nextBoolean())) {
            return grow(cluster);
        }
        return random.nextInt(3) == 0 ? crash(cluster) : shrink(cluster);
    }

    private String grow(Cluster cluster) {
        boolean asLearner = random.nextBoolean();
        boolean killed = random.nextBoolean();
        ApiClient api = cluster.api(randomMember(cluster));
        long id = Operator.add(api, cluster.nextPeerUrl(), asLearner);
        int joining = cluster.prepareToJoin();
        if (killed) {
            cluster.server(joining).launch();
            randomDelay(api);
            cluster.server(joining).kill();
        }
        cluster.finishJoining(joining);
        if (asLearner) {
            Operator.promote(api, id);
        }
        return "member " + joining + " joined" + (asLearner ? " as a learner" : "") + (killed ? " and was killed" : "");
    }

    /** Waits for a random number of round trips, which scales with the speed of the machine. */
    private void randomDelay(ApiClient api) {
        int roundTrips = random.nextInt(2000);
        for (int i = 0; i < roundTrips; i++) {
            var _ = api.maintenance().status(StatusRequest.getDefaultInstance());
        }
    }

    private String shrink(Cluster cluster) {
        int leaving = randomMember(cluster);
        int staying = running(cluster).stream()
                .filter(member -> member != leaving)
                .findFirst()
                .orElseThrow();
        boolean wasLeader = cluster.leader() == leaving;
        boolean killed = random.nextBoolean();
        Operator.remove(cluster.api(staying), cluster.peerUrl(leaving));
        if (killed) {
            cluster.server(leaving).kill();
            cluster.server(leaving).launch();
        }
        Await.until("the exit of member " + leaving, TIMEOUT, () -> cluster.isRemoved(leaving));
        return "member " + leaving + (wasLeader ? " (leader)" : "") + " left" + (killed ? " and was killed" : "");
    }

    private String crash(Cluster cluster) {
        int member = randomMember(cluster);
        cluster.server(member).kill();
        cluster.startAll();
        return "member " + member + " was killed";
    }
}
