/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.Compare;
import dev.nightjar.LocalCache;
import dev.nightjar.NightjarException;
import dev.nightjar.Store;
import dev.nightjar.UnavailableException;
import dev.nightjar.recipes.Codec;
import dev.nightjar.recipes.Counter;
import dev.nightjar.recipes.FencedException;
import dev.nightjar.recipes.Ownership;
import dev.nightjar.recipes.TypedMap;
import dev.nightjar.recipes.WorkQueue;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** What the typed map and the counter do on every kind of store. */
abstract class MapRecipeContract extends RecipeFixture {
    private TypedMap<Long> map(Store view) {
        return closeLater(TypedMap.open(view, "m", Codec.LONG));
    }

    @Test
    void map_shows_its_own_writes_and_swaps_only_what_is_unchanged() throws Exception {
        TypedMap<Long> map = map(faulty.store());
        BlockingQueue<String> changes = new LinkedBlockingQueue<>();
        map.put("ü/1", 1L);
        map(store)
                .addListener(change -> changes.add(change.key() + " "
                        + change.previous().orElse(0L) + ">" + change.value().orElse(0L)));
        assertThat(next(changes)).isEqualTo("ü/1 0>1");
        long revision = map.entry("ü/1").orElseThrow().revision();

        assertThat(map.putIfAbsent("ü/1", 2L)).isFalse();
        assertThat(map.compareAndSet("ü/1", revision, 3L)).isTrue();
        assertThat(map.compareAndSet("ü/1", revision, 4L)).isFalse();
        assertThat(map.compareAndRemove("ü/1", revision)).isFalse();
        assertThat(map.update("ü/1", old -> old.orElseThrow() + 2)).isEqualTo(5);
        assertThat(map.toMap()).isEqualTo(Map.of("ü/1", 5L));
        assertThat(map.remove("ü/1")).isTrue();
        assertThat(map.remove("ü/1")).isFalse();

        assertThat(map.size()).isZero();
        assertThat(List.of(next(changes), next(changes), next(changes)))
                .containsExactly("ü/1 1>3", "ü/1 3>5", "ü/1 5>0");
        assertThat(faulty.completed("get") + faulty.completed("range")).isZero();
    }

    @Test
    void map_opens_during_an_outage_and_loads_afterwards() throws Exception {
        store.put("m/k", "1");
        CompletableFuture<Boolean> recovered = new CompletableFuture<>();
        this.<AutoCloseable>closeLater(() -> recovered.complete(true));
        faulty.once("cache", _ -> {
            faulty.once("cache", call -> recovered.thenApply(_ -> call.get()).join());
            throw new UnavailableException("no leader", null);
        });
        TypedMap<Long> map = map(faulty.store());
        BlockingQueue<Long> values = new LinkedBlockingQueue<>();
        map.addListener(change -> change.value().ifPresent(values::add));
        assertThat(map.state()).isEqualTo(LocalCache.State.RECONNECTING);
        Future<Optional<Long>> read = threads.submit(() -> {
            while (true) {
                try {
                    return map.get("k");
                } catch (UnavailableException e) {
                    assertThat(e).hasMessage("the map \"m/\" is not loaded yet: no leader");
                }
            }
        });

        recovered.complete(true);

        assertThat(next(values)).isOne();
        assertThat(get(read)).contains(1L);
        store.put("m/k", "2");
        map.sync();
        assertThat(map.get("k")).contains(2L);
    }

    @Test
    void value_that_cannot_be_decoded_fails_only_the_calls_that_need_it() throws Exception {
        store.put("m/a", "not a number");
        store.put("m/b", " 2\r\n");
        TypedMap<Long> map = map(store);
        BlockingQueue<Long> values = new LinkedBlockingQueue<>();
        map.addListener(change -> {
            change.value().ifPresent(values::add);
            throw new AssertionError("expected by the test");
        });

        assertThatThrownBy(() -> map.get("a"))
                .isExactlyInstanceOf(NightjarException.class)
                .hasMessageContaining("m/a");
        assertThat(next(values)).isEqualTo(2);
        map.put("a", 1L);
        assertThat(next(values)).isOne();
    }

