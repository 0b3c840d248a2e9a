/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.deploy;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.nightjar.api.etcdserverpb.RangeRequest;
import dev.nightjar.verify.driver.ApiClient;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.Commands;
import dev.nightjar.verify.driver.Installation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Runs a member's container as a process of the shipped start script. Not thread-safe.
 *
 * <p>The command line and the environment are used as declared, except for ports, the wildcard address and the path of
 * the volume. Each start gets a new address and a new working directory, so only files in the volume survive a restart.
 */
final class Container implements AutoCloseable {
    /** What a Compose file or a StatefulSet declares for one member. */
    record Spec(String hostName, List<String> command, Map<String, String> environment, String volumePath) {}

    static final Duration TIMEOUT = Duration.ofMinutes(2);
    static final int CLIENT_PORT = 2379;

    private static final Pattern PORT = Pattern.compile("(?<=:)\\d+");

    private final Spec spec;
    private final ContainerNetwork network;
    private final Path directory;
    private Path volume;
    private String address = "";
    private @Nullable Process process;

    Container(Spec spec, ContainerNetwork network, Path parent) throws IOException {
        this.spec = spec;
        this.network = network;
        directory = Files.createDirectory(parent.resolve(spec.hostName()));
        volume = newVolume();
    }

    String hostName() {
        return spec.hostName();
    }

    /** Returns the current address and mapped port for a port that the container declares. */
    String endpoint(int declaredPort) {
        return address + ":" + network.port(declaredPort);
    }

    /** Starts the process and makes its host name resolve. Does not wait for the server. */
    void start() throws IOException {
        startUnresolvable(Map.of());
        registerHostName();
    }

    /**
     * Starts the process with additional environment variables. Its host name does not resolve until
     * {@link #registerHostName}.
     */
    void startUnresolvable(Map<String, String> extraEnvironment) throws IOException {
        address = network.newAddress();
        List<String> command =
                new ArrayList<>(spec.command().stream().map(this::localize).toList());
        command.set(
                0,
                Installation.home().resolve("bin").resolve(command.getFirst()).toString());
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(Files.createTempDirectory(directory, "work").toFile())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("log").toFile());
        Map<String, String> environment = builder.environment();
        environment.keySet().retainAll(Set.of("PATH"));
        spec.environment().forEach((name, value) -> environment.put(name, localize(value)));
        environment.putAll(extraEnvironment);
        String javaOptions = network.resolverOption() + " -XX:TieredStopAtLevel=1"; // saves CPU time in a short run
        environment.merge("NIGHTJAR_JAVA_OPTS", javaOptions, (declared, added) -> declared + " " + added);
        process = builder.start();
        Commands.destroyOnJvmExit(process);
    }

    void registerHostName() throws IOException {
        network.register(spec.hostName(), address);
    }

    /** Returns whether a command exits with 0. Its loopback address refers to this container. */
    boolean succeeds(List<String> command) {
        List<String> localized = command.stream()
                .map(argument -> localize(argument.replace("127.0.0.1", address)))
                .toList();
        return Commands.tryRun(directory, TIMEOUT, localized, Map.of()).exitCode() == 0;
    }

    /** Polls a condition, and fails with the server's log if the server exits or the time runs out. */
    void await(String description, BooleanSupplier condition) throws IOException {
        try {
            Await.until(spec.hostName() + " " + description, TIMEOUT, () -> {
                assertThat(requireNonNull(process).isAlive())
                        .as("%s is running", spec.hostName())
                        .isTrue();
                return condition.getAsBoolean();
            });
        } catch (AssertionError e) {
            e.addSuppressed(new AssertionError("server log:\n" + log()));
            throw e;
        }
    }

    /** Returns the output since the last start. */
    String log() throws IOException {
        return Files.readString(directory.resolve("log"));
    }

    /** Writes a key through this member, retrying during elections. */
    void put(String key, String value) {
        try (ApiClient api = new ApiClient(endpoint(CLIENT_PORT))) {
            Await.untilSuccess("a put through " + spec.hostName(), TIMEOUT, () -> api.put(key, value));
        }
    }

    /** Asserts the value of a key with a linearizable read through this member, retrying during elections. */
    void assertValue(String key, String value) {
        RangeRequest request =
                RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
        try (ApiClient api = new ApiClient(endpoint(CLIENT_PORT))) {
            Await.untilSuccess(
                    "a read through " + spec.hostName(),
                    TIMEOUT,
                    () -> assertThat(api.kv().range(request).getKvsList())
                            .extracting(kv -> kv.getValue().toStringUtf8())
                            .containsExactly(value));
        }
    }

    /** Sends SIGTERM, waits for the process to exit, and removes its host name. */
    void stop() throws IOException, InterruptedException {
        Process running = requireNonNull(process);
        running.destroy();
        assertThat(running.waitFor(TIMEOUT))
                .as("%s exits on SIGTERM", spec.hostName())
                .isTrue();
        network.unregister(spec.hostName());
    }

    /** Gives the stopped container an empty volume. */
    void replaceVolume() throws IOException {
        volume = newVolume();
    }

    private Path newVolume() throws IOException {
        Path created = Files.createTempDirectory(directory, "volume");
        Files.createDirectory(created.resolve("lost+found"));
        return created;
    }

    private String localize(String text) {
        return PORT.matcher(text)
                .replaceAll(port -> Integer.toString(network.port(Integer.parseInt(port.group()))))
                .replace("0.0.0.0", address)
                .replace(spec.volumePath(), volume.toString());
    }

    @Override
    public void close() {
        if (process != null) {
            process.destroyForcibly().onExit().join();
        }
    }
}
