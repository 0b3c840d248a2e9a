/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.embedded;

import dev.nightjar.ClusterHealth;
import dev.nightjar.InvalidRequestException;
import dev.nightjar.Member;
import dev.nightjar.MemberStatus;
import dev.nightjar.Metric;
import dev.nightjar.Nightjar;
import dev.nightjar.NightjarException;
import dev.nightjar.StartException;
import dev.nightjar.Store;
import dev.nightjar.base.Supervisor;
import dev.nightjar.base.tls.MemoryFile;
import dev.nightjar.bootstrap.datadir.DirectoryMovedException;
import dev.nightjar.bootstrap.datadir.MemberRemovedException;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Credentials;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.store.RpcStore;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.config.ServerUrl;
import dev.nightjar.fs.FileSystem;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberUpdateRequest;
import dev.nightjar.replication.join.ManagedMembership;
import dev.nightjar.server.NightjarServer;
import dev.nightjar.server.StartupException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Implements {@link Nightjar} and manages the lifecycle of the server. Thread-safe. */
public final class EmbeddedServer implements Nightjar {
    private static final Logger LOG = LoggerFactory.getLogger(EmbeddedServer.class);
    private static final String DATA_DIR = "data-dir";

    private final NightjarServer server;
    private final Path directory;
    private final boolean temporary;
    private final List<String> advertisedPeerUrls;
    private final Rpc rpc;
    private final RpcStore store;
    private final CompletableFuture<Void> stopped = new CompletableFuture<>();

    private final AtomicBoolean stopLogged = new AtomicBoolean();

    /** Set if {@link #close} was called before any failure. */
    private volatile boolean closedByHost;

    private EmbeddedServer(NightjarServer server, ServerConfig config, boolean temporary, Duration requestTimeout) {
        this.server = server;
        this.directory = config.member().dataDir();
        this.advertisedPeerUrls = ServerUrl.toStrings(config.peer().advertiseUrls());
        this.temporary = temporary;
        rpc = new Rpc(
                new InProcessRouter(() -> server, Credentials.NONE),
                new CallbackThreads(Errors.SERVER_STOPPED),
                requestTimeout);
        store = new RpcStore(rpc);
    }

    /** The service through which {@link Nightjar.Builder} finds this class. */
    public static final class Starter implements Nightjar.Provider {
        @Override
        public Nightjar start(
                Map<String, String> flags,
                Map<String, Supplier<String>> pemFlags,
                Duration startTimeout,
                Duration requestTimeout) {
            return withMemoryFiles(
                    flags,
                    pemFlags,
                    all -> EmbeddedServer.start(all, startTimeout, requestTimeout, reason -> {}, null));
        }

        @Override
        public Nightjar startInstance(
                List<String> members,
                String self,
                boolean plaintextAllowed,
                Map<String, String> flags,
                Map<String, Supplier<String>> pemFlags,
                Duration startTimeout,
                Duration requestTimeout) {
            return withMemoryFiles(flags, pemFlags, all -> {
                var config = new InstanceConfig(
                        MemberList.parse(members), self, plaintextAllowed, all, InstanceConfig::resolvesLocally);
                return ClusterInstance.start(config, startTimeout, requestTimeout);
            });
        }

        /** Starts a server with flags that name the PEM texts, which are forgotten when it has stopped. */
        private static Nightjar withMemoryFiles(
                Map<String, String> flags,
                Map<String, Supplier<String>> pemFlags,
                Function<Map<String, String>, Nightjar> start) {
            Map<String, String> all = new HashMap<>(flags);
            List<MemoryFile> files = new ArrayList<>();
            pemFlags.forEach((name, text) -> {
                MemoryFile file = new MemoryFile(text);
                files.add(file);
                all.put(name, file.path().toString());
            });
            try {
                Nightjar server = start.apply(all);
                var unused = server.stopped().whenComplete((result, failure) -> files.forEach(MemoryFile::close));
                return server;
            } catch (RuntimeException | Error e) {
                files.forEach(MemoryFile::close);
                throw e;
            }
        }
    }

    /** See {@link NightjarServer#start(ServerConfig, Duration, Consumer, ManagedMembership)}. */
    static EmbeddedServer start(
            Map<String, String> flags,
            Duration startTimeout,
            Duration requestTimeout,
            Consumer<String> onWait,
            @Nullable ManagedMembership managed) {
        Path temporary = null;
        try {
            Map<String, String> all = new HashMap<>(flags);
            if (!all.containsKey(DATA_DIR)) {
                temporary = Files.createTempDirectory("nightjar-");
                all.put(DATA_DIR, temporary.toString());
            } else {
                all.putIfAbsent("bump-revision", "clock"); // fencing tokens must rise even if the directory is lost
            }
            ServerConfig config = Defaults.apply(all);
            NightjarServer server = NightjarServer.start(config, startTimeout, onWait, managed);
            EmbeddedServer embedded;
            try {
                embedded = new EmbeddedServer(server, config, temporary != null, requestTimeout);
                server.onFailure(embedded::closeAfterFailure);
            } catch (Error e) {
                server.abort();
                throw e;
            }
            temporary = null;
            LOG.info(
                    "Nightjar member {} ({}) is ready: endpoints={} data-dir={}",
                    config.member().name(),
                    server.memberId(),
                    embedded.endpoints(),
                    embedded.dataDirectory());
            return embedded;
        } catch (ConfigException | StartupException | IOException e) {
            throw new StartException(e instanceof IOException ? e.toString() : String.valueOf(e.getMessage()), e);
        } finally {
            if (temporary != null) {
                delete(temporary);
            }
        }
    }