    @Test
    void update_is_not_refused_because_of_a_stale_cache() {
        TypedMap<Long> map = map(store);
        map.put("balance", 0L);
        map.close(); // the cache stays as it is
        store.put("m/balance", "10");
        Function<Optional<Long>, Long> withdraw =
                old -> old.filter(balance -> balance >= 10).orElseThrow() - 10;

        assertThat(map.update("balance", withdraw)).isZero();
        assertThatThrownBy(() -> map.update("balance", withdraw)).isInstanceOf(NoSuchElementException.class);
    }

    @Test
    void each_guarded_write_is_fenced() throws Exception {
        TypedMap<Long> map = map(store);
        Counter counter = new Counter(store, "m/n");
        WorkQueue<Long> queue = new WorkQueue<>(store, "q", Codec.LONG);
        Ownership held = lock(store).lock();
        List<Runnable> writes = List.of(
                () -> map.put("k", 1L, held.guard()),
                () -> map.update("k", old -> old.orElseThrow() + 1, held.guard()),
                () -> assertThat(map.putIfAbsent("k", 9L, held.guard())).isFalse(),
                () -> assertThat(map.remove("missing", held.guard())).isFalse(),
                () -> counter.addAndGet(5, held.guard()),
                () -> queue.add(1L, held.guard()));
        writes.forEach(Runnable::run);
        held.close();

        writes.forEach(write -> assertThatThrownBy(write::run).isInstanceOf(FencedException.class));

        assertThat(map(store).toMap()).isEqualTo(Map.of("k", 2L, "n", 5L));
        assertThat(queue.stats().ready()).isOne();
    }

    @Test
    void counters_return_each_number_once_and_refuse_an_overflow() throws Exception {
        List<Counter> counters = List.of(new Counter(store, "n"), new Counter(faulty.store(), "n"));
        List<Future<Long>> results = IntStream.range(0, 200)
                .mapToObj(i -> threads.submit(counters.get(i % 2)::incrementAndGet))
                .toList();
        List<Long> numbers = new ArrayList<>();
        for (Future<Long> result : results) {
            numbers.add(get(result));
        }

        assertThat(numbers.stream().sorted())
                .isEqualTo(LongStream.rangeClosed(1, 200).boxed().toList());
        Counter counter = counters.getFirst();
        assertThat(counter.addAndGet(Long.MAX_VALUE - 200)).isEqualTo(Long.MAX_VALUE);
        assertThatThrownBy(counter::incrementAndGet).isInstanceOf(ArithmeticException.class);
        assertThat(counter.addAndGet(-1)).isEqualTo(counter.get()).isEqualTo(Long.MAX_VALUE - 1);
    }

    @Test
    void updates_that_wait_behind_an_outage_fail_together() throws Exception {
        Counter counter = new Counter(faulty.store(), "n");
        CompletableFuture<Boolean> reading = new CompletableFuture<>();
        CompletableFuture<Thread> waiter = new CompletableFuture<>();
        faulty.once("get", _ -> {
            reading.complete(true);
            await("the second update", () -> waiter.join().getState() == Thread.State.WAITING);
            throw new UnavailableException("timed out", null);
        });
        Future<Long> first = threads.submit(counter::incrementAndGet);
        get(reading);
        Future<Long> second = threads.submit(() -> {
            waiter.complete(Thread.currentThread());
            return counter.addAndGet(1, Compare.absent("other"));
        });

        assertThatThrownBy(() -> get(first)).hasCauseInstanceOf(UnavailableException.class);
        assertThatThrownBy(() -> get(second)).hasCauseInstanceOf(UnavailableException.class);
        assertThat(counter.incrementAndGet()).isOne();
    }
}
