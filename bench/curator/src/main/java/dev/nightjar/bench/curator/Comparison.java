/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.curator;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.zookeeper.client.FourLetterWordMain;
import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/**
 * Alternates between two setups: three service instances with embedded members, and three instances that use Curator
 * with three ZooKeeper servers.
 */
public final class Comparison {
    private static final int SIZE = 3;

    /** The results of all rounds, by row and system. */
    private static final Map<String, Map<String, List<Double>>> RESULTS = new LinkedHashMap<>();

    private final String system;
    private final boolean quick;
    private final Path directory;
    private final int firstPort = freePorts(SIZE * 3);
    private final Process[] instances = new Process[SIZE];
    private final List<Process> servers = new ArrayList<>();

    private Comparison(String system, boolean quick, Path directory) {
        this.system = system;
        this.quick = quick;
        this.directory = directory;
    }

    public static void main(String[] args) throws Exception {
        boolean quick = args[0].equals("quick");
        Runtime.getRuntime().addShutdownHook(new Thread(Comparison::killChildren));
        for (int round = 0; round < (quick ? 1 : 3); round++) {
            for (String system : List.of("nightjar", "curator")) {
                Path directory = Files.createTempDirectory(Path.of("target"), system);
                new Comparison(system, quick, directory).run();
                killChildren();
                try (Stream<Path> files = Files.walk(directory)) {
                    files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
                }
            }
        }
        System.out.println("| Median of the rounds | Nightjar | Curator and ZooKeeper |\n|---|--:|--:|");
        RESULTS.forEach((row, systems) -> System.out.printf(
                Locale.ROOT, "| %s | %.2f | %.2f |%n", row, median(systems.get("nightjar")), median(systems.get("curator"))));
    }

    private void run() throws Exception {
        Process bare = java(Instance.class, "none");
        read(bare);
        double bareMebibytes = mebibytes(bare);
        bare.destroyForcibly().waitFor();

        long start = System.nanoTime();
        for (int i = 0; i < SIZE; i++) {
            if (system.equals("curator")) {
                startZooKeeper(i);
            }
            startInstance(i);
        }
        for (Process instance : instances) {
            read(instance);
        }
        record("First start, until all three have locked (s)", secondsSince(start));

        String measure = "measure " + (quick ? 100 : 3000);
        double[] latency = new double[2];
        for (Process instance : instances) {
            ask(instance, measure); // warms up the instance and the servers
        }
        for (Process instance : instances) {
            String[] percentiles = ask(instance, measure).split(" ");
            latency[0] += Double.parseDouble(percentiles[0]) / SIZE;
            latency[1] += Double.parseDouble(percentiles[1]) / SIZE;
        }
        record("Lock and unlock, median (ms)", latency[0]);
        record("Lock and unlock, p99 (ms)", latency[1]);
        record("Memory added to an instance (MiB)", mebibytes(instances[0]) - bareMebibytes);
        record("Memory of a separate server (MiB)", servers.isEmpty() ? 0 : mebibytes(servers.getFirst()));

        ask(instances[0], "hold");
        record("Handover after a graceful stop (s)", handOver(0, 1, false));
        record("Restart of one instance, until it has locked (s)", restart(0));
        record("Handover after SIGKILL (s)", handOver(1, 2, true));
        restart(1);

        int leader = replicationLeader();
        start = System.nanoTime();
        (servers.isEmpty() ? instances[leader] : servers.get(leader)).destroyForcibly().waitFor();
        ask(instances[(leader + 1) % SIZE], "measure 1");
        record("Next lock after the leading server is killed (s)", secondsSince(start));
    }

    /** Stops the holder of the lock, and returns the seconds until the next instance has it. */
    private double handOver(int holder, int next, boolean kill) throws Exception {
        send(instances[next], "hold");
        Thread.sleep(1000); // lets it join the queue
        long start = System.nanoTime();
        if (kill) {
            instances[holder].destroyForcibly();
        } else {
            instances[holder].getOutputStream().close();
        }
        read(instances[next]);
        double seconds = secondsSince(start);
        instances[holder].waitFor();
        return seconds;
    }