    private void closeAfterFailure(Throwable cause) {
        if (!closedByHost) {
            Supervisor.runAll(() -> logFailure(cause), this::close);
        }
    }

    private void logFailure(Throwable cause) {
        if (cause instanceof MemberRemovedException) {
            LOG.warn("Nightjar member {} was removed from its cluster and stops", memberId());
        } else {
            LOG.error("Nightjar member {} has failed and stops", memberId(), cause);
        }
    }

    NightjarServer server() {
        return server;
    }

    @Override
    public Optional<String> unavailableReason() {
        Throwable failure = server.failure();
        if (failure != null) {
            return Optional.of("this member has failed: " + failure);
        } else if (closedByHost) {
            return Optional.of(Errors.text(Errors.SERVER_STOPPED));
        }
        return server.hasLeader()
                ? Optional.empty()
                : Optional.of("this member has no leader; a majority of the members must be running and reachable");
    }

    @Override
    public Optional<ClusterHealth> clusterHealth() {
        return Optional.ofNullable(server.memberListStatus())
                .map(status -> new ClusterHealth(
                        status.voters(),
                        status.availableVoters(),
                        Optional.of(status.pendingChange()).filter(reason -> !reason.isEmpty())));
    }

    /** The other families describe the JVM, which the application monitors, or are a thousand series of gRPC. */
    @Override
    public List<Metric> metrics() {
        if (closedByHost || server.failure() != null) {
            return List.of();
        }
        return server.metrics().samples(name -> name.startsWith("etcd_") || name.startsWith("nightjar_")).stream()
                .map(sample -> new Metric(
                        sample.name(),
                        sample.help(),
                        Metric.Type.valueOf(sample.type().name()),
                        sample.labels(),
                        sample.value(),
                        sample.count()))
                .toList();
    }

    @Override
    public List<URI> endpoints() {
        return uris(server.clientUrls());
    }

    @Override
    public List<URI> peerEndpoints() {
        return uris(server.peerUrls());
    }

    /** Clients cannot connect to a wildcard address, so it becomes the loopback address. */
    private static List<URI> uris(List<ServerUrl> urls) {
        return urls.stream()
                .map(url -> url.toString().replace("//0.0.0.0:", "//127.0.0.1:").replace("//[::]:", "//[::1]:"))
                .map(URI::create)
                .toList();
    }

    @Override
    public Path dataDirectory() {
        return directory;
    }

    @Override
    public Store store() {
        return store;
    }

    @Override
    public Store store(String user, String password) {
        var router = new InProcessRouter(() -> server, new Credentials.Password(user, password));
        return new RpcStore(new Rpc(router, rpc.threads(), rpc.timeout()));
    }

    @Override
    public String memberId() {
        return server.memberId();
    }

    @Override
    public boolean isLeader() {
        return !stopped.isDone() && server.leaderTerm() > 0;
    }

    @Override
    public List<Member> members() {
        return store.members();
    }

    @Override
    public List<MemberStatus> memberStatuses() {
        return AdminCalls.memberStatuses(rpc);
    }

    @Override
    public List<Member> addMember(URI peerUrl) {
        if (server.peerUrls().isEmpty()) {
            throw new InvalidRequestException("this member has no peer port; start it with Builder.peerUrls");
        }
        updatePeerUrlsIfAlone();
        var request =
                MemberAddRequest.newBuilder().addPeerURLs(peerUrl.toString()).build();
        return RpcStore.toMembers(
                rpc.call(ClusterGrpc.getMemberAddMethod(), request).getMembersList());
    }

    /**
     * Updates the peer URLs in the membership. They date from the first start, which may have used another peer port or
     * none. A second member could not connect to stale URLs, and the cluster would lose its quorum permanently.
     */
    private void updatePeerUrlsIfAlone() {
        if (members().size() == 1) {
            var request = MemberUpdateRequest.newBuilder()
                    .setID(Long.parseUnsignedLong(memberId(), 16))
                    .addAllPeerURLs(advertisedPeerUrls)
                    .build();
            rpc.call(ClusterGrpc.getMemberUpdateMethod(), request);
        }
    }

    @Override
    public void removeMember(String id) {
        AdminCalls.removeMember(rpc, id);
    }

    @Override
    public void saveSnapshot(Path file) {
        SnapshotSaver.save(this, rpc, file);
    }

    @Override
    public CompletionStage<Void> stopped() {
        return stopped.minimalCompletionStage();
    }

    @Override
    public void close() {
        if (server.failure() == null) {
            closedByHost = true;
        }
        Supervisor.runAll(
                server::close, this::deleteIfTemporary, rpc.threads()::close, this::logStopped, this::completeStopped);
    }

    private void deleteIfTemporary() {
        if (temporary && !(server.failure() instanceof DirectoryMovedException)) {
            delete(directory);
        }
    }

    private void logStopped() {
        if (stopLogged.compareAndSet(false, true)) {
            LOG.info("Nightjar member {} has stopped", memberId());
        }
    }

    private void completeStopped() {
        Throwable cause = server.failure();
        if (closedByHost || cause == null) {
            stopped.complete(null);
        } else {
            stopped.completeExceptionally(new NightjarException(String.valueOf(cause.getMessage()), cause));
        }
    }

    /** Synchronized, because several threads may close a server at once. */
    private static synchronized void delete(Path directory) {
        if (Files.notExists(directory)) {
            return;
        }
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                FileSystem.real().delete(file);
            }
        } catch (IOException | UncheckedIOException e) {
            LOG.warn("could not delete the temporary directory {}", directory, e);
        }
    }

    @Override
    public String toString() {
        return "Nightjar[member=" + memberId() + ", endpoints=" + endpoints() + "]";
    }
}
