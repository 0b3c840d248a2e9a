/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.subscribe;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.integration.backup.Snapshots;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Seeds;
import dev.nightjar.integration.support.faults.Operator;
import dev.nightjar.proto.v1.Reset;
import dev.nightjar.proto.v1.SubscribeRequest;
import dev.nightjar.proto.v1.SubscribeResponse;
import dev.nightjar.proto.v1.SubscriptionGrpc;
import dev.nightjar.testkit.ClusterSettings;
import dev.nightjar.testkit.LocalCluster;
import dev.nightjar.testkit.LocalMember;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the model of {@link SubscribeModelTest} through the documented recovery procedures. Subscribers disconnect
 * before and after the state that is recovered, and resume before and after the new history has passed their revision.
 * The {@link StreamChecker} demands a reset for each token that the model has lost, and forbids one for the others.
 */
@Tag("full")
class SubscribeRecoveryModelTest {
    @TempDir
    Path directory;

    private final List<Subscriber> early = new ArrayList<>();
    private final List<Subscriber> late = new ArrayList<>();
    private final Set<Situation> situations = EnumSet.noneOf(Situation.class);

    private LocalCluster cluster;
    private String endpoint;
    private ApiClient api;
    private ModelWriter writer;
    private StoreModel model;

    @BeforeEach
    void start() throws Exception {
        cluster = LocalCluster.create(
                ClusterSettings.of(3).with("election-timeout", "500").with("heartbeat-interval", "50"),
                Files.createDirectory(directory.resolve("cluster")));
        cluster.startAll();
        endpoint = address(0);
        api = new ApiClient(endpoint);
        writer = new ModelWriter(() -> api, Seeds.generator(Seeds.seed(), 0));
        model = writer.model();
        writeAndSubscribe();
    }

