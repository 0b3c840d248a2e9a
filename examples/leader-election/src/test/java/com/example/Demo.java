package com.example;

import dev.nightjar.junit.ClusterMember;
import dev.nightjar.junit.NightjarCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Runs two instances of {@link Service} through the loss of a member. Fails if one does not react as expected. */
public final class Demo {
    public static void main(String[] args) throws Exception {
        System.out.println("== Starting three members and two instances");
        try (NightjarCluster cluster = NightjarCluster.builder().members(3).seed("config/color", "red").start();
                Instance a = new Instance("a", cluster)) {
            a.expect("elected");
            try (Instance b = new Instance("b", cluster)) {
                b.expect("color is red");
                changeColor(cluster, "green", a, b);

                String connection = a.expect("CONNECTED to");
                ClusterMember used = cluster.members().stream()
                        .filter(member -> connection.endsWith(":" + member.endpoint().getPort()))
                        .findFirst()
                        .orElseThrow();
                System.out.println("== Killing the member at " + used.endpoint());
                used.kill();
                changeColor(cluster, "blue", a, b);

                System.out.println("== Stopping instance a");
                a.close();
                b.expect("elected");
                System.out.println("== Cleaning up");
            }
        }
    }

    private static void changeColor(NightjarCluster cluster, String color, Instance... instances)
            throws InterruptedException {
        System.out.println("== Setting config/color to " + color);
        cluster.put("config/color", color);
        for (Instance instance : instances) {
            instance.expect("color is " + color);
        }
    }

    /** A process of the service. It also ends if this JVM is killed, which closes its input. */
    private static final class Instance implements AutoCloseable {
        private final String name;
        private final Process process;
        private final Thread reader;
        private final List<String> newestFirst = new ArrayList<>();

        Instance(String name, NightjarCluster cluster) throws IOException {
            String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
            String classPath = System.getProperty("java.class.path");
            this.name = name;
            process = new ProcessBuilder(java, "-cp", classPath, Service.class.getName(), name, cluster.connectString())
                    .redirectErrorStream(true)
                    .start();
            reader = new Thread(() -> process.inputReader().lines().forEach(this::print));
            reader.start();
        }

        private synchronized void print(String line) {
            System.out.println(name + ": " + line);
            newestFirst.add(0, line);
            notifyAll();
        }

        /** Returns the latest line of output with a prefix, after waiting for one if needed. */
        synchronized String expect(String prefix) throws InterruptedException {
            long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
            while (deadline - System.nanoTime() > 0) {
                for (String line : newestFirst) {
                    if (line.startsWith(prefix)) {
                        return line;
                    }
                }
                TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
            }
            throw new IllegalStateException(name + " did not print \"" + prefix + "\"");
        }

        @Override
        public void close() throws IOException, InterruptedException {
            process.getOutputStream().close();
            reader.join(30_000);
            process.destroyForcibly().waitFor();
        }
    }
}
