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
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.zookeeper.client.FourLetterWordMain;
import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/** Three {@link Instance}s of a service, and three servers unless the instances are their own cluster. */
final class Deployment implements AutoCloseable {
    static final int SIZE = 3;

    enum Kind {
        EMBEDDED,
        CLIENT,
        CURATOR
    }

    final Kind kind;
    final Process[] instances = new Process[SIZE];
    final List<Process> servers = new ArrayList<>();
    private final String ttlSeconds;
    private final Path directory;
    private final int firstPort = freePorts(SIZE * 3);

    /** Starts all processes, and waits until each instance has taken a lock. */
    Deployment(Kind kind, int ttlSeconds) throws IOException {
        this.kind = kind;
        this.ttlSeconds = Integer.toString(ttlSeconds);
        directory = Files.createTempDirectory(Path.of("target"), kind.name());
        for (int i = 0; i < SIZE; i++) {
            switch (kind) {
                case CURATOR -> startZooKeeper(i);
                case CLIENT -> servers.add(launch(Kind.EMBEDDED, i));
                case EMBEDDED -> {}
            }
            startInstance(i);
        }
        for (Process instance : instances) {
            read(instance);
        }
    }

    int replicationLeader() throws Exception {
        for (int i = 0; i < SIZE; i++) {
            if (kind != Kind.CURATOR
                    ? ask(servers.isEmpty() ? instances[i] : servers.get(i), "leader").equals("true")
                    : FourLetterWordMain.send4LetterWord("127.0.0.1", port(i), "srvr").contains("Mode: leader")) {
                return i;
            }
        }
        throw new IllegalStateException(kind + " has no leader");
    }

    /** Returns the middle one of the three ports of a server. */
    private int port(int index) {
        return firstPort + 3 * index + 1;
    }

    void startInstance(int index) throws IOException {
        instances[index] = launch(kind, index);
    }

    private Process launch(Kind role, int index) throws IOException {
        int offset = role == Kind.CLIENT ? -1 : 0; // a member's client port
        String all = Stream.of(0, 1, 2).map(i -> "127.0.0.1:" + (port(i) + offset)).collect(Collectors.joining(","));
        String data = directory.resolve("member-" + index).toString();
        return java(Instance.class, role.name(), ttlSeconds, all, "127.0.0.1:" + port(index), data);
    }

    @Override
    public void close() throws IOException {
        Stream.concat(Stream.of(instances), servers.stream()).forEach(process -> process.destroyForcibly().onExit().join());
        try (Stream<Path> files = Files.walk(directory)) {
            files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
        }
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

    static Process java(Class<?> main, String... arguments) throws IOException {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        List<String> command =
                new ArrayList<>(List.of(java, "-Xmx256m", "-cp", System.getProperty("java.class.path"), main.getName()));
        command.addAll(List.of(arguments));
        return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    }

    static String ask(Process instance, String command) throws IOException {
        send(instance, command);
        return read(instance);
    }

    static void send(Process instance, String command) throws IOException {
        instance.outputWriter().append(command).append('\n').flush();
    }

    static String read(Process instance) throws IOException {
        String line = instance.inputReader().readLine();
        if (line == null) {
            throw new IllegalStateException("an instance has exited");
        }
        return line;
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
