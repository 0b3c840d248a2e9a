/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Bytes;
import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.Op;
import dev.nightjar.OutcomeUnknownException;
import dev.nightjar.Result;
import dev.nightjar.Store;
import dev.nightjar.recipes.AtomicUpdate;
import dev.nightjar.recipes.LeaderElection;
import dev.nightjar.recipes.Leadership;
import dev.nightjar.recipes.Lock;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.ReadWriteLock;
import dev.nightjar.recipes.Semaphore;
import dev.nightjar.recipes.ServiceInstance;
import dev.nightjar.recipes.ServiceRegistry;
import dev.nightjar.recipes.Session;
import dev.nightjar.recipes.SessionLostException;
import dev.nightjar.recipes.SessionSupplier;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the recipes do on every kind of store. */
abstract class RecipeContract extends WorkRecipeContract {
    private static final ServiceInstance INSTANCE =
            new ServiceInstance("web", "eu/1", URI.create("https://[::1]:8443"), Map.of("a=b\n", "ü +%\n", "", ""));

    @Test
    void try_lock_gives_up_and_leaves_no_key_jetcd_1305() throws Exception {
        Ownership held = lock(store).lock();
        assertThat(held.key())
                .hasToString("a/" + Long.toHexString(held.session().leaseId()));
        Lock other = lock(store);
        assertThat(other.tryLock()).isEmpty();
        assertThat(new Lock(held.session(), "a").tryLock()).isEmpty();
        long start = System.nanoTime();
        assertThat(other.tryLock(Duration.ofMillis(100))).isEmpty();
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(Duration.ofMillis(100));
        awaitContenders(1);
        assertThat(passes(held)).isTrue();
        held.close();
        assertThat(other.tryLock()).isPresent();
    }

    @Test
    void threads_exclude_each_other_within_and_across_sessions() throws Exception {
        List<Session> sessions = List.of(session(store), session(store));
        AtomicInteger holders = new AtomicInteger();
        List<Long> tokens = new CopyOnWriteArrayList<>();
        List<Future<Boolean>> workers = new ArrayList<>();
        for (int i = 0; i < 24; i++) {
            Lock lock = new Lock(sessions.get(i % 2), "a");
            workers.add(threads.submit(() -> {
                try (Ownership held = lock.lock()) {
                    holders.incrementAndGet();
                    tokens.add(held.token());
                    return passes(held) && holders.decrementAndGet() == 0;
                }
            }));
        }
        for (Future<Boolean> worker : workers) {
            assertThat(get(worker)).isTrue();
        }
        assertThat(tokens).isSorted().doesNotHaveDuplicates();
    }

    @Test
    void lock_passes_on_without_a_read_and_a_release_wakes_no_distant_waiter() throws Exception {
        Ownership held = lock(store).lock();
        List<Future<Ownership>> waiters = new ArrayList<>();
        for (int i = 1; i <= 12; i++) {
            waiters.add(threads.submit(lock(i == 12 ? faulty.store() : store)::lock));
            awaitContenders(i + 1);
        }
        await("the watches of one key ahead and of its own", () -> faulty.completed("watch") == 2);

        for (int i = 0; i < waiters.size(); i++) {
            assertThat(waiters.subList(i, waiters.size())).noneMatch(Future::isDone);
            held.close();
            held = get(waiters.get(i));
            int watches = i < 3 ? 2 : 3; // the third follows the front of the queue
            await("the last waiter", () -> faulty.completed("watch") >= watches);
        }

        assertThat(passes(held)).isTrue();
        assertThat(faulty.completed("range")).isOne();
    }

    @Test
    void free_lock_takes_one_request_to_acquire_and_one_to_release() throws Exception {
        Lock lock = lock(faulty.store());

        lock.lock().close();
        lock.tryLock().orElseThrow().close();

        assertThat(faulty.completed("txn")).isEqualTo(4);
        assertThat(faulty.completed("range") + faulty.completed("scan")).isZero();
    }

