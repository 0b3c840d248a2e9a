/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Compare;
import dev.nightjar.KeyRange;
import dev.nightjar.Op;
import dev.nightjar.Store;
import dev.nightjar.WatchListener;
import dev.nightjar.recipes.Codec;
import dev.nightjar.recipes.FencedException;
import dev.nightjar.recipes.Job;
import dev.nightjar.recipes.Partition;
import dev.nightjar.recipes.PartitionGroup;
import dev.nightjar.recipes.RetryPolicy;
import dev.nightjar.recipes.TypedMap;
import dev.nightjar.recipes.WorkQueue;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the partition group and the work queue do on every kind of store. */
abstract class WorkRecipeContract extends MapRecipeContract {
    private static final RetryPolicy QUICKLY = new RetryPolicy(3, Duration.ofMillis(50), Duration.ofMillis(80));

    /** A member that records its partitions. */
    private final class Member implements PartitionGroup.Listener {
        final Map<Integer, Partition> owned = new ConcurrentHashMap<>();
        final AtomicInteger revocations = new AtomicInteger();
        final WatchListener.Registration handle;
        volatile Consumer<Partition> stop = _ -> {};

        Member(Store view, String label, int partitions) {
            handle = closeLater(new PartitionGroup(view, "g", partitions, LONG_TTL).join(label, this));
        }

        @Override
        public void onAssigned(Partition partition) {
            owned.put(partition.index(), partition);
        }

        @Override
        public void onRevoked(Partition partition) {
            stop.accept(partition);
            revocations.incrementAndGet();
            owned.remove(partition.index());
        }

        void awaitShare(int count) {
            await(count + " partitions", () -> owned.size() == count);
        }
    }

    private boolean holds(Compare guard) {
        return store.txn(Op.when(guard).then(Op.get("any"))).succeeded();
    }

    @Test
    void join_and_leave_move_only_the_share_of_that_member() {
        store.put("g/owners/3/offset", "data");
        store.put("g/members/readme", "data");
        Member a = new Member(store, "a", 200);
        a.awaitShare(200);
        Member b = new Member(store, "b", 200);
        b.awaitShare(100);
        Member c = new Member(store, "c", 200);
        c.awaitShare(66);
        assertThat(List.of(a.revocations.get(), b.revocations.get())).containsExactly(133, 33);

        a.handle.close();

        assertThat(a.owned).isEmpty();
        b.awaitShare(100);
        c.awaitShare(100);
        assertThat(List.of(b.revocations.get(), c.revocations.get())).containsExactly(33, 0);
        SortedMap<Integer, String> owners = new PartitionGroup(store, "g", 200).owners();
        assertThat(owners).hasSize(200);
        assertThat(b.owned.keySet()).allMatch(index -> "b".equals(owners.get(index)));
    }

    @Test
    void partition_moves_after_its_owner_has_stopped_or_lost_it() throws Exception {
        Member a = new Member(store, "a", 2);
        a.awaitShare(2);
        CompletableFuture<Partition> stopping = new CompletableFuture<>();
        CompletableFuture<Boolean> stopped = new CompletableFuture<>();
        a.stop = partition -> {
            stopping.complete(partition);
            var _ = stopped.join();
        };
        Member b = new Member(store, "b", 2);
        Partition old = get(stopping);
        assertThat(old.isHeld()).isFalse();
        assertThat(holds(old.guard())).isTrue();
        assertThat(b.owned).isEmpty();

        stopped.complete(true);
        b.awaitShare(1);
        Partition moved = b.owned.values().iterator().next();
        assertThat(moved.token()).isGreaterThan(old.token());
        assertThat(holds(old.guard())).isFalse();

        store.revokeLease(store.get("g/owners/" + moved.index()).orElseThrow().leaseId());
        await("the loss and the return", () -> b.revocations.get() == 1 && b.owned.size() == 1);
        assertThat(moved.isHeld()).isFalse();
        assertThat(holds(moved.guard())).isFalse();
    }

    @Test
    void member_with_another_number_of_partitions_waits_for_the_older_ones() {
        Member old = new Member(store, "old", 4);
        old.awaitShare(4);
        Member upgraded = new Member(store, "new", 6);
        await("two members", () -> store.range(KeyRange.prefix("g/members/")).count() == 2);
        new Member(store, "also old", 4).awaitShare(2);
        assertThat(upgraded.owned).isEmpty();

        old.handle.close();

        upgraded.awaitShare(6);
    }

    private WorkQueue<String> queue(Store view) {
        return new WorkQueue<>(view, "q", Codec.STRING, LONG_TTL);
    }

    private void awaitEmpty(WorkQueue<?> queue) {
        await("an empty queue", () -> queue.stats().equals(new WorkQueue.Stats(0, 0, 0, 0)));
        assertThat(store.range(KeyRange.prefix("q/items/")).count()).isZero();
    }

