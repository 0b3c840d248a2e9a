/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.KeyValue;
import dev.nightjar.Nightjar;
import dev.nightjar.Store;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.Session;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The contract on an embedded store, and the cases that do not depend on the transport. */
@Tag("full")
class EmbeddedRecipesTest extends RecipeContract {
    private Nightjar server;

    @BeforeAll
    void start(@TempDir Path directory) {
        server = Nightjar.builder()
                .dataDirectory(directory)
                .withoutClientPort()
                .fsync(false)
                .start();
    }

    @AfterAll
    void stop() {
        server.close();
    }

    @Override
    Store root() {
        return server.store();
    }

    @Test
    void idle_session_notices_a_revoked_lease_although_a_renewal_hangs() throws Exception {
        faulty.once("renewLease", _ -> new CompletableFuture<>());
        Session session = session(faulty.store());
        store.revokeLease(session.leaseId());
        get(called(session::onLost));
        assertThat(session.isValid()).isFalse();
    }

    @Test
    void sweep_spares_a_key_that_was_acquired_meanwhile() throws Exception {
        Lock lock = lock(faulty.store());
        Ownership first = lock.lock();
        CompletableFuture<Optional<KeyValue>> read = new CompletableFuture<>();
        faulty.once("get", _ -> read);
        faulty.delayTxn(() -> {});
        first.close();
        await("the sweep's read", () -> read.getNumberOfDependents() > 0);
        Ownership second = lock.lock();
        int transactions = faulty.completed("txn");
        read.complete(store.get(second.key()));
        assertThat(faulty.completed("txn")).isEqualTo(transactions);
    }

    @Test
    void candidate_whose_callback_throws_resigns() throws Exception {
        LeaderElection election = new LeaderElection(store, "a", LONG_TTL);
        CompletableFuture<Optional<LeaderElection.Leader>> leaderWhenRevoked = new CompletableFuture<>();
        closeLater(election.join("broken", new LeaderElection.Listener() {
            @Override
            public void onElected(Leadership leadership) {
                throw new IllegalStateException("expected by the test");
            }

            @Override
            public void onRevoked() {
                leaderWhenRevoked.complete(election.leader());
            }
        }));
        assertThat(get(leaderWhenRevoked)).isPresent();
        get(threads.submit(() -> election.campaign("next"))).close();
    }

    @Test
    void resigning_candidate_keeps_its_key_until_it_has_stopped_and_survives_an_error() throws Exception {
        LeaderElection election = new LeaderElection(store, "a", LONG_TTL);
        BlockingQueue<Optional<LeaderElection.Leader>> leadersWhenRevoked = new LinkedBlockingQueue<>();
        closeLater(election.join("me", new LeaderElection.Listener() {
            @Override
            public void onElected(Leadership leadership) {
                leadership.resign();
            }

            @Override
            public void onRevoked() {
                leadersWhenRevoked.add(election.leader());
                throw new AssertionError("expected by the test");
            }
        }));
        assertThat(next(leadersWhenRevoked)).isPresent();
        assertThat(next(leadersWhenRevoked)).isPresent();
    }
}
