/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.netty.channel.epoll.Epoll;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.channel.unix.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SystemdNotifierTest {
    @TempDir
    Path directory;

    @BeforeEach
    void requireLinux() {
        assumeThat(Epoll.isAvailable()).isTrue();
    }

    @Test
    void state_is_sent_to_the_notify_socket() throws Exception {
        String name = directory.resolve("notify").toString();

        assertThat(sendAndReceive(name, name)).isEqualTo("READY=1");
    }

    @Test
    void at_sign_selects_an_abstract_socket() throws Exception {
        String name = directory.toString(); // any unique name

        assertThat(sendAndReceive("\0" + name, "@" + name)).isEqualTo("READY=1");
    }

    @Test
    void missing_socket_is_ignored() {
        new SystemdNotifier(Map.of()).send(SystemdNotifier.READY);
        new SystemdNotifier(Map.of("NOTIFY_SOCKET", directory.resolve("nobody").toString()))
                .send(SystemdNotifier.STOPPING);
    }

    private static String sendAndReceive(String name, String variable) throws Exception {
        Socket socket = Socket.newSocketDomainDgram();
        try {
            socket.bind(new DomainSocketAddress(name));
            new SystemdNotifier(Map.of("NOTIFY_SOCKET", variable)).send(SystemdNotifier.READY);
            ByteBuffer buffer = ByteBuffer.allocateDirect(100);
            int bytes =
                    socket.recvFromDomainSocket(buffer, 0, buffer.capacity()).receivedAmount();
            byte[] received = new byte[bytes];
            buffer.get(0, received);
            return new String(received, StandardCharsets.US_ASCII);
        } finally {
            socket.close();
        }
    }
}