    @Test
    void interrupted_waiter_leaves_without_passing_on_the_lock() throws Exception {
        Ownership first = lock(store).lock();
        Future<Ownership> second = threads.submit(lock(store)::lock);
        awaitContenders(2);
        Future<Ownership> third = threads.submit(lock(faulty.store())::lock);
        await("its watch", () -> faulty.completed("watch") == 1);

        second.cancel(true);

        awaitContenders(2);
        assertThat(lock(store).tryLock(Duration.ofMillis(100))).isEmpty();
        assertThat(third).isNotDone();
        first.close();
        assertThat(passes(get(third))).isTrue();
    }

    @Test
    void semaphore_admits_its_permits_in_order_even_within_a_session() throws Exception {
        Session session = session(store);
        Semaphore semaphore = new Semaphore(session, "a", 2);
        Ownership first = semaphore.acquire();
        Ownership second = semaphore.tryAcquire().orElseThrow();
        assertThat(new Semaphore(session(store), "a", 5).tryAcquire()).isEmpty();
        Future<Ownership> third = threads.submit(semaphore::acquire);
        awaitContenders(3);
        Future<Ownership> fourth = threads.submit(new Semaphore(session(store), "a", 2)::acquire);
        awaitContenders(4);

        second.close();

        assertThat(passes(get(third))).isTrue();
        assertThat(passes(second)).isFalse();
        assertThat(fourth).isNotDone();
        store.revokeLease(session.leaseId());
        get(called(first::onLost));
        assertThat(passes(get(fourth))).isTrue();
    }

    @Test
    void readers_share_the_lock_and_do_not_overtake_a_writer() throws Exception {
        ReadWriteLock lock = new ReadWriteLock(session(store), "a");
        List<Ownership> readers =
                List.of(lock.readLock().lock(), lock.readLock().tryLock().orElseThrow());
        assertThat(lock(store).tryLock()).isEmpty();
        Future<Ownership> writer = threads.submit(lock.writeLock()::lock);
        awaitContenders(3);
        assertThat(lock.readLock().tryLock()).isEmpty();
        List<Future<Ownership>> later =
                List.of(threads.submit(lock.readLock()::lock), threads.submit(lock.readLock()::lock));
        awaitContenders(5);

        readers.get(1).close();
        assertThat(writer).isNotDone();
        readers.get(0).close();
        Ownership written = get(writer);
        assertThat(later).noneMatch(Future::isDone);
        written.close();

        for (Future<Ownership> reader : later) {
            assertThat(passes(get(reader))).isTrue();
        }
    }

