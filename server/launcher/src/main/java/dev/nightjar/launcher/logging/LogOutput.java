/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher.logging;

import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A log destination: a standard stream, a file or the systemd journal. Each write is one line.
 *
 * <p>Writes never fail. A line that cannot be written is dropped and the next one reopens the destination, so that a
 * full disk or a journal restart stops neither logging nor the server. Not thread-safe.
 */
final class LogOutput extends OutputStream {

    /** Opens the destination, initially and after each failure. */
    @FunctionalInterface
    interface Opener {
        OutputStream open() throws IOException;
    }

    static final Path JOURNAL_SOCKET = Path.of("/run/systemd/journal/stdout");

    /** The identifier for {@code journalctl -t}. */
    private static final String JOURNAL_IDENTIFIER = "nightjar";

    private static final int SYSLOG_INFO = 6;

    private final Opener opener;
    private @Nullable OutputStream stream;

    /** Opens the destination; throws if this first attempt fails. */
    LogOutput(Opener opener) throws IOException {
        this.opener = opener;
        this.stream = opener.open();
    }

    /** Writes to standard output or error. They are never closed, because they could not be reopened. */
    static LogOutput standard(FileDescriptor descriptor) throws IOException {
        OutputStream stream = new FileOutputStream(descriptor) {
            @Override
            public void close() {}
        };
        return new LogOutput(() -> stream);
    }

    static LogOutput file(Path path) throws IOException {
        return new LogOutput(() -> OwnerOnlyFiles.openLog(path));
    }

    /** Writes to journald's stream socket, where each line becomes an entry. */
    static LogOutput journal(Path socket) throws IOException {
        return new LogOutput(() -> connect(socket));
    }

    private static OutputStream connect(Path socket) throws IOException {
        SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
        try {
            var _ = channel.connect(UnixDomainSocketAddress.of(socket));
            // The stream header: identifier, unit (detected by journald), default priority, whether lines have a
            // priority prefix, and whether to forward to syslog, the kernel log and the console.
            String header = JOURNAL_IDENTIFIER + "\n\n" + SYSLOG_INFO + "\n1\n0\n0\n0\n";
            ByteBuffer bytes = ByteBuffer.wrap(header.getBytes(StandardCharsets.UTF_8));
            while (bytes.hasRemaining()) {
                var _ = channel.write(bytes);
            }
            return Channels.newOutputStream(channel);
        } catch (IOException e) {
            channel.close();
            throw new IOException("can't find journal (" + socket + ": " + e.getMessage() + ")", e);
        }
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
        try {
            OutputStream current = stream;
            if (current == null) {
                current = opener.open();
                stream = current;
            }
            current.write(bytes, offset, length);
            current.flush();
        } catch (IOException e) {
            close();
        }
    }

    @Override
    public void write(int value) {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public void close() {
        OutputStream current = stream;
        stream = null;
        if (current != null) {
            try {
                current.close();
            } catch (IOException e) {
                // cannot be logged
            }
        }
    }
}
