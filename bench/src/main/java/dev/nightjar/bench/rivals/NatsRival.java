/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.rivals;

import com.google.protobuf.ByteString;
import dev.nightjar.bench.driver.Client;
import dev.nightjar.bench.driver.Ports;
import dev.nightjar.bench.driver.ServerProcess;
import dev.nightjar.bench.load.Check;
import io.nats.client.JetStream;
import io.nats.client.JetStreamApiException;
import io.nats.client.KeyValue;
import io.nats.client.KeyValueOptions;
import io.nats.client.Nats;
import io.nats.client.Options;
import io.nats.client.api.KeyValueConfiguration;
import io.nats.client.api.KeyValueEntry;
import io.nats.client.api.KeyValueWatchOption;
import io.nats.client.api.KeyValueWatcher;
import io.nats.client.api.MessageGetRequest;
import io.nats.client.api.MessageInfo;
import io.nats.client.api.PublishAck;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;

/** A key-value bucket of NATS JetStream, with a replica on each member. */
public final class NatsRival extends Rival {
    private static final String BUCKET = "bench";
    private static final String STREAM = "KV_" + BUCKET;
    private static final String VERSION_PREFIX = "nats-server: v";

    private final Path program;

    public NatsRival(Path program) {
        this.program = program;
    }

    @Override
    public String label() {
        return "NATS KV";
    }

    @Override
    public String version() throws IOException {
        Process process = new ProcessBuilder(program.toString(), "--version").start();
        try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
            String line = output.readLine();
            if (line == null || !line.startsWith(VERSION_PREFIX)) {
                throw new IOException(program + " --version does not print a version of nats-server");
            }
            return line.substring(VERSION_PREFIX.length());
        }
    }

    @Override
    List<ServerProcess> configure(Path directory, int members) throws IOException {
        Path config = Files.writeString(directory.resolve("nats.conf"), "jetstream { sync_interval: always }\n");
        List<String> routes = new ArrayList<>();
        for (int i = 0; i < members; i++) {
            routes.add("nats://127.0.0.1:" + Ports.free());
        }
        List<ServerProcess> processes = new ArrayList<>();
        for (int i = 0; i < members; i++) {
            URI url = URI.create("nats://127.0.0.1:" + Ports.free());
            Path data = directory.resolve("m" + i);
            List<String> command = List.of(
                    program.toString(),
                    "--config=" + config,
                    "--name=m" + i,
                    "--store_dir=" + data,
                    "--addr=" + url.getHost(),
                    "--port=" + url.getPort(),
                    "--cluster_name=bench",
                    "--cluster=" + routes.get(i),
                    "--routes=" + String.join(",", routes));
            processes.add(new ServerProcess(command, url, data));
        }
        return processes;
    }

    @Override
    Connection connect(ServerProcess member) throws IOException, InterruptedException, JetStreamApiException {
        io.nats.client.Connection nats = Nats.connect(Options.builder()
                .server(member.clientUrl().toString())
                .noReconnect()
                .dontForceFlushOnRequest() // lets concurrent requests share a write, as in the other clients
                .requestCleanupInterval(Client.TIMEOUT) // also the timeout of asynchronous requests
                .executor(Executors.newVirtualThreadPerTaskExecutor()) // each watcher has a thread
                .readerThreadFactory(Thread.ofPlatform().daemon().factory())
                .writerThreadFactory(Thread.ofPlatform().daemon().factory())
                .build());
        try {
            // Creating a bucket is idempotent. The put shows that this member has a route to the bucket's leader.
            nats.keyValueManagement()
                    .create(KeyValueConfiguration.builder()
                            .name(BUCKET)
                            .replicas(Contender.MEMBERS)
                            .build());
            KeyValue bucket = nats.keyValue(
                    BUCKET,
                    KeyValueOptions.builder().jsRequestTimeout(Client.TIMEOUT).build());
            bucket.put("ready", "");
            return new NatsConnection(nats, nats.jetStream(), bucket);
        } catch (IOException | JetStreamApiException | RuntimeException e) {
            nats.close();
            throw e;
        }
    }

    /** Puts and gets address the bucket's stream, because {@link KeyValue} blocks, and reads from any replica. */
    private record NatsConnection(io.nats.client.Connection nats, JetStream jetStream, KeyValue bucket)
            implements Connection {
        @Override
        public CompletableFuture<Long> put(ByteString key, ByteString value) {
            return jetStream.publishAsync(subject(key), value.toByteArray()).thenApply(PublishAck::getSeqno);
        }

        /** Only the stream's leader responds to this request. */
        @Override
        public CompletableFuture<Entry> get(ByteString key) {
            byte[] request = MessageGetRequest.lastForSubject(subject(key)).serialize();
            return nats.request("$JS.API.STREAM.MSG.GET." + STREAM, request).thenApply(response -> {
                MessageInfo message = new MessageInfo(response, STREAM, false);
                if (message.hasError()) {
                    throw new Check.FailedException("a get failed: " + message.getError());
                }
                return Entry.of(message.getSeq(), message.getData());
            });
        }

        @Override
        public boolean watch(ByteString key, List<Watcher> watchers) throws IOException, InterruptedException {
            try {
                for (Watcher watcher : watchers) {
                    bucket.watch(key.toStringUtf8(), new Adapter(watcher), KeyValueWatchOption.UPDATES_ONLY);
                }
                return true;
            } catch (JetStreamApiException e) {
                throw new IOException("a watcher was refused", e);
            }
        }

        @Override
        public String separator() {
            return ".";
        }

        @Override
        public void match(List<Match> matches) throws IOException, InterruptedException {
            for (Match match : matches) {
                var _ = watch(match.pattern(), List.of(match.watcher()));
            }
        }

        @Override
        public void close() {
            try {
                nats.close();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // the runner ends when the trial is closed
            }
        }

        private static String subject(ByteString key) {
            return "$KV." + BUCKET + "." + key.toStringUtf8();
        }
    }

    private record Adapter(Connection.Watcher watcher) implements KeyValueWatcher {
        @Override
        public void watch(KeyValueEntry event) {
            watcher.onEvent(Connection.Entry.of(event.getRevision(), event.getValue()));
        }

        @Override
        public void endOfData() {}
    }
}