    @Test
    void items_are_handled_in_order_and_a_delay_holds_back_only_its_own() throws Exception {
        WorkQueue<String> queue = queue(store);
        store.put("q/state/ready/readme", "data");
        BlockingQueue<String> handled = new LinkedBlockingQueue<>();
        String later = queue.add("next year", Duration.ofDays(365));
        List.of("1", "2", "3").forEach(queue::add);
        closeLater(queue.work(1, job -> handled.add(job.value())));
        assertThat(List.of(next(handled), next(handled), next(handled))).containsExactly("1", "2", "3");

        long start = System.nanoTime();
        queue.add("soon", Duration.ofMillis(300));

        assertThat(next(handled)).isEqualTo("soon");
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(290));
        assertThat(queue.item(later)).contains("next year");
        assertThat(queue.stats().delayed()).isOne();
    }

    @Test
    void failing_item_becomes_a_dead_letter_that_can_be_retried_or_discarded() {
        WorkQueue<Long> queue = new WorkQueue<>(store, "q", Codec.LONG, LONG_TTL);
        List<Integer> attempts = new CopyOnWriteArrayList<>();
        closeLater(queue.work(2, QUICKLY, job -> {
            attempts.add(job.attempt());
            if (attempts.size() <= 3) {
                throw new IllegalStateException("expected by the test");
            }
        }));
        String failing = queue.add(1L);
        String malformed = queue(store).add("not a number");
        await("two dead letters", () -> queue.stats().dead() == 2);
        assertThat(queue.deadLetters())
                .containsExactly(
                        new WorkQueue.DeadLetter(failing, 3, "java.lang.IllegalStateException: expected by the test"),
                        new WorkQueue.DeadLetter(
                                malformed,
                                3,
                                "dev.nightjar.NightjarException: the codec cannot decode the value of \"q/items/"
                                        + malformed + "\""));

        assertThat(List.of(queue.retry(failing), queue.discard(malformed))).containsOnly(true);
        assertThat(List.of(queue.retry(malformed), queue.discard(malformed))).containsOnly(false);

        awaitEmpty(queue);
        assertThat(attempts).containsExactly(1, 2, 3, 1);
    }

    /** Starts a worker whose handler reports its job, and returns normally when it is interrupted. */
    private WatchListener.Registration startStuckWorker(BlockingQueue<Job<String>> jobs) {
        return closeLater(queue(store).work(1, new RetryPolicy(1, Duration.ZERO, Duration.ZERO), job -> {
            jobs.add(job);
            while (!Thread.interrupted()) {
                LockSupport.park();
            }
        }));
    }

    private void revokeWorkers() {
        store.range(KeyRange.prefix("q/state/workers/")).entries().forEach(key -> store.revokeLease(key.leaseId()));
    }

    @Test
    void item_of_a_lost_worker_returns_and_its_old_job_is_fenced() throws Exception {
        BlockingQueue<Job<String>> jobs = new LinkedBlockingQueue<>();
        startStuckWorker(jobs);
        queue(store).add("item");
        Job<String> first = next(jobs);

        revokeWorkers();

        Job<String> second = next(jobs);
        assertThat(second.id()).isEqualTo(first.id());
        assertThat(second.attempt()).isEqualTo(2);
        assertThat(second.token()).isGreaterThan(first.token());
        assertThat(first.isHeld()).isFalse();
        assertThatThrownBy(() -> first.complete(Op.put("result", "old"))).isInstanceOf(FencedException.class);
        second.complete(Op.put("result", "new"));
        assertThat(store.get("result").orElseThrow().version()).isOne();
        awaitEmpty(queue(store));
        revokeWorkers();
    }

    @Test
    @Tag("java-client")
    void item_is_a_dead_letter_after_five_lost_workers_but_a_stop_does_not_count() throws Exception {
        BlockingQueue<Job<String>> jobs = new LinkedBlockingQueue<>();
        var stopped = startStuckWorker(jobs);
        queue(store).add("item");
        next(jobs);
        stopped.close();
        assertThat(queue(store).stats()).isEqualTo(new WorkQueue.Stats(1, 0, 0, 0));

        startStuckWorker(jobs);
        for (int attempt = 1; attempt <= WorkQueue.MAX_LOSSES; attempt++) {
            assertThat(next(jobs).attempt()).isEqualTo(attempt);
            revokeWorkers();
        }

        await("the dead letter", () -> queue(store).stats().dead() == 1);
    }

    @Test
    @Tag("java-client")
    void handler_that_ignores_the_stop_keeps_only_its_own_item() throws Exception {
        WorkQueue<String> queue = queue(store);
        CompletableFuture<Boolean> unblock = new CompletableFuture<>();
        AtomicInteger started = new AtomicInteger();
        var worker = closeLater(queue.work(2, job -> {
            started.incrementAndGet();
            if (job.value().equals("stubborn")) {
                var _ = unblock.join();
            }
            new CountDownLatch(1).await();
        }));
        this.<AutoCloseable>closeLater(() -> unblock.complete(true));
        List.of("stubborn", "other").forEach(queue::add);
        await("both handlers", () -> started.get() == 2);

        Future<?> closed = threads.submit(worker::close);

        await("the other item", () -> queue.stats().equals(new WorkQueue.Stats(1, 0, 1, 0)));
        unblock.complete(true);
        get(closed);
        await("both items", () -> queue.stats().ready() == 2);
    }

    @Test
    @Tag("java-client")
    void item_that_crashes_its_workers_takes_no_other_to_the_dead_letters() {
        WorkQueue<String> queue = queue(store);
        String poison = queue.add("poison");
        queue.add("slow");
        CountDownLatch finish = new CountDownLatch(1);
        AtomicInteger deliveries = new AtomicInteger();
        closeLater(queue.work(2, job -> {
            if (job.id().equals(poison)) {
                deliveries.incrementAndGet();
            }
            if (!job.value().equals("quick")) {
                finish.await();
            }
        }));

        for (int crash = 1; crash <= WorkQueue.MAX_LOSSES; crash++) {
            int expected = crash;
            await("the poison", () -> deliveries.get() == expected);
            if (crash == WorkQueue.MAX_LOSSES) {
                String quick = queue.add("quick");
                await(
                        "an item that passes the one held back",
                        () -> queue.item(quick).isEmpty());
            }
            revokeWorkers();
        }
        await("the dead letter", () -> queue.stats().dead() > 0);
        finish.countDown();

        await("the slow item", () -> queue.stats().equals(new WorkQueue.Stats(0, 0, 0, 1)));
        assertThat(queue.deadLetters().map(WorkQueue.DeadLetter::id)).containsExactly(poison);
    }

    @Test
    @Tag("java-client")
    void worker_continues_after_a_lost_session_although_a_handler_hangs() {
        WorkQueue<String> queue = queue(store);
        CompletableFuture<Boolean> started = new CompletableFuture<>();
        CompletableFuture<Boolean> unblock = new CompletableFuture<>();
        closeLater(queue.work(1, _ -> {
            if (started.complete(true)) {
                var _ = unblock.join();
            }
        }));
        this.<AutoCloseable>closeLater(() -> unblock.complete(true));
        queue.add("item");
        await("the handler", started::isDone);

        revokeWorkers();

        awaitEmpty(queue);
    }

    @Test
    void requests_for_an_item_depend_on_neither_the_backlog_nor_the_workers() {
        int items = 2500; // more than the dispatcher keeps in memory
        WorkQueue<String> queue = queue(store);
        Set<String> handled = ConcurrentHashMap.newKeySet();
        CountDownLatch added = new CountDownLatch(1);
        for (int i = 0; i < 10; i++) {
            closeLater(queue(faulty.store()).work(4, job -> {
                added.await();
                assertThat(handled.add(job.value())).isTrue();
            }));
        }
        await(
                "the workers",
                () -> store.range(KeyRange.prefix("q/state/workers/")).count() == 10);
        IntStream.range(0, 25)
                .mapToObj(thread -> CompletableFuture.runAsync(
                        () -> IntStream.range(0, items / 25).forEach(i -> queue.add(thread + "-" + i)), threads))
                .toList()
                .forEach(CompletableFuture::join);
        added.countDown();

        awaitEmpty(queue);

        assertThat(handled).hasSize(items);
        assertThat(faulty.completed("txn")).isLessThan(3 * items + 50); // an assignment, a read and a completion
        assertThat(faulty.completed("range") + faulty.completed("scan")).isLessThan(30);
    }

    @Test
    void idle_recipes_only_renew_their_leases() {
        Store view = faulty.store();
        List<Member> members = List.of(new Member(view, "a", 4), new Member(view, "b", 4));
        closeLater(queue(view).work(1, _ -> {}));
        closeLater(TypedMap.open(view, "m", Codec.STRING));
        queue(store).add("later", Duration.ofDays(1));
        queue(store).add("now");
        members.forEach(member -> member.awaitShare(2));
        await("the first item", () -> queue(store).stats().equals(new WorkQueue.Stats(0, 1, 0, 0)));
        awaitRenewals();
        long revision = store.range(KeyRange.all()).revision();
        int requests = faulty.completed("txn") + faulty.completed("range") + faulty.completed("watch");

        awaitRenewals();

        assertThat(store.range(KeyRange.all()).revision()).isEqualTo(revision);
        assertThat(faulty.completed("txn") + faulty.completed("range") + faulty.completed("watch"))
                .isEqualTo(requests);
    }

    /** Each of the four sessions renews once a second. */
    private void awaitRenewals() {
        int before = faulty.completed("renewLease");
        await("renewals", () -> faulty.completed("renewLease") > before + 4);
    }
}
