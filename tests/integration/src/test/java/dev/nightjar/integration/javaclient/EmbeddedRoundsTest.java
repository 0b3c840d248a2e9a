/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.KeyRange;
import dev.nightjar.KeyValue;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.PeerLinks;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.Seeds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs four processes of a service, of which three are members. In each round, a fault hits an instance while it holds the
 * lock. Another instance must get the lock during the fault, and every instance after it.
 */
@Tag("java-client")
class EmbeddedRoundsTest {
    private static final Logger LOG = LoggerFactory.getLogger(EmbeddedRoundsTest.class);

    /** Includes the start of a JVM, which takes a few seconds alone, and up to two minutes beside the other rounds. */
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    private static final int MEMBERS = 3;

    enum Fault {
        KILL,
        PAUSE,
        PARTITION,
        FULL_HEAP,
        FULL_HEAP_OF_CLIENT,
        DIRECTORY_LOST_WHILE_STOPPED,
        DIRECTORY_LOST_WHILE_RUNNING,
        ROLLING_RESTART
    }

    @TempDir
    Path directory;

    private final PeerLinks links = new PeerLinks();
    private final List<String> addresses = new ArrayList<>();
    private final List<Host> hosts = new ArrayList<>();

    /** The latest extent of each hold, by its token and its start. */
    private final Map<List<Long>, LockLog.Hold> holds = new ConcurrentHashMap<>();

    private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();

    @AfterEach
    void stopAll() {
        hosts.forEach(Host::kill);
        links.close();
    }

    @Test
    @Timeout(value = 30, unit = TimeUnit.MINUTES)
    void the_lock_has_one_holder_and_no_write_is_lost() throws IOException {
        List<String> endpoints = new ArrayList<>();
        while (addresses.size() < MEMBERS) {
            int listenPort = Ports.free();
            int clientPort = Ports.free();
            int proxyPort = links.openProxy(addresses.size(), listenPort);
            if (proxyPort == clientPort + 1) { // a member serves clients on the port below its listed one
                addresses.add("127.0.0.1:" + proxyPort);
                endpoints.add("127.0.0.1:" + clientPort);
                hosts.add(new Host(hosts.size(), addresses.getLast(), listenPort));
            }
        }
        hosts.add(new Host(MEMBERS, "unlisted", 1));
        hosts.forEach(Host::start);
        awaitAllWorking();

        RandomGenerator random = Seeds.generator(Seeds.seed(), 0);
        Fault[] faults = Fault.values();
        for (int round = 0; round < Integer.getInteger("nightjar.rounds", faults.length); round++) {
            Fault fault = faults[round < faults.length ? round : random.nextInt(faults.length)];
            Host any = hosts.get(fault == Fault.FULL_HEAP_OF_CLIENT ? MEMBERS : random.nextInt(MEMBERS));
            Host victim = any.index == MEMBERS || random.nextBoolean()
                    ? any
                    : hosts.stream().filter(host -> host.isLeader).findFirst().orElse(any);
            LOG.info("round {}: {} of instance {}; Raft leader: {}", round, fault, victim.index, victim.isLeader);
            victim.keepLock();
            inject(fault, victim);
            awaitAllWorking();
        }

        try (NightjarClient client = NightjarClient.builder()
                .endpoints(String.join(",", endpoints))
                .requestTimeout(TIMEOUT)
                .build()) {
            Set<String> expected = Set.copyOf(acknowledged);
            List<KeyValue> stored = client.store().range(KeyRange.all()).entries();
            LockLog log = new LockLog();
            holds.values().forEach(log::add);
            assertThat(log.violations(stored)).isEmpty();
            assertThat(stored).map(entry -> entry.key().toString()).containsAll(expected);
            assertThat(client.members()).hasSize(MEMBERS);
        }
    }

    private void inject(Fault fault, Host victim) throws IOException {
        switch (fault) {
            case KILL, DIRECTORY_LOST_WHILE_STOPPED -> {
                victim.kill();
                awaitOthersWorking(victim);
                if (fault != Fault.KILL) {
                    victim.loseDirectory();
                }
                victim.start();
            }
            case PAUSE -> {
                victim.signal("-STOP");
                awaitOthersWorking(victim); // which takes longer than the TTL
                victim.signal("-CONT");
            }
            case PARTITION -> {
                for (int other = 0; other < MEMBERS; other++) {
                    links.cut(victim.index, other);
                    links.cut(other, victim.index);
                }
                awaitOthersWorking(victim);
                links.heal();
            }
            case FULL_HEAP, FULL_HEAP_OF_CLIENT -> {
                victim.freed = false;
                victim.send("fill");
                Await.until("the heap is free again", TIMEOUT, () -> victim.freed || !victim.isAlive());
            }
            case DIRECTORY_LOST_WHILE_RUNNING -> {
                victim.loseDirectory();
                Await.until(
                        "the member has a new directory",
                        TIMEOUT,
                        () -> Files.exists(victim.data()) || !victim.isAlive());
            }
            case ROLLING_RESTART -> {
                for (Host host : hosts) {
                    host.stop();
                    host.start();
                    victim.release();
                    awaitAllWorking();
                }
            }
        }
        victim.release();
    }

