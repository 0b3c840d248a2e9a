/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.spring;

import dev.nightjar.ClusterHealth;
import dev.nightjar.Nightjar;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.FileSystemUtils;

/**
 * For tests: runs several instances of a Spring Boot application in this JVM, each with an embedded member, as their own
 * cluster. Needs {@code nightjar-embedded} and Java 25. Not thread-safe.
 *
 * <pre>{@code
 * try (var cluster = ApplicationCluster.start(Application.class, 3)) {
 *     cluster.stop(0);
 *     cluster.instance(1).getBean(Store.class).put("key", "value");
 * }
 * }</pre>
 *
 * <p>The members use temporary directories, and free loopback ports without TLS, which every account of the machine can
 * reach. {@code server.port} is 0. The instances share static fields and the logging system.
 */
public final class ApplicationCluster implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    /** Below the ports of outgoing connections, which could take the port of a stopped instance. */
    private static final int MIN_PORT = 10_000;

    private static final int MAX_PORT = 30_000;

    private final Class<?> application;
    private final Map<String, String> properties = new LinkedHashMap<>();
    private final List<String> members;
    private final Path directory;
    private final Map<Integer, ConfigurableApplicationContext> running = new TreeMap<>();

    private ApplicationCluster(Class<?> application, int size, String[] overrides) {
        this.application = application;
        members = freeAddresses(size);
        properties.putAll(Map.of(
                "server.port", "0",
                "nightjar.endpoints", "",
                "nightjar.ssl.bundle", "",
                "nightjar.embedded.enabled", "true",
                "nightjar.embedded.allow-plaintext", "true",
                "nightjar.embedded.flags.backup-url", "",
                "nightjar.embedded.members", String.join(",", members)));
        for (String override : overrides) {
            String[] parts = override.split("=", 2);
            if (parts.length != 2) {
                throw new IllegalArgumentException("not of the form name=value: " + override);
            }
            properties.put(parts[0], parts[1]);
        }
        try {
            directory = Files.createTempDirectory("nightjar-");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Starts the instances together, and waits until all are voters. If one fails to start, all are closed.
     *
     * @param application the class that the application passes to {@code SpringApplication.run}
     * @param size the number of instances; three tolerate one that is stopped
     * @param properties {@code name=value} pairs that override the application's own, such as
     *     {@code management.server.port=0}
     * @throws IllegalStateException if an instance fails to start, or the cluster is incomplete after two minutes
     */
    public static ApplicationCluster start(Class<?> application, int size, String... properties) {
        if (size < 1) {
            throw new IllegalArgumentException("the size must be positive: " + size);
        }
        ApplicationCluster cluster = new ApplicationCluster(application, size, properties);
        try {
            cluster.startAll(IntStream.range(0, size).boxed().toList());
            return cluster;
        } catch (RuntimeException | Error e) {
            cluster.close();
            throw e;
        }
    }

    /**
     * Returns the context of a running instance.
     *
     * @param index from 0
     * @throws IllegalStateException if the instance is stopped
     */
    public ConfigurableApplicationContext instance(int index) {
        ConfigurableApplicationContext context = running.get(Objects.checkIndex(index, members.size()));
        if (context == null) {
            throw new IllegalStateException("instance " + index + " is stopped");
        }
        return context;
    }

    /** Returns the contexts of the running instances, in the order of their indexes. */
    public List<ConfigurableApplicationContext> instances() {
        return List.copyOf(running.values());
    }

    /** Shuts an instance down gracefully, and keeps its data. Does nothing if it is stopped. */
    public void stop(int index) {
        ConfigurableApplicationContext context = running.remove(Objects.checkIndex(index, members.size()));
        if (context != null) {
            context.close();
        }
    }

    /**
     * Starts an instance again on its data, after stopping it if it runs. If a majority is then running, waits until all
     * running members are available.
     *
     * @throws IllegalStateException as for {@link #start}
     */
    public void restart(int index) {
        stop(index);
        startAll(List.of(index));
    }

    /** Stops all instances, and deletes their data. Idempotent. */
    @Override
    public void close() {
        List.copyOf(running.keySet()).forEach(this::stop);
        FileSystemUtils.deleteRecursively(directory.toFile());
    }

    /** Uses a thread for each instance, because an import or a bean may wait for the quorum. */
    private void startAll(List<Integer> indexes) {
        Map<Integer, CompletableFuture<ConfigurableApplicationContext>> starts = new TreeMap<>();
        for (int index : indexes) {
            Map<String, String> own = new LinkedHashMap<>(properties);
            own.put("nightjar.embedded.self", members.get(index));
            own.put(
                    "nightjar.embedded.data-directory",
                    directory.resolve("instance-" + index).toString());
            starts.put(
                    index,
                    CompletableFuture.supplyAsync(
                            () -> TestInstanceLauncher.run(application, own),
                            task -> new Thread(task, "instance-" + index).start()));
        }
        IllegalStateException failure = null;
        for (var start : starts.entrySet()) {
            try {
                running.put(start.getKey(), start.getValue().join());
            } catch (CompletionException e) {
                if (failure == null) {
                    failure =
                            new IllegalStateException("instance " + start.getKey() + " failed to start", e.getCause());
                } else {
                    failure.addSuppressed(e);
                }
            }
        }
        if (failure != null) {
            throw failure;
        } else if (running.size() > members.size() / 2) {
            long startNanos = System.nanoTime();
            running.values().forEach(context -> awaitAvailable(context.getBean(Nightjar.class), startNanos));
        }
    }

    private void awaitAvailable(Nightjar instance, long startNanos) {
        while (instance.clusterHealth().map(ClusterHealth::availableVoters).orElse(0) < running.size()) {
            if (System.nanoTime() - startNanos > TIMEOUT.toNanos()
                    || Thread.currentThread().isInterrupted()) {
                throw new IllegalStateException("the cluster is incomplete: "
                        + instance.unavailableReason()
                                .orElseGet(() -> instance.clusterHealth().toString()));
            }
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
        }
    }

    /** A member needs its listed port and the one below it. */
    private static List<String> freeAddresses(int count) {
        List<String> addresses = new ArrayList<>();
        InetAddress loopback = InetAddress.getLoopbackAddress();
        for (int port = ThreadLocalRandom.current().nextInt(MIN_PORT, MAX_PORT); addresses.size() < count; port += 2) {
            try (ServerSocket client = new ServerSocket(port, 1, loopback);
                    ServerSocket peer = new ServerSocket(client.getLocalPort() + 1, 1, loopback)) {
                addresses.add("127.0.0.1:" + peer.getLocalPort());
            } catch (IOException e) {
                if (port > MAX_PORT + 1000) {
                    throw new UncheckedIOException("found no free ports", e);
                }
            }
        }
        return addresses;
    }
}
