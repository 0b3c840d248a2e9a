/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.network.dns;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;

/** A minimal DNS server that serves SRV and PTR records on a loopback port. */
public final class DnsServer implements AutoCloseable {
    private static final int HEADER_BYTES = 12;
    private static final int MAX_PACKET_BYTES = 512;
    private static final short FLAGS_NOERROR = (short) 0x8580;
    private static final short FLAGS_NXDOMAIN = (short) 0x8583;
    private static final short QUESTION_NAME_POINTER = (short) 0xc00c;
    private static final short TYPE_PTR = 12;
    private static final short TYPE_SRV = 33;
    private static final short CLASS_IN = 1;

    private final DatagramSocket socket = new DatagramSocket(0, InetAddress.getLoopbackAddress());
    private final Map<String, Set<String>> records;

    /** @param records the targets of each name: {@code host:port} for an SRV record, or a host for a PTR record */
    public DnsServer(Map<String, Set<String>> records) throws IOException {
        this.records = records;
        Thread.ofVirtual().start(this::serve);
    }

    /** Returns a client that queries this server. */
    public DnsClient client() {
        return new DnsClient("dns://127.0.0.1:" + socket.getLocalPort());
    }

    private void serve() {
        byte[] bytes = new byte[MAX_PACKET_BYTES];
        while (!socket.isClosed()) {
            DatagramPacket packet = new DatagramPacket(bytes, bytes.length);
            try {
                socket.receive(packet);
                byte[] response = response(ByteBuffer.wrap(bytes, 0, packet.getLength()));
                socket.send(new DatagramPacket(response, response.length, packet.getSocketAddress()));
            } catch (IOException e) {
                return; // the socket was closed
            }
        }
    }

    private byte[] response(ByteBuffer query) {
        StringBuilder name = new StringBuilder();
        int end = HEADER_BYTES;
        while (query.get(end) != 0) {
            byte[] label = new byte[query.get(end)];
            query.get(end + 1, label);
            name.append(name.isEmpty() ? "" : ".").append(new String(label, StandardCharsets.US_ASCII));
            end += label.length + 1;
        }
        end += 5;
        Set<String> targets = records.getOrDefault(name.toString(), Set.of());
        ByteBuffer response = ByteBuffer.allocate(MAX_PACKET_BYTES)
                .putShort(query.getShort(0))
                .putShort(targets.isEmpty() ? FLAGS_NXDOMAIN : FLAGS_NOERROR)
                .putShort((short) 1)
                .putShort((short) targets.size())
                .putInt(0)
                .put(query.slice(HEADER_BYTES, end - HEADER_BYTES));
        for (String target : targets) {
            String[] hostPort = target.split(":", -1);
            boolean isSrv = hostPort.length > 1;
            response.putShort(QUESTION_NAME_POINTER)
                    .putShort(isSrv ? TYPE_SRV : TYPE_PTR)
                    .putShort(CLASS_IN)
                    .putInt(60);
            response.putShort((short) ((isSrv ? 3 * Short.BYTES : 0) + hostPort[0].length() + 2));
            if (isSrv) {
                response.putInt(0).putShort(Short.parseShort(hostPort[1]));
            }
            for (String label : hostPort[0].split("\\.", -1)) {
                response.put((byte) label.length()).put(label.getBytes(StandardCharsets.US_ASCII));
            }
            response.put((byte) 0);
        }
        byte[] bytes = new byte[response.position()];
        response.get(0, bytes);
        return bytes;
    }

    @Override
    public void close() {
        socket.close();
    }
}
