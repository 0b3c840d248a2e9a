/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ServerSocketFactory;

/** Passes the first request of each connection to a handler, which may write any bytes. Thread-safe. */
final class RawHttpServer implements AutoCloseable {
    private final ServerSocket listener;
    private final List<String> requests = new CopyOnWriteArrayList<>();

    @FunctionalInterface
    interface Handler {
        void handle(String request, Socket socket) throws IOException;
    }

    RawHttpServer(ServerSocketFactory sockets, Handler handler) throws IOException {
        listener = sockets.createServerSocket(0, 0, InetAddress.getLoopbackAddress());
        Thread.startVirtualThread(() -> serve(handler));
    }

    private void serve(Handler handler) {
        try (Socket socket = listener.accept()) {
            Thread.startVirtualThread(() -> serve(handler));
            DataInputStream in = new DataInputStream(socket.getInputStream());
            StringBuilder head = new StringBuilder();
            while (head.indexOf("\r\n\r\n") < 0) {
                head.append((char) in.readUnsignedByte());
            }
            if (head.indexOf("100-continue") >= 0) {
                write(socket, "HTTP/1.1 100 Continue\r\n\r\n");
            }
            String request = head + new String(in.readNBytes(number(head, "Content-Length: ")), StandardCharsets.UTF_8);
            requests.add(request);
            handler.handle(request, socket);
        } catch (IOException _) {
            // The listener is closed, or the client has left.
        }
    }

    /** Returns the number after a text, or 0. */
    static int number(CharSequence request, String prefix) {
        Matcher matcher = Pattern.compile(prefix + "([0-9]+)").matcher(request);
        return matcher.find() ? Integer.parseInt(matcher.group(1)) : 0;
    }

    static String response(int status, String body) {
        return "HTTP/1.1 " + status + " Status\r\nConnection: close\r\nContent-Length: " + body.length() + "\r\n\r\n"
                + body;
    }

    static void write(Socket socket, String text) throws IOException {
        socket.getOutputStream().write(text.getBytes(StandardCharsets.UTF_8));
    }

    int port() {
        return listener.getLocalPort();
    }

    List<String> requests() {
        return List.copyOf(requests);
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
