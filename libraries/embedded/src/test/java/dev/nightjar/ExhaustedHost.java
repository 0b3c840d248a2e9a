/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.awaitility.core.ConditionFactory;
import org.jspecify.annotations.Nullable;

/** An application that uses up its JVM's heap or threads. Exits normally if its server keeps working or says it stopped. */
final class ExhaustedHost {
    /** Stacks this large let a limit on address space act as a thread limit, which also binds root. */
    static final long STACK_BYTES = 512L << 20;

    private static final int WRITERS = 4;
    private static final int LISTENERS = 500;
    private static final int SPARE_THREADS = 20;

    @SuppressWarnings("UnusedVariable")
    private static volatile Object @Nullable [] ballast;

    private final Nightjar server;
    private final Store store;
    private final Set<Long> acknowledged = ConcurrentHashMap.newKeySet();
    private final AtomicLong nextKey = new AtomicLong();
    private volatile boolean writing = true;

    private ExhaustedHost(Nightjar server) {
        this.server = server;
        this.store = server.store();
    }

    /** Takes the resource to exhaust, a data directory, and a file for the acknowledged keys. */
    public static void main(String[] arguments) throws Exception {
        Nightjar.Builder builder = Nightjar.builder().dataDirectory(Path.of(arguments[1]));
        ExhaustedHost host = new ExhaustedHost(builder.start());

        if (arguments[0].equals("heap")) {
            host.exhaustHeap();
        } else {
            host.exhaustThreads();
        }
        eventually()
                .untilAsserted(() -> assertThat(Thread.getAllStackTraces().keySet())
                        .noneMatch(thread -> thread.getName().startsWith("nightjar-")));
        Files.write(
                Path.of(arguments[2]),
                host.acknowledged.stream().map(key -> "k/" + key).toList());
    }

    private void exhaustHeap() throws InterruptedException {
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        Listener listener = new Listener(new CountDownLatch(0));
        store.watch(Watch.prefix("k/"), listener);
        List<Thread> writers =
                IntStream.range(0, WRITERS).mapToObj(i -> start(this::write)).toList();
        eventually().until(() -> acknowledged.size() > 200);

        fillHeap();

        writing = false;
        for (Thread writer : writers) {
            writer.interrupt();
            writer.join();
        }
        CompletableFuture<Void> stopped = server.stopped().toCompletableFuture();
        long revision = eventually()
                .until(this::tryPut, result -> result < Long.MAX_VALUE || stopped.isCompletedExceptionally());
        if (revision == Long.MAX_VALUE) {
            assertThat(server.isLeader()).isFalse();
        }
        eventually().alias("watch").until(() -> listener.revision >= revision || listener.failed);
        eventually()
                .alias("cache")
                .until(() -> cache.revision() >= revision || cache.state() == LocalCache.State.FAILED);
        server.close();
    }

    private static void fillHeap() {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(1500);
        for (int size = 1 << 18; size > 0 || deadline - System.nanoTime() > 0; ) {
            try {
                ballast = new Object[] {ballast, new byte[size]};
            } catch (OutOfMemoryError e) {
                size /= 8;
            }
        }
        ballast = null;
    }

    private void write() {
        while (writing) {
            tryPut();
        }
    }

    /** Returns the revision, or one that is never reached if the write fails. */
    private long tryPut() {
        try {
            long key = nextKey.incrementAndGet();
            long revision = store.put("k/" + key, "value").revision();
            acknowledged.add(key);
            return revision;
        } catch (NightjarException | Error e) {
            return Long.MAX_VALUE;
        }
    }

    private void exhaustThreads() throws Exception {
        CountDownLatch unblocked = new CountDownLatch(1);
        LocalCache cache = store.cache(Subscription.prefix("k/"));
        AtomicLong cached = new AtomicLong();
        cache.addListener((snapshot, events) -> cached.set(snapshot.revision()));
        List<Listener> listeners = IntStream.range(0, LISTENERS)
                .mapToObj(i -> new Listener(unblocked))
                .toList();
        listeners.forEach(listener -> store.watch(Watch.prefix("k/"), listener));
        limitThreads();

        assertThat(tryPut()).isLessThan(Long.MAX_VALUE);
        eventually().until(() -> listeners.stream().anyMatch(listener -> listener.revision > 0));
        CountDownLatch released = new CountDownLatch(1);
        takeRemainingThreads(released);
        long revision = tryPut();
        unblocked.countDown();

        eventually()
                .untilAsserted(() -> assertThat(listeners.stream()
                                .filter(listener -> listener.revision != revision)
                                .count())
                        .as("silent watches")
                        .isZero());
        eventually().until(() -> cached.get() == revision);
        takeRemainingThreads(released);
        server.close();
        assertThat(server.stopped().toCompletableFuture()).isCompleted();
        eventually().until(() -> listeners.stream().allMatch(listener -> listener.failed));
        released.countDown();
    }

    private static void limitThreads() throws Exception {
        long usedBytes = Files.readAllLines(Path.of("/proc/self/status")).stream()
                .filter(line -> line.startsWith("VmSize"))
                .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10)
                .sum();
        long limit = usedBytes + SPARE_THREADS * STACK_BYTES + STACK_BYTES / 2;
        Process prlimit =
                new ProcessBuilder("prlimit", "--pid=" + ProcessHandle.current().pid(), "--as=" + limit).start();
        assertThat(prlimit.waitFor()).isZero();
    }

    private static void takeRemainingThreads(CountDownLatch released) {
        for (int i = 0; i < 2 * LISTENERS; i++) {
            try {
                start(() -> block(released));
            } catch (OutOfMemoryError e) {
                return;
            }
        }
        throw new AssertionError("the thread limit has no effect");
    }

    private static Thread start(Runnable task) {
        Thread thread = new Thread(task);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    private static void block(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private static ConditionFactory eventually() {
        return await().pollInSameThread().dontCatchUncaughtExceptions().atMost(Duration.ofSeconds(40));
    }

    private static final class Listener implements WatchListener {
        private final CountDownLatch unblocked;
        volatile long revision;
        volatile boolean failed;

        Listener(CountDownLatch unblocked) {
            this.unblocked = unblocked;
        }

        @Override
        public void onEvents(WatchBatch batch) {
            revision = batch.revision();
            block(unblocked);
        }

        @Override
        public void onError(NightjarException error) {
            failed = true;
        }
    }
}