    @Test
    void nested_names_are_independent() throws Exception {
        new Lock(session(store), "a/b").lock();
        assertThat(new LeaderElection(store, "a").leader()).isEmpty();
        assertThat(lock(store).tryLock(TIMEOUT)).isPresent();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 1200})
    void data_below_the_name_is_no_contender(int keys) throws Exception {
        store.delete(KeyRange.prefix("a/"));
        IntStream.rangeClosed(1, keys)
                .mapToObj(i -> store.async().put("a/" + i, "invoice"))
                .toList()
                .forEach(CompletableFuture::join);
        store.put("a/state", "paid");
        for (int version = 1; version <= 2; version++) {
            store.put(Op.put("a/1799441831000", "").withLease(session(store).leaseId()));
        }
        store.put(Op.put("a/cafe", "").withLease(session(store).leaseId()));
        LeaderElection election = new LeaderElection(store, "a", LONG_TTL);
        assertThat(election.leader()).isEmpty();

        Ownership held = lock(store).tryLock().orElseThrow();
        assertThat(lock(store).tryLock()).isEmpty();
        assertThat(lock(store).tryLock(Duration.ofMillis(50))).isEmpty();
        Future<Leadership> next = threads.submit(() -> election.campaign("next"));
        held.close();

        closeLater(get(next));
        assertThat(election.leader().orElseThrow().value()).isEqualTo("next");
    }

    @Test
    void leader_that_has_moved_its_key_to_another_lease_still_leads() throws Exception {
        Ownership held = lock(store).lock();
        store.put(
                Op.put(held.key(), Bytes.of("resumed")).withLease(session(store).leaseId()));

        assertThat(lock(store).tryLock()).isEmpty();
    }

    @Test
    void attempts_that_give_up_behind_one_holder_write_nothing() throws Exception {
        Ownership held = lock(store).lock();
        List<Lock> others = List.of(lock(store), lock(faulty.store()));
        assertThat(others.get(0).tryLock()).isEmpty();
        assertThat(store.range(KeyRange.all()).revision()).isEqualTo(held.token());
        for (Lock other : others) {
            assertThat(other.tryLock(Duration.ofMillis(20))).isEmpty();
        }
        awaitContenders(1);
        long revision = store.range(KeyRange.all()).revision();

        for (Lock other : others) {
            assertThat(other.tryLock(Duration.ofMillis(20))).isEmpty();
            assertThat(other.tryLock()).isEmpty();
        }
        assertThat(store.range(KeyRange.all()).revision()).isEqualTo(revision);

        Future<Optional<Ownership>> patient = threads.submit(() -> others.get(0).tryLock(TIMEOUT));
        awaitContenders(2); // a longer attempt is no repetition
        held.close();
        assertThat(get(patient)).isPresent();
    }

    @Test
    void repeated_attempt_notices_that_the_waiter_ahead_has_left() throws Exception {
        ReadWriteLock lock = new ReadWriteLock(session(store), "a");
        lock.readLock().lock();
        Future<Ownership> writer = threads.submit(lock.writeLock()::lock);
        awaitContenders(2);
        Lock reader = new ReadWriteLock(session(faulty.store()), "a").readLock();
        assertThat(reader.tryLock(Duration.ofSeconds(1))).isEmpty();
        faulty.once("watch", call -> {
            writer.cancel(true);
            return call.get();
        });

        assertThat(reader.tryLock(Duration.ofSeconds(2))).isPresent();
    }

    @Test
    void holder_whose_key_is_detached_from_its_lease_loses_the_lock() throws Exception {
        Ownership held = lock(store).lock();

        Session session = session(store);
        Future<Ownership> waiter = threads.submit(new Lock(session, "a")::lock);
        awaitContenders(2);
        store.put("a/" + Long.toHexString(session.leaseId()), "by hand");
        store.put(held.key(), Bytes.of("by hand"));

        assertThat(called(held::onLost)).succeedsWithin(TIMEOUT);
        assertThat(called(get(waiter)::onLost)).succeedsWithin(TIMEOUT);
        awaitContenders(0);
    }

    @Test
    void supplied_session_that_was_revoked_unnoticed_is_replaced() throws Exception {
        SessionSupplier sessions = closeLater(new SessionSupplier(store, LONG_TTL));
        for (int i = 0; i < 3; i++) {
            try (Ownership held = new Lock(sessions.get(), "a").lock()) {
                assertThat(passes(held)).isTrue();
            }
            store.revokeLease(sessions.get().leaseId());
        }
    }

    @Test
    void interrupted_thread_makes_no_attempt() throws Exception {
        Lock lock = lock(faulty.store());
        long revision = store.range(KeyRange.all()).revision();
        Thread.currentThread().interrupt();

        assertThatThrownBy(lock::lock).isInstanceOf(InterruptedException.class);
        assertThat(Thread.interrupted()).isFalse();
        assertThat(lock(store).lock().token()).isEqualTo(revision + 1);
    }

    @Test
    void deleted_holder_is_told_and_deleted_waiter_queues_again() throws Exception {
        Ownership held = lock(store).lock();
        Future<Ownership> waiter = threads.submit(lock(store)::lock);
        awaitContenders(2);
        long deleted = store.delete(KeyRange.prefix("a/")).revision();
        get(called(held::onLost));
        assertThat(held.isHeld()).isFalse();
        assertThat(passes(held)).isFalse();
        assertThat(get(waiter).token()).isGreaterThan(deleted);
    }

    @Test
    void revoked_lease_ends_the_session_and_its_waiters() throws Exception {
        lock(store).lock();
        Session session = session(store);
        Future<Ownership> waiter = threads.submit(new Lock(session, "a")::lock);
        awaitContenders(2);
        store.revokeLease(session.leaseId());
        assertThatThrownBy(() -> get(waiter)).hasCauseInstanceOf(SessionLostException.class);
        get(called(session::onLost));
        assertThatThrownBy(new Lock(session, "b")::tryLock).isInstanceOf(SessionLostException.class);
    }

    @Test
    void waiter_notices_a_release_that_was_compacted() throws Exception {
        Ownership held = lock(store).lock();
        faulty.once("watch", call -> {
            held.close();
            store.compact(store.put("other", "").revision());
            return call.get();
        });
        assertThat(lock(faulty.store()).tryLock(TIMEOUT)).isPresent();
    }

    @Test
    void lock_is_acquired_despite_lost_responses() throws Exception {
        faulty.loseResponse("grantLease", () -> {});
        faulty.loseResponse("txn", () -> {});
        assertThat(passes(lock(faulty.store()).tryLock(TIMEOUT).orElseThrow())).isTrue();
    }

    @Test
    void put_that_is_applied_after_the_release_does_not_block_others() throws Exception {
        Supplier<Result.Txn> put = faulty.delayTxn(() -> {});
        Ownership held = lock(faulty.store()).lock();
        held.close();
        awaitContenders(0);
        assertThat(put.get().succeeded()).isTrue();
        assertThat(lock(store).tryLock(TIMEOUT)).isPresent();
        assertThat(held.session().isValid()).isTrue();
    }

    @Test
    void delayed_release_is_repeated_and_spares_a_later_acquisition() throws Exception {
        Lock lock = lock(faulty.store());
        Ownership first = lock.lock();
        Supplier<Result.Txn> deletion = faulty.delayTxn(() -> {});
        first.close();
        Ownership second = lock.lock();
        assertThat(deletion.get().succeeded()).isFalse();
        assertThat(passes(first)).isFalse();
        assertThat(passes(second)).isTrue();
        faulty.delayTxn(() -> {});
        second.close();
        awaitContenders(0);
    }

    @Test
    void observer_follows_campaign_proclaim_and_resign() throws Exception {
        LeaderElection election = new LeaderElection(store, "a", LONG_TTL);
        BlockingQueue<String> seen = new LinkedBlockingQueue<>();
        closeLater(election.observe(
                leader -> seen.add(leader.map(LeaderElection.Leader::value).orElse("none"))));
        assertThat(next(seen)).isEqualTo("none");
        Leadership first = election.campaign("one");
        assertThat(next(seen)).isEqualTo("one");
        Future<Leadership> second = threads.submit(() -> election.campaign("two"));
        awaitContenders(2);
        assertThat(first.proclaim("uno")).isTrue();
        assertThat(next(seen)).isEqualTo("uno");
        assertThat(election.leader()).contains(new LeaderElection.Leader(first.key(), "uno", first.token()));
        first.resign();
        assertThat(next(seen)).isEqualTo("two");
        assertThat(first.proclaim("late")).isFalse();
        get(second).close();
        assertThat(next(seen)).isEqualTo("none");
    }

    @Test
    void candidate_is_elected_again_after_a_lost_session() throws Exception {
        BlockingQueue<Optional<Leadership>> terms = new LinkedBlockingQueue<>();
        var candidacy = closeLater(new LeaderElection(store, "a", LONG_TTL).join("me", candidate(terms)));
        Leadership first = next(terms).orElseThrow();
        store.revokeLease(first.session().leaseId());
        assertThat(next(terms)).isEmpty();
        assertThat(next(terms).orElseThrow().token()).isGreaterThan(first.token());
        candidacy.close();
        assertThat(terms).containsExactly(Optional.empty());
        awaitContenders(0);
    }

    @Test
    void instance_returns_after_a_deleted_key_and_a_lost_session() {
        ServiceRegistry registry = new ServiceRegistry(store, "s", LONG_TTL);
        store.put("s/junk/1", "not a URI");
        store.put("s/junk", "http://host");
        var registration = closeLater(registry.register(INSTANCE));
        assertThat(registry.services()).containsExactly("web");
        assertThat(registry.instances("we")).isEmpty();
        assertThat(store.delete("s/web/eu/1").deleted()).isOne();
        await("the key", () -> registry.instances("web").equals(List.of(INSTANCE)));
        store.revokeLease(store.get("s/web/eu/1").orElseThrow().leaseId());
        await("a new session", () -> registry.instances("web").equals(List.of(INSTANCE)));
        registration.close();
        await("no service", () -> registry.services().isEmpty());
    }

    @Test
    void instance_is_replaced_without_a_gap() throws Exception {
        ServiceRegistry registry = new ServiceRegistry(store, "s/", LONG_TTL);
        BlockingQueue<List<ServiceInstance>> seen = new LinkedBlockingQueue<>();
        var old = closeLater(registry.register(INSTANCE));
        closeLater(registry.observe("web", seen::add));
        assertThat(next(seen)).containsExactly(INSTANCE);
        ServiceInstance moved = new ServiceInstance("web", INSTANCE.id(), URI.create("http://other:80"));
        var current = closeLater(registry.register(moved));
        old.close();
        assertThat(next(seen)).containsExactly(moved);
        assertThat(store.get("s/web/eu/1").orElseThrow().version()).isEqualTo(2);
        current.close();
        assertThat(next(seen)).isEmpty();
    }

    @Test
    void concurrent_updates_are_each_applied_once_and_with_one_transaction() throws Exception {
        List<Future<KeyValue>> updates = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            updates.add(threads.submit(() -> increment(faulty.store())));
        }

        for (Future<KeyValue> update : updates) {
            assertThat(get(update).value())
                    .hasToString(Long.toString(get(update).version()));
        }
        assertThat(store.get("n").orElseThrow().value()).hasToString("50");
        assertThat(faulty.completed("txn")).isEqualTo(50);
    }

    @Test
    void update_is_not_applied_twice_after_an_unknown_outcome() {
        faulty.loseResponse("txn", () -> store.delete("n"));
        assertThatThrownBy(() -> increment(faulty.store())).isInstanceOf(OutcomeUnknownException.class);
        assertThat(store.get("n")).isEmpty();

        long lease = session(store).leaseId();
        store.put(Op.put("n", "0").withLease(lease));
        faulty.loseResponse("txn", () -> {});
        assertThatThrownBy(() -> increment(faulty.store())).isInstanceOf(OutcomeUnknownException.class);
        faulty.loseResponse("txn", () -> increment(store));
        assertThatThrownBy(() -> increment(faulty.store())).isInstanceOf(OutcomeUnknownException.class);

        Supplier<Result.Txn> delayed = faulty.delayTxn(() -> {});
        KeyValue written = increment(faulty.store());
        assertThat(written.value()).hasToString("4");
        assertThat(written.leaseId()).isEqualTo(lease);
        assertThat(delayed.get().succeeded()).isFalse();

        faulty.delayTxn(() -> store.put("n", "100"));
        assertThat(increment(faulty.store()).value()).hasToString("101");
    }

    private static KeyValue increment(Store view) {
        return AtomicUpdate.update(view, "n", old -> Long.toString(Long.parseLong(old.orElse("0")) + 1));
    }

    private boolean passes(Ownership held) {
        return store.txn(Op.when(held.guard()).then(Op.put("guarded", ""))).succeeded();
    }

    @Test
    @Tag("java-client")
    void what_is_held_or_awaited_takes_no_thread() throws Exception {
        int count = 100;
        int before = Thread.getAllStackTraces().size();
        ServiceRegistry registry = new ServiceRegistry(store, "services", LONG_TTL);
        for (int i = 0; i < count; i++) {
            var _ = new Lock(session(store), "lock" + i).lock();
            closeLater(new LeaderElection(store, "a", LONG_TTL).join("value", candidate(new LinkedBlockingQueue<>())));
            closeLater(registry.register(new ServiceInstance("service", "id" + i, URI.create("http://host"))));
        }
        awaitContenders(count);

        await("few threads", () -> Thread.getAllStackTraces().size() < before + count / 2);
    }

    @Test
    void supplier_replaces_a_lost_session_whose_lock_stays_lost() throws Exception {
        SessionSupplier sessions = closeLater(new SessionSupplier(store, LONG_TTL));
        Session first = sessions.get();
        Ownership held = new Lock(first, "a").lock();
        assertThat(sessions.get()).isSameAs(first);

        store.revokeLease(first.leaseId());
        await("the loss", () -> !first.isValid());

        assertThat(new Lock(sessions.get(), "a").tryLock()).isPresent();
        assertThat(held.isHeld()).isFalse();
        sessions.close();
        assertThat(store.range(KeyRange.prefix("a/")).entries()).isEmpty();
        assertThatThrownBy(sessions::get).isInstanceOf(IllegalStateException.class);
    }
}
