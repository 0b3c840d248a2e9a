/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.config;

import static dev.nightjar.server.config.Flag.Section.MEMBER;

import java.nio.file.Path;
import java.util.List;

/**
 * The flags that say who a member is and where it listens: their rows of the table, and what is made of them.
 * Stateless.
 */
final class MemberFlags {
    static final Flag<String> NAME =
            new Flag<>(MEMBER, "name", FlagType.STRING, "default", "Name of this member, unique in its cluster.");
    static final Flag<String> DATA_DIR = new Flag<>(
            MEMBER,
            "data-dir",
            FlagType.STRING,
            "",
            "Directory of this member's files; if empty, the member's name with .etcd added, in the"
                    + " working directory.");
    static final Flag<String> WAL_DIR = new Flag<>(
            MEMBER,
            "wal-dir",
            FlagType.STRING,
            "",
            "Directory for the files of the log, for example on a disk of its own; if empty, in the data"
                    + " directory. Needed at every start. The log may be moved while the member is stopped.");
    static final Flag<List<ServerUrl>> LISTEN_PEER_URLS = new Flag<>(
            MEMBER, "listen-peer-urls", FlagType.URLS, "http://localhost:2380", "Where to listen for other members.");
    static final Flag<List<ServerUrl>> LISTEN_CLIENT_URLS = new Flag<>(
            MEMBER,
            "listen-client-urls",
            FlagType.URLS,
            "http://localhost:2379",
            "Where to listen for clients, gRPC and HTTP on one port. Port 0 takes any free one.");
    static final Flag<Boolean> SOCKET_REUSE_PORT = new Flag<>(
                    MEMBER,
                    "socket-reuse-port",
                    FlagType.BOOL,
                    "false",
                    "Listen on ports that another process listens on with the same setting; the system shares the"
                            + " connections out.")
            .at("socket-options.reuse-port");
    static final Flag<Boolean> SOCKET_REUSE_ADDRESS = new Flag<>(
                    MEMBER,
                    "socket-reuse-address",
                    FlagType.BOOL,
                    "false",
                    "Listen on ports that connections of a former process still hold. Nightjar always does.")
            .at("socket-options.reuse-address");

    static final List<Flag<?>> ALL = List.of(
            NAME, DATA_DIR, WAL_DIR, LISTEN_PEER_URLS, LISTEN_CLIENT_URLS, SOCKET_REUSE_PORT, SOCKET_REUSE_ADDRESS);

    private MemberFlags() {}

    static ServerConfig.Member read(FlagValues flags) {
        String name = flags.get(NAME);
        String data = flags.get(DATA_DIR);
        String wal = flags.get(WAL_DIR);
        return new ServerConfig.Member(
                name, Path.of(data.isEmpty() ? name + ".etcd" : data), wal.isEmpty() ? null : Path.of(wal));
    }

    static ServerConfig.Sockets sockets(FlagValues flags) {
        return new ServerConfig.Sockets(flags.get(SOCKET_REUSE_PORT));
    }
}
