/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.log;

import java.io.IOException;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * The journal of systemd, by the socket where it takes lines as programs print them: a few lines that say who speaks,
 * then one line for each entry, which may begin with its priority. Stateless.
 */
final class Journal {
    static final Path SOCKET = Path.of("/run/systemd/journal/stdout");

    /** What {@code journalctl -t} asks for. */
    private static final String IDENTIFIER = "nightjar";

    /** For lines that name none: that of information. */
    private static final int DEFAULT_PRIORITY = 6;

    private Journal() {}

    static LogOutput open(Path socket) throws IOException {
        return new LogOutput(() -> connect(socket));
    }

    private static OutputStream connect(Path socket) throws IOException {
        SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            var _ = channel.connect(UnixDomainSocketAddress.of(socket));
            // The name, the unit (the journal finds it by itself), the priority, whether lines may begin with another
            // one, and whether they also go to syslog, the kernel's log and the console.
            String greeting = IDENTIFIER + "\n\n" + DEFAULT_PRIORITY + "\n1\n0\n0\n0\n";
            ByteBuffer bytes = ByteBuffer.wrap(greeting.getBytes(StandardCharsets.UTF_8));
            while (bytes.hasRemaining()) {
                var _ = channel.write(bytes);
            }
            return Channels.newOutputStream(channel);
        } catch (IOException e) {
            channel.close();
            throw new IOException("can't find journal (" + socket + ": " + e.getMessage() + ")", e);
        }
    }
}