    @AfterEach
    void stop() {
        early.forEach(Subscriber::close);
        late.forEach(Subscriber::close);
        api.close();
        cluster.close();
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 1})
    void each_restore_of_a_backup_resets(long revisionBump) throws Exception {
        Path backup = Snapshots.save(api, directory.resolve("backup.db"));
        Runnable rollBack = model.checkpoint();
        writeAndSubscribe();
        for (int restores = 0; restores < 2; restores++) {
            for (LocalMember member : cluster.members()) {
                Snapshots.restore(backup, member, cluster.members(), revisionBump);
            }
            rollBack.run();
            model.forgetTokens();
            if (revisionBump > 0) {
                model.restartAt(model.revision() + revisionBump);
            }
            cluster.startAll();
            assertThat(resumeAll(0)).contains(Situation.RESET_AFTER_DIVERGENCE);
        }
    }

    @Test
    void a_replay_of_restored_history_resumes_with_its_own_token() throws Exception {
        ByteString key = ByteString.copyFromUtf8("replayed");
        long before = api.revision();
        for (int i = 0; i < 3; i++) {
            api.put(key, ByteString.copyFrom(new byte[100_000])); // one response each
        }
        Path backup = Snapshots.save(api, directory.resolve("backup.db"));
        for (LocalMember member : cluster.members()) {
            Snapshots.restore(backup, member, cluster.members(), 0);
        }
        cluster.startAll();
        connect(0);
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder().setChangesAfter(before);
        request.addRangesBuilder().setKey(key);

        SubscribeResponse first = firstChanges(request.build());
        SubscribeResponse next =
                firstChanges(request.setResumeToken(first.getResumeToken()).build());

        assertThat(first.getResumeRevision()).isLessThan(before + 3);
        assertThat(next.getChanges().getEventsList())
                .extracting(event -> event.getKv().getModRevision())
                .startsWith(first.getResumeRevision() + 1);
    }

    private SubscribeResponse firstChanges(SubscribeRequest request) throws Exception {
        var call = SubscriptionGrpc.newBlockingV2Stub(api.channel()).subscribe(request);
        try {
            SubscribeResponse response;
            do {
                response = call.read(1, TimeUnit.MINUTES);
                assertThat(response.getReset().getReason()).isNotEqualTo(Reset.Reason.DIVERGED);
            } while (!response.hasChanges());
            return response;
        } finally {
            call.cancel("done", null);
        }
    }

    @Test
    void a_rebuild_with_the_same_flags_resets() throws Exception {
        cluster.members().forEach(LocalMember::wipe);
        model.forgetTokens();
        model.delete(ModelWriter.ALL_KEYS);
        model.restartAt(1);
        cluster.startAll();
        assertThat(resumeAll(0)).contains(Situation.RESET_AFTER_DIVERGENCE);
    }

    @Test
    void each_start_from_copies_of_all_members_resets_only_later_positions() throws Exception {
        cluster.members().forEach(LocalMember::kill);
        copy(cluster.directory(), directory.resolve("copy"));
        Runnable rollBack = model.checkpoint();
        cluster.startAll();
        connect(0);
        writeAndSubscribe();
        for (int starts = 0; starts < 2; starts++) {
            cluster.members().forEach(LocalMember::kill);
            discard(cluster.directory());
            copy(directory.resolve("copy"), cluster.directory());
            rollBack.run();
            cluster.startAll();
            assertThat(resumeAll(0)).contains(Situation.RESET_AFTER_DIVERGENCE);
        }
    }

    /** The history forks within a term, as with a copy of a running member. */
    @Test
    void forcing_a_new_cluster_from_a_lagging_member_resets_only_later_positions() throws Exception {
        LocalMember survivor = cluster.member(cluster.leader() == 1 ? 2 : 1);
        try (ApiClient client = new ApiClient(address(survivor.index()))) {
            Await.untilSuccess("a linearizable read", Duration.ofMinutes(1), client::revision);
        }
        survivor.stop();
        Runnable rollBack = model.checkpoint();
        writeAndSubscribe();
        cluster.members().forEach(LocalMember::kill);
        rollBack.run();
        cluster.reconfigure(survivor.index(), Map.of("force-new-cluster", "true", "bump-revision", "0"));
        survivor.start();
        assertThat(resumeAll(survivor.index())).contains(Situation.RESET_AFTER_DIVERGENCE);
    }

    @Test
    void a_power_loss_a_rebuilt_store_and_a_replaced_member_do_not_reset() throws Exception {
        cluster.members().forEach(LocalMember::kill);
        discard(cluster.member(0).dataDirectory().resolve("member/store"));
        cluster.startAll();
        assertThat(resumeAll(0)).doesNotContain(Situation.RESET_AFTER_DIVERGENCE);

        LocalMember lost = cluster.member(2);
        lost.wipe();
        Operator.remove(api, lost.peerUrl());
        long _ = Operator.add(api, lost.peerUrl(), false);
        cluster.rejoin(lost.index());
        assertThat(resumeAll(lost.index())).doesNotContain(Situation.RESET_AFTER_DIVERGENCE);
    }

    /** Leaves disconnected subscribers at each of the next revisions. */
    private void writeAndSubscribe() {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder().setBookmarkIntervalMs(10);
        request.addRangesBuilder().setKey(ApiClient.ZERO).setRangeEnd(ApiClient.ZERO);
        for (int i = 0; i < 3; i++) {
            writeUntil(model.revision() + 1);
            for (List<Subscriber> group : List.of(early, late)) {
                Subscriber subscriber = new Subscriber(
                        request.build(),
                        new ClientCopy(ClientCopy.Mode.STAGING),
                        resumed -> new StreamChecker(resumed, model, situations),
                        () -> endpoint,
                        situations);
                group.add(subscriber);
                catchUp(subscriber);
            }
        }
    }

    /** Resumes all subscribers on a member, and returns the cases that occurred. */
    private Set<Situation> resumeAll(int member) {
        connect(member);
        situations.clear();
        early.forEach(this::catchUp);
        writer.grantLease();
        writeUntil(late.getLast().copy().resumeAfter() + 1);
        late.forEach(this::catchUp);
        return situations;
    }

    private void writeUntil(long revision) {
        while (model.revision() < revision) {
            writer.writeSmall();
        }
    }

    private void catchUp(Subscriber subscriber) {
        subscriber.readUntil(model.revision());
        subscriber.close();
    }

    private void connect(int member) {
        api.close();
        endpoint = address(member);
        api = new ApiClient(endpoint);
    }

    private String address(int member) {
        return URI.create(cluster.member(member).endpoint()).getAuthority();
    }

    private void discard(Path tree) throws IOException {
        Files.move(tree, Files.createTempDirectory(directory, "discarded").resolve("tree"));
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> paths = Files.walk(from)) {
            for (Path path : paths.toList()) {
                Files.copy(path, to.resolve(from.relativize(path)));
            }
        }
    }
}
