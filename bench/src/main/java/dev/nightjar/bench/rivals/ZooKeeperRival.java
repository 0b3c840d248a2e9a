/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Ports;
import dev.nightjar.bench.driver.ServerProcess;
import java.io.IOException;
import java.io.Writer;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Version;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/** ZooKeeper, from the class path and on the JDK of the load generator. Keys must be children of the root. */
public final class ZooKeeperRival extends Rival {
    /** The default of {@code zkServer.sh}. */
    private static final String MAX_HEAP = "-Xmx1000m";

    private static final Duration SESSION_TIMEOUT = Duration.ofSeconds(30);
    private static final int ANY_VERSION = -1;

    @Override
    public String label() {
        return "ZooKeeper";
    }

    @Override
    public String version() {
        return Version.getVersion();
    }

    @Override
    List<ServerProcess> configure(Path directory, int members) throws IOException {
        Properties config = new Properties();
        config.putAll(Map.of("tickTime", "2000", "initLimit", "10", "syncLimit", "5")); // from zoo_sample.cfg
        config.putAll(Map.of("clientPortAddress", "127.0.0.1", "admin.enableServer", "false"));
        for (int id = 1; id <= members; id++) {
            config.setProperty("server." + id, "127.0.0.1:" + Ports.free() + ":" + Ports.free());
        }
        List<ServerProcess> processes = new ArrayList<>();
        for (int id = 1; id <= members; id++) {
            int port = Ports.free();
            Path data = Files.createDirectory(directory.resolve("m" + id));
            Files.writeString(data.resolve("myid"), Integer.toString(id));
            config.putAll(Map.of("dataDir", data.toString(), "clientPort", Integer.toString(port)));
            Path file = data.resolve("zoo.cfg");
            try (Writer writer = Files.newBufferedWriter(file)) {
                config.store(writer, null);
            }
            List<String> command = List.of(
                    Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                    MAX_HEAP,
                    "-cp",
                    System.getProperty("java.class.path"),
                    QuorumPeerMain.class.getName(),
                    file.toString());
            processes.add(new ServerProcess(command, URI.create("tcp://127.0.0.1:" + port), data));
        }
        return processes;
    }

    @Override
    Connection connect(ServerProcess member) throws IOException, InterruptedException, KeeperException {
        ZooKeeper session = ZooKeeper.builder(member.clientUrl().getAuthority(), SESSION_TIMEOUT)
                .build();
        try {
            session.sync("/");
            return new ZooKeeperConnection(session);
        } catch (KeeperException | InterruptedException e) {
            session.close();
            throw e;
        }
    }

    private record ZooKeeperConnection(ZooKeeper session) implements Connection {
        @Override
        public CompletableFuture<Long> create(ByteString key, ByteString value) {
            CompletableFuture<Long> result = new CompletableFuture<>();
            session.create(
                    key.toStringUtf8(),
                    value.toByteArray(),
                    ZooDefs.Ids.OPEN_ACL_UNSAFE,
                    CreateMode.PERSISTENT,
                    (code, _, _, _, stat) -> complete(result, code, () -> stat.getMzxid()),
                    null);
            return result;
        }

        @Override
        public CompletableFuture<Long> put(ByteString key, ByteString value) {
            CompletableFuture<Long> result = new CompletableFuture<>();
            session.setData(
                    key.toStringUtf8(),
                    value.toByteArray(),
                    ANY_VERSION,
                    (code, _, _, stat) -> complete(result, code, () -> stat.getMzxid()),
                    null);
            return result;
        }

        /** The read need not wait for the response to the sync, because a session's requests run in order. */
        @Override
        public CompletableFuture<Entry> get(ByteString key) {
            String path = key.toStringUtf8();
            CompletableFuture<Boolean> synced = new CompletableFuture<>();
            CompletableFuture<Entry> result = new CompletableFuture<>();
            session.sync(path, (code, _, _) -> complete(synced, code, () -> true), null);
            session.getData(
                    path,
                    false,
                    (code, _, _, value, stat) -> complete(result, code, () -> Entry.of(stat.getMzxid(), value)),
                    null);
            return synced.thenCompose(_ -> result);
        }

        @Override
        public boolean watch(ByteString key, List<Watcher> watchers) {
            return false;
        }

        @Override
        public void close() {
            try {
                session.close();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // the runner ends when the trial is closed
            }
        }

        /** @param value reads the callback's arguments, which are null after a failure */
        private static <T> void complete(CompletableFuture<T> result, int code, Supplier<T> value) {
            if (code == KeeperException.Code.OK.intValue()) {
                result.complete(value.get());
            } else {
                result.completeExceptionally(KeeperException.create(KeeperException.Code.get(code)));
            }
        }
    }
}
