/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import dev.nightjar.config.ServerConfig;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.wire.inprocess.InProcessResponses;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A process that embeds a server and makes in-process calls for an {@link Attacker}. Each connection to its relay port
 * starts one call. For each WINDOW_UPDATE frame on it, the host takes one response and sends as many zero bytes, so the
 * host itself retains nothing. Not thread-safe.
 */
final class InProcessHost extends ServerUnderTest {
    private static final Logger LOG = LoggerFactory.getLogger(InProcessHost.class);
    private static final int WINDOW_UPDATE_BYTES = 13;
    private static final byte[] ZEROS = new byte[4096];

    final int relayPort = Ports.free();

    InProcessHost(Path directory) {
        super(directory, AttackedServer.FLAGS);
    }

    @Override
    protected List<String> program() {
        List<String> command = new ArrayList<>(javaOptions());
        command.addFirst(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of("-XX:+ExitOnOutOfMemoryError", "-cp", System.getProperty("java.class.path")));
        command.addAll(List.of(InProcessHost.class.getName(), Integer.toString(relayPort)));
        return command;
    }

    @Override
    public void trimMemory() {}

    @Override
    public OptionalLong liveHeapBytes() {
        return OptionalLong.empty();
    }

    public static void main(String[] arguments) throws Exception {
        Map<String, String> flags = Stream.of(arguments)
                .skip(1)
                .map(flag -> flag.substring(2).split("=", 2))
                .collect(Collectors.toMap(flag -> flag[0], flag -> flag[1]));
        try (NightjarServer server = NightjarServer.start(ServerConfig.of(flags));
                ServerSocket relay =
                        new ServerSocket(Integer.parseInt(arguments[0]), 1000, InetAddress.getLoopbackAddress())) {
            LOG.info(READY);
            while (true) {
                Socket socket = relay.accept();
                Thread.startVirtualThread(() -> relay(server, socket));
            }
        }
    }

    private static void relay(NightjarServer server, Socket socket) {
        try (socket) {
            socket.setSendBufferSize(16 << 10);
            var in = new DataInputStream(socket.getInputStream());
            InProcessResponses responses =
                    server.inProcess().call(in.readUTF(), Map.of("token", in.readUTF()), in.readNBytes(in.readInt()));
            try {
                while (in.readNBytes(WINDOW_UPDATE_BYTES).length > 0) {
                    for (int left = takeSize(responses); left > 0; left -= ZEROS.length) {
                        socket.getOutputStream().write(ZEROS, 0, Math.min(left, ZEROS.length));
                    }
                }
            } finally {
                responses.cancel();
            }
        } catch (IOException e) {
            LOG.trace("the attacker disconnected", e);
        }
    }

    private static int takeSize(InProcessResponses responses) {
        byte[] response = responses.poll();
        return response == null ? 0 : response.length;
    }
}
