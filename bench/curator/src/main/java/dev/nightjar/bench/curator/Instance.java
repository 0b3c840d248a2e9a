/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.curator;

import dev.nightjar.Nightjar;
import dev.nightjar.client.NightjarClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/**
 * One instance of a service. Prints a line for each command in its input, and stops gracefully at the end of the input.
 */
public final class Instance {
    private static final int FILL_THREADS = 20;

    private final Recipes recipes;

    private Instance(Recipes recipes) {
        this.recipes = recipes;
    }

    /**
     * The arguments are the kind of deployment, the TTL in seconds, the addresses of the servers, the address of this
     * instance and a data directory.
     */
    public static void main(String[] args) throws Exception {
        Scanner input = new Scanner(System.in);
        if (args[0].equals("none")) {
            System.out.println("ready");
            input.hasNext();
            return;
        }
        try (Recipes recipes = connect(args)) {
            var instance = new Instance(recipes);
            recipes.lock("own-" + ProcessHandle.current().pid()).close();
            System.out.println("ready");
            while (input.hasNext()) {
                System.out.println(
                        switch (input.next()) {
                            case "hold" -> recipes.lock("shared") != null;
                            case "leader" -> recipes.isReplicationLeader();
                            case "run" ->
                                instance.run(Recipes.Kind.valueOf(input.next()), input.next(), input.nextInt(), input.nextInt());
                            case "fill" -> instance.fill(input.next(), input.nextInt());
                            case "drain" -> instance.drain(input.next(), input.nextInt(), input.nextInt());
                            default -> throw new IllegalArgumentException("unknown command");
                        });
            }
        }
    }

    private static Recipes connect(String[] args) {
        Duration ttl = Duration.ofSeconds(Long.parseLong(args[1]));
        return switch (Deployment.Kind.valueOf(args[0])) {
            case CURATOR -> new CuratorRecipes(args[2], ttl);
            case CLIENT -> {
                NightjarClient client = NightjarClient.connect(args[2].split(","));
                yield new NightjarRecipes(client.store(), ttl, client, () -> false);
            }
            case EMBEDDED -> {
                Nightjar member = Nightjar.builder()
                        .dataDirectory(Path.of(args[4]))
                        .members(List.of(args[2].split(",")))
                        .self(args[3])
                        .allowPlaintext()
                        .start();
                yield new NightjarRecipes(member.store(), ttl, member, member::isLeader);
            }
        };
    }

    /** Repeats an operation on each thread, and returns the rate per second and the median in milliseconds. */
    private String run(Recipes.Kind kind, String name, int threads, int millis) throws Exception {
        List<AutoCloseable> resources = new ArrayList<>();
        IntFunction<Recipes.Operation> operations =
                kind == Recipes.Kind.QUEUE ? roundTrip(name, resources) : recipes.open(kind, name, resources);
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
        AtomicLong inTime = new AtomicLong();
        List<Long> nanos = inParallel(threads, thread -> () -> {
            Recipes.Operation operation = operations.apply(thread);
            List<Long> times = new ArrayList<>();
            while (true) {
                long start = System.nanoTime();
                operation.run();
                times.add(System.nanoTime() - start);
                if (System.nanoTime() - end > 0) {
                    return times;
                }
                inTime.incrementAndGet();
            }
        }).stream().flatMap(List::stream).sorted().toList();
        for (AutoCloseable resource : resources) {
            resource.close();
        }
        return inTime.get() * 1000.0 / Math.max(1, millis) + " " + nanos.get(nanos.size() / 2) / 1e6;
    }

    private IntFunction<Recipes.Operation> roundTrip(String name, List<AutoCloseable> resources) throws Exception {
        var handled = new Semaphore(0);
        Recipes.Queue queue = recipes.queue(name, 1, handled::release);
        resources.add(queue);
        return _ -> () -> {
            queue.add();
            handled.acquire();
        };
    }

    private int fill(String name, int items) throws Exception {
        try (Recipes.Queue queue = recipes.queue(name, 0, () -> {})) {
            return inParallel(FILL_THREADS, _ -> () -> {
                for (int i = 0; i < items / FILL_THREADS; i++) {
                    queue.add();
                }
                return true;
            }).size();
        }
    }

    /** Handles items for some time, and returns the rate per second up to the last one. */
    private double drain(String name, int threads, int millis) throws Exception {
        long start = System.nanoTime();
        AtomicLong count = new AtomicLong();
        AtomicLong last = new AtomicLong(start + 1);
        try (var _ = recipes.queue(name, threads, () -> {
            count.incrementAndGet();
            last.set(System.nanoTime());
        })) {
            var _ = new CountDownLatch(1).await(millis, TimeUnit.MILLISECONDS);
            return count.get() * 1e9 / (last.get() - start);
        }
    }

    private static <T> List<T> inParallel(int threads, IntFunction<Callable<T>> task) throws Exception {
        try (var pool = Executors.newFixedThreadPool(threads)) {
            List<T> results = new ArrayList<>();
            for (Future<T> result : pool.invokeAll(IntStream.range(0, threads).mapToObj(task).toList())) {
                results.add(result.get());
            }
            return results;
        }
    }
}
