/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.manual.guide;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.Installation;
import dev.nightjar.integration.support.driver.NightjarProcess;
import dev.nightjar.integration.support.driver.Ports;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The machine of a reader, who pastes blocks into bash. Only addresses and paths are changed: each address gets a free
 * loopback port, and system directories and buckets move below a temporary root. The scripts in {@code guides/bin} do
 * the same for the default addresses, and stand in for the commands that would change the real system. Exported
 * {@code ETCDCTL_*} variables carry over to later blocks. Needs Linux. Not thread-safe.
 */
final class Machine implements AutoCloseable {
    private static final Path STAND_INS =
            Path.of("src/test/resources/guides/bin").toAbsolutePath();
    private static final Pattern ADDRESS_OR_PATH =
            Pattern.compile("(?<address>\\b(?!rsa:)([a-z][\\w.-]*|[\\d.]{7,}):\\d{4,5}\\b)"
                    + "|(?<host>10\\.0\\.0\\.(\\d+|\\$i))|(?<bucket>s3://)"
                    + "|(?<![\\w.*~])/(etc|home|mnt|opt|root|run|srv|tmp|usr|var)\\b");

    private static @Nullable Path release;

    private final Path root;
    private final Map<String, String> addresses = new HashMap<>();
    private final Map<String, String> environment = new HashMap<>();
    private final List<Job> jobs = new ArrayList<>();

    private Machine(Path installation) throws IOException {
        root = FreshServer.newDirectory().toAbsolutePath();
        for (String directory : List.of("home", "jobs", "opt", "etc/systemd/system", "usr/local/bin")) {
            Files.createDirectories(root.resolve(directory));
        }
        Files.createSymbolicLink(file("nightjar"), STAND_INS.resolve("nightjar"));
        Files.writeString(file(".curlrc"), "no-progress-meter\n"); // as on a terminal
        export("ROOT", root.toString());
        export("HOME", file("").toString());
        export("RELEASE", installation.toString());
        export("PATH", "%s:%s/usr/local/bin:%s/bin:%s".formatted(STAND_INS, root, installation, System.getenv("PATH")));
        export("NIGHTJAR_JAVA_OPTS", "-XX:TieredStopAtLevel=1");
        export("ETCDCTL_DIAL_TIMEOUT", "60s");
        export("ETCDCTL_COMMAND_TIMEOUT", "60s");
    }

    /** Returns a machine that has {@code nightjar} on its path, and that program's directory in {@code $RELEASE}. */
    static Machine create() {
        try {
            return new Machine(release());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Copies the installation, and halves the startup times with class archives, which need a class path of jars. */
    private static synchronized Path release() throws IOException {
        Path copy = release;
        if (copy == null) {
            copy = Installation.home().resolveSibling("guides");
            try (Machine machine = new Machine(copy)) {
                machine.export("SOURCE", Installation.home().toString());
                machine.run("cp -a \"$SOURCE\" \"$RELEASE\"");
                if (NightjarProcess.classPath().stream().noneMatch(Files::isDirectory)) {
                    machine.run("""
                        for jvm in server client; do
                          echo "-XX:+AutoCreateSharedArchive '-XX:SharedArchiveFile=$RELEASE-$jvm.jsa'" >>"$RELEASE/lib/$jvm.options"
                        done""");
                    Job server = machine.start("nightjar").awaitReady();
                    machine.run("nightjar ctl put key value");
                    server.stop();
                }
            }
            release = copy;
        }
        return copy;
    }

    void export(String name, String value) {
        environment.put(name, value);
    }

    void unset(String name) {
        environment.remove(name);
    }

    /** Returns a path relative to the working directory. */
    Path file(String name) {
        return root.resolve("home").resolve(name);
    }

    /** Returns the {@code host:port} that stands for an address of the guides. */
    String address(String documented) {
        return addresses.computeIfAbsent(
                documented.replace("127.0.0.1", "localhost"), _ -> "127.0.0.1:" + Ports.free());
    }

    /** Lets an address of the guides stand for one that a server has chosen. */
    void bind(String documented, String actual) {
        addresses.put(documented, actual);
    }

    /** Connects to the default address, to arrange data without the cost of a process for each request. */
    ApiClient client() {
        return new ApiClient(address("localhost:2379"));
    }

    /** Replaces the addresses and paths in a script or a configuration file. */
    String localize(String text) {
        return ADDRESS_OR_PATH.matcher(text).replaceAll(match -> {
            if (match.group("address") != null) {
                return address(match.group());
            }
            if (match.group("host") != null) {
                return "127.0.0.1";
            }
            return Matcher.quoteReplacement(
                    match.group("bucket") != null ? "file://" + root + "/s3/" : root + match.group());
        });
    }

    /**
     * Runs a block to its end, and returns the output. Each command must print what the guide shows for it or, if that
     * is nothing, succeed.
     *
     * @param typed the lines of standard input
     */
    String run(Block block, String... typed) {
        StringBuilder output = new StringBuilder();
        for (Block part : block.isTranscript() ? block.commands() : List.of(block)) {
            Job job = start(part, typed);
            int exitCode = job.awaitExit();
            if (part.shownOutput().isEmpty()) {
                assertThat(exitCode)
                        .as("%s has printed:%n%s", part, job.output())
                        .isZero();
            } else {
                job.awaitShownOutput();
            }
            output.append(job.output());
            read(variablesOf(job.file())).forEach(line -> export(line.split("=", 2)[0], line.split("=", 2)[1]));
        }
        return output.toString();
    }

    /** Runs the test's own commands, or those that a guide gives in its prose. */
    String run(String script, String... typed) {
        return run(new Block("test", script), typed);
    }

    /** Repeats a script until it succeeds, where a guide says to wait, and returns its last output. */
    String await(Block block) {
        try {
            Await.until(block.toString(), Job.TIMEOUT, () -> start(block).awaitExit() == 0);
        } catch (AssertionError e) {
            throw new AssertionError(block + " has printed:\n" + jobs.getLast().output(), e);
        }
        return jobs.getLast().output();
    }

    /** Waits until the archive at {@code url} ends with a revision. */
    void awaitBackup(String url, int revision) {
        await(new Block("test", "nightjar backup list %s | grep 'to revision %d '".formatted(url, revision)));
    }

    Job start(String script) {
        return start(new Block("test", script));
    }

    /** Starts a script, or one command of a transcript, as if in another terminal. */
    Job start(Block block, String... typed) {
        Path output = root.resolve("jobs/" + jobs.size());
        String script =
                "trap 'env | grep ^ETCDCTL_ >\"%s\"' EXIT\n%s".formatted(variablesOf(output), localize(block.script()));
        ProcessBuilder builder = new ProcessBuilder("bash", "-e", "-o", "pipefail", "-c", script)
                .directory(file("").toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        builder.environment().clear();
        builder.environment().putAll(environment);
        builder.environment().put("DEFAULT_CLIENT_URL", "http://" + address("localhost:2379"));
        builder.environment().put("DEFAULT_PEER_URL", "http://" + address("localhost:2380"));
        try {
            builder.redirectInput(
                    Files.write(Path.of(output + ".in"), List.of(typed)).toFile());
            jobs.add(new Job(block, builder.start(), output));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return jobs.getLast();
    }

    private static Path variablesOf(Path output) {
        return Path.of(output + ".env");
    }

    private static List<String> read(Path file) {
        try {
            return Files.readAllLines(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        jobs.forEach(Job::kill);
        run("systemctl stop nightjar");
        FreshServer.deleteTree(root);
    }
}