    private void awaitAllWorking() {
        awaitOthersWorking(null);
    }

    /** Waits until each instance has held the lock, been elected and written a key since this call. */
    private void awaitOthersWorking(@Nullable Host except) {
        long since = System.nanoTime();
        for (Host host : hosts) {
            if (!host.equals(except)) {
                Await.until("instance " + host.index + " locks, leads and writes", TIMEOUT, () -> {
                    host.restartIfGivenUp();
                    return host.wroteNanos - since > 0
                            && host.acquiredNanos - since > 0
                            && host.electedNanos - since > 0;
                });
            }
        }
    }

    /** The successive processes of one instance. */
    private final class Host {
        private final int index;
        private final String address;
        private final int listenPort;
        private @Nullable Process process;
        private boolean heapWasFull;
        private volatile long acquiredNanos = System.nanoTime();
        private volatile long wroteNanos = System.nanoTime();
        private volatile long electedNanos = System.nanoTime();
        private volatile boolean keepsLock;
        private volatile boolean isLeader;
        private volatile boolean freed;

        Host(int index, String address, int listenPort) {
            this.index = index;
            this.address = address;
            this.listenPort = listenPort;
        }

        Path data() {
            return directory.resolve("data-" + index);
        }

        private Process process() {
            return Objects.requireNonNull(process);
        }

        void start() {
            heapWasFull = false;
            try {
                Process started = new ProcessBuilder(
                                Path.of(System.getProperty("java.home"), "bin", "java")
                                        .toString(),
                                "-Xmx128m",
                                "-XX:+UseSerialGC",
                                "-XX:TieredStopAtLevel=1",
                                "-cp",
                                System.getProperty("java.class.path"),
                                EmbeddedHost.class.getName(),
                                data().toString(),
                                String.join(",", addresses),
                                address,
                                "http://127.0.0.1:" + listenPort)
                        .redirectErrorStream(true)
                        .start();
                Commands.destroyOnJvmExit(started);
                process = started;
                Thread.ofPlatform().daemon().start(() -> read(started));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private void read(Process source) {
            try {
                source.inputReader(StandardCharsets.UTF_8).lines().forEach(this::onLine);
            } catch (UncheckedIOException e) {
                LOG.info("the output of instance {} has ended: {}", index, e.toString());
            }
        }

        private void onLine(String line) {
            String[] words = line.split(" ", -1);
            if (line.matches("@hold( -?\\d+){3} (true|false)")) {
                var hold =
                        new LockLog.Hold(Long.parseLong(words[1]), Long.parseLong(words[2]), Long.parseLong(words[3]));
                holds.put(List.of(hold.token(), hold.fromNanos()), hold); // all processes share the monotonic clock
                acquiredNanos = hold.fromNanos();
                keepsLock = Boolean.parseBoolean(words[4]);
            } else if (line.matches("@wrote \\S+ (true|false)")) {
                acknowledged.add(words[1]);
                isLeader = Boolean.parseBoolean(words[2]);
                wroteNanos = System.nanoTime();
            } else if (line.equals("@elected")) {
                electedNanos = System.nanoTime();
            } else if (line.contains("@freed")) {
                freed = true;
            } else {
                LOG.info("instance {}: {}", index, line);
            }
        }

        boolean isAlive() {
            return process().isAlive();
        }

        /** After a full heap, a class may be unusable for good, or the member may have failed too often. */
        void restartIfGivenUp() {
            if (!isAlive()) {
                assertThat(process().exitValue()).isEqualTo(EmbeddedHost.GAVE_UP);
                assertThat(heapWasFull).isTrue();
                start();
            }
        }

        void send(String command) throws IOException {
            heapWasFull |= command.equals("fill");
            process().getOutputStream().write((command + "\n").getBytes(StandardCharsets.UTF_8));
            process().getOutputStream().flush();
        }

        void keepLock() throws IOException {
            keepsLock = false;
            send("keep");
            Await.until("instance " + index + " holds the lock", TIMEOUT, () -> keepsLock);
        }

        void release() throws IOException {
            try {
                send("release");
            } catch (IOException e) {
                Await.until("the process has given up", TIMEOUT, () -> !isAlive());
            }
        }

        void signal(String name) {
            Commands.run(
                    directory,
                    TIMEOUT,
                    List.of("sh", "-c", "kill " + name + " " + process().pid()));
        }

        void loseDirectory() throws IOException {
            Files.move(data(), Files.createTempDirectory(directory, "lost").resolve("data"));
        }

        void stop() throws IOException {
            process().getOutputStream().close();
            Await.until("instance " + index + " has stopped", TIMEOUT, () -> !isAlive());
            assertThat(process().exitValue()).isZero();
        }

        void kill() {
            if (process != null) {
                process.toHandle().destroyForcibly(); // unlike Process.destroyForcibly, this keeps the last output
                process.onExit().join();
            }
        }
    }
}
