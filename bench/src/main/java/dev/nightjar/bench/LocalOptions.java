/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench;

import dev.nightjar.bench.driver.LocalTarget;
import dev.nightjar.bench.driver.Target;
import dev.nightjar.bench.rivals.NatsRival;
import dev.nightjar.bench.rivals.Rival;
import dev.nightjar.bench.rivals.ZooKeeperRival;
import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options for local servers, which default to the programs that the source tree builds. */
final class LocalOptions {
    @Option(names = "--nightjar", paramLabel = "PROGRAM", description = "Nightjar to start. Default: ./nightjar.")
    private @Nullable Path nightjar;

    @Option(
            names = "--etcd",
            paramLabel = "PROGRAM",
            description =
                    "etcd to start; large needs etcdutl next to it. Default: the version that the tests use, built with Go.")
    private @Nullable Path etcd;

    @Option(
            names = "--nats-server",
            paramLabel = "PROGRAM",
            description =
                    "NATS server to start in rivals and patterns. Default: the version in bench/nats, built with Go.")
    private @Nullable Path natsServer;

    @Option(names = "--no-etcd", description = "Measure only Nightjar.")
    private boolean noEtcd;

    @Option(
            names = "--data-dir",
            paramLabel = "DIR",
            description = "Directory on the disk to measure. Default: the output directory.")
    private @Nullable Path dataRoot;

    boolean anyGiven() {
        return nightjar != null || etcd != null || natsServer != null || noEtcd || dataRoot != null;
    }

    Path dataRoot(Path output) {
        return Objects.requireNonNullElse(dataRoot, output).toAbsolutePath();
    }

    /** Returns Nightjar and etcd, after building those that were not given. */
    List<Target> targets(Path sourceTree, Path output, PrintWriter out) throws IOException, InterruptedException {
        for (Path program : Arrays.asList(nightjar, etcd, natsServer)) {
            if (program != null && !isProgram(program)) {
                throw new IOException(program + " is not an executable file");
            }
        }
        List<Target> targets = new ArrayList<>();
        if (!noEtcd) {
            Path etcdProgram = etcd == null ? buildEtcd(sourceTree, out) : etcd;
            targets.add(new LocalTarget("etcd", etcdProgram.toAbsolutePath(), dataRoot(output)));
        }
        Path nightjarProgram = nightjar == null ? buildNightjar(sourceTree) : nightjar;
        targets.addFirst(new LocalTarget(LocalTarget.NIGHTJAR, nightjarProgram.toAbsolutePath(), dataRoot(output)));
        return targets;
    }

    /** Returns NATS and ZooKeeper, after building the NATS server if it was not given. */
    List<Rival> rivals(Path sourceTree, PrintWriter out) throws IOException, InterruptedException {
        Path program = natsServer == null ? buildNatsServer(sourceTree, out) : natsServer;
        return List.of(new NatsRival(program.toAbsolutePath()), new ZooKeeperRival());
    }

    private static Path buildNightjar(Path sourceTree) throws IOException, InterruptedException {
        Path script = sourceTree.resolve("nightjar").toAbsolutePath();
        execute(sourceTree, script.toString(), "build"); // includes the AOT cache
        return script;
    }

    private static Path buildEtcd(Path sourceTree, PrintWriter out) throws IOException, InterruptedException {
        Path module = sourceTree.resolve("tests/integration/clients/peers");
        Path binary = goBuild(sourceTree, module, "go.etcd.io/etcd/server/v3", "etcd", out);
        goBuild(sourceTree, module, "go.etcd.io/etcd/etcdutl/v3", "etcdutl", out);
        return binary;
    }

    private static Path buildNatsServer(Path sourceTree, PrintWriter out) throws IOException, InterruptedException {
        return goBuild(
                sourceTree, sourceTree.resolve("bench/nats"), "github.com/nats-io/nats-server/v2", "nats-server", out);
    }

    /** Builds a tool of a Go module, and returns the binary. */
    private static Path goBuild(Path sourceTree, Path module, String tool, String name, PrintWriter out)
            throws IOException, InterruptedException {
        // Go's archive installs to a directory that is not on the default PATH.
        String searchPath = System.getenv("PATH") + File.pathSeparator + "/usr/local/go/bin";
        Path go = Stream.of(searchPath.split(File.pathSeparator))
                .map(directory -> Path.of(directory, "go").toAbsolutePath())
                .filter(LocalOptions::isProgram)
                .findFirst()
                .orElseThrow(() -> new IOException("building " + name
                        + " needs Go 1.27 or later. Install it (https://go.dev/dl), or give a binary with --" + name));
        Path binary = sourceTree.resolve("bench/target/tools").resolve(name).toAbsolutePath();
        out.println("Building " + name + "; the first time can take a few minutes.");
        execute(module, go.toString(), "build", "-trimpath", "-o", binary.toString(), tool);
        return binary;
    }

    private static boolean isProgram(Path path) {
        return Files.isRegularFile(path) && Files.isExecutable(path);
    }

    private static void execute(Path directory, String... command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try {
            if (process.waitFor() != 0) {
                throw new IOException(String.join(" ", command) + " failed");
            }
        } finally {
            process.descendants().forEach(ProcessHandle::destroy);
            process.destroy();
        }
    }
}