    private double restart(int index) throws IOException {
        long start = System.nanoTime();
        startInstance(index);
        read(instances[index]);
        return secondsSince(start);
    }

    private int replicationLeader() throws Exception {
        for (int i = 0; i < SIZE; i++) {
            if (servers.isEmpty()
                    ? ask(instances[i], "leader").equals("true")
                    : FourLetterWordMain.send4LetterWord("127.0.0.1", port(i), "srvr").contains("Mode: leader")) {
                return i;
            }
        }
        throw new IllegalStateException(system + " has no leader");
    }

    /** Returns the middle one of the three ports of a server. */
    private int port(int index) {
        return firstPort + 3 * index + 1;
    }

    private void startInstance(int index) throws IOException {
        String all = Stream.of(0, 1, 2).map(i -> "127.0.0.1:" + port(i)).collect(Collectors.joining(","));
        String data = directory.resolve("member-" + index).toString();
        instances[index] = java(Instance.class, system, quick ? "4" : "10", all, "127.0.0.1:" + port(index), data);
    }

    /** Uses the settings of ZooKeeper's sample configuration. */
    private void startZooKeeper(int index) throws IOException {
        Path data = Files.createDirectory(directory.resolve("zookeeper-" + index));
        Files.writeString(data.resolve("myid"), Integer.toString(index + 1));
        List<String> config = new ArrayList<>(List.of("tickTime=2000", "initLimit=10", "syncLimit=5", "dataDir=" + data));
        config.addAll(List.of("clientPortAddress=127.0.0.1", "clientPort=" + port(index), "admin.enableServer=false"));
        for (int i = 0; i < SIZE; i++) {
            config.add("server." + (i + 1) + "=127.0.0.1:" + (port(i) - 1) + ":" + (port(i) + 1));
        }
        servers.add(java(QuorumPeerMain.class, Files.write(data.resolve("zoo.cfg"), config).toString()));
    }

    private static Process java(Class<?> main, String... arguments) throws IOException {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        List<String> command =
                new ArrayList<>(List.of(java, "-Xmx256m", "-cp", System.getProperty("java.class.path"), main.getName()));
        command.addAll(List.of(arguments));
        return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    }

    private static String ask(Process instance, String command) throws IOException {
        send(instance, command);
        return read(instance);
    }

    private static void send(Process instance, String command) throws IOException {
        instance.outputWriter().append(command).append('\n').flush();
    }

    private static String read(Process instance) throws IOException {
        String line = instance.inputReader().readLine();
        if (line == null) {
            throw new IllegalStateException("an instance has exited");
        }
        return line;
    }

    /** Returns the resident memory. */
    private static double mebibytes(Process process) throws IOException {
        String status = Files.readString(Path.of("/proc/" + process.pid() + "/status"));
        return Long.parseLong(status.replaceFirst("(?s).*VmRSS:\\s*(\\d+).*", "$1")) / 1024.0;
    }

    private static double secondsSince(long startNanos) {
        return (System.nanoTime() - startNanos) / 1e9;
    }

    private void record(String row, double value) {
        System.out.printf(Locale.ROOT, "%s: %s: %.2f%n", system, row, value);
        RESULTS.computeIfAbsent(row, _ -> new LinkedHashMap<>())
                .computeIfAbsent(system, _ -> new ArrayList<>())
                .add(value);
    }

    private static double median(List<Double> values) {
        return values.stream().sorted().toList().get(values.size() / 2);
    }

    private static void killChildren() {
        for (ProcessHandle child : ProcessHandle.current().children().toList()) {
            child.destroyForcibly();
            child.onExit().join();
        }
    }

    /** Returns the first of some consecutive free ports. */
    private static int freePorts(int count) {
        int first = ThreadLocalRandom.current().nextInt(3000, 6000);
        for (int port = first; port < first + count; port++) {
            try {
                new ServerSocket(port, 1, InetAddress.getLoopbackAddress()).close();
            } catch (IOException inUse) {
                first = port + 1;
            }
        }
        return first;
    }
}
