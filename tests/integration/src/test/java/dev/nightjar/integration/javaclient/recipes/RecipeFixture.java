/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import dev.nightjar.KeyRange;
import dev.nightjar.Store;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Session;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.TestInstance;

/** Gives each test a namespace on the server of its class, and closes what the test has opened. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class RecipeFixture {
    static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** Longer than any wait, so that no test passes or fails because a lease expired. */
    static final Duration LONG_TTL = Duration.ofMinutes(5);

    private final List<AutoCloseable> resources = new CopyOnWriteArrayList<>();
    String namespace;
    Store store;
    FaultyStore faulty;
    ExecutorService threads;

    abstract Store root();

    @BeforeEach
    void createNamespace(TestInfo test) {
        namespace = test.getTestMethod().orElseThrow().getName() + "/";
        store = root().withNamespace(namespace).withTimeout(TIMEOUT);
        faulty = new FaultyStore(store);
        threads = Executors.newCachedThreadPool();
    }

    @AfterEach
    void closeResources() throws Exception {
        threads.shutdownNow();
        while (!resources.isEmpty()) {
            resources.removeLast().close();
        }
    }

    <T extends AutoCloseable> T closeLater(T resource) {
        resources.add(resource);
        return resource;
    }

    Session session(Store view) {
        return closeLater(Session.open(view, LONG_TTL));
    }

    /** Returns the lock {@code a} with a new session. */
    Lock lock(Store view) {
        return new Lock(session(view), "a");
    }

    void awaitContenders(int count) {
        await(count + " contenders", () -> store.range(KeyRange.prefix("a/")).count() == count);
    }

    static void await(String description, Supplier<Boolean> condition) {
        Await.until(description, TIMEOUT, condition::get);
    }

    static <T> T get(Future<T> future) throws Exception {
        return future.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }

    static <T> T next(BlockingQueue<T> queue) throws InterruptedException {
        return Objects.requireNonNull(queue.poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS), "nothing arrived");
    }

    /** Returns a future that completes when a listener, added with the given method, is called. */
    static CompletableFuture<Boolean> called(Consumer<Runnable> addListener) {
        CompletableFuture<Boolean> called = new CompletableFuture<>();
        addListener.accept(() -> called.complete(true));
        return called;
    }

    /** Returns a candidate that reports its terms, and runs until it is interrupted. */
    static LeaderElection.Listener candidate(BlockingQueue<Optional<Leadership>> terms) {
        return new LeaderElection.Listener() {
            @Override
            public void onElected(Leadership leadership) throws InterruptedException {
                terms.add(Optional.of(leadership));
                new CountDownLatch(1).await();
            }

            @Override
            public void onRevoked() {
                terms.add(Optional.empty());
            }
        };
    }
}
