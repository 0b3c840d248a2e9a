/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** A name with several addresses. It needs a JVM of its own, which reads its hosts from a file. */
@EnabledOnOs(OS.LINUX)
@Tag("java-client")
class ClientAddressesTest {
    private static final List<String> ADDRESSES = List.of("127.0.0.2", "127.0.0.3", "127.0.0.4");

    @Test
    void clients_spread_over_the_addresses_and_wait_for_none_that_hangs(@TempDir Path directory) throws IOException {
        Path hosts = Files.write(
                directory.resolve("hosts"),
                ADDRESSES.stream().map(address -> address + " members").toList());

        var _ = Commands.run(
                directory,
                Duration.ofMinutes(1),
                List.of(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Djdk.net.hosts.file=" + hosts,
                        "-cp",
                        System.getProperty("java.class.path"),
                        Clients.class.getName(),
                        Integer.toString(Ports.free())));
    }

    /** Ends once two clients have begun with different addresses, and each has tried all. */
    static final class Clients {
        private Clients() {}

        static void main(String[] arguments) throws IOException, InterruptedException {
            BlockingQueue<Socket> accepted = new LinkedBlockingQueue<>();
            for (String address : ADDRESSES) {
                var silent = new ServerSocket(Integer.parseInt(arguments[0]), 50, InetAddress.getByName(address));
                Thread.startVirtualThread(new FutureTask<>(() -> {
                    while (true) {
                        accepted.add(silent.accept());
                    }
                }));
            }
            Set<InetAddress> first = new HashSet<>();
            while (first.size() < 2) {
                try (var _ = NightjarClient.builder()
                        .endpoints("members:" + arguments[0])
                        .failoverTimeout(Duration.ofHours(1))
                        .build()) {
                    List<InetAddress> tried = List.of(
                            accepted.take().getLocalAddress(),
                            accepted.take().getLocalAddress(),
                            accepted.take().getLocalAddress());
                    assertThat(tried).doesNotHaveDuplicates();
                    first.add(tried.getFirst());
                }
            }
        }
    }
}
