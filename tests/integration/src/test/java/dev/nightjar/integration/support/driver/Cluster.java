/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.driver;

import dev.nightjar.proto.etcdserverpb.HashKVRequest;
import dev.nightjar.proto.etcdserverpb.HashKVResponse;
import dev.nightjar.proto.etcdserverpb.Member;
import dev.nightjar.proto.etcdserverpb.MemberAddRequest;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.StatusRequest;
import dev.nightjar.proto.etcdserverpb.StatusResponse;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A cluster with one process and one client per member. Members are identified by index, in order of creation. Not
 * thread-safe.
 */
public final class Cluster implements AutoCloseable {
    private static final Duration CONVERGENCE_TIMEOUT = Duration.ofSeconds(60);

    /** Logged by a member that exits because it was removed. */
    private static final String REMOVED_MESSAGE = "the member has been permanently removed from the cluster";

    private static final String NO_PEER_RESPONSE_MESSAGE = "could not retrieve cluster information";
    private static final int MAX_JOIN_ATTEMPTS = 3;

    private final BiFunction<Path, List<String>, ServerUnderTest> newServer;
    private final Path directory;
    private final List<String> flags;
    private final @Nullable PeerLinks links;
    private final boolean hasDisks;
    private final List<MemberHandle> handles = new ArrayList<>();
    private final Set<Integer> replicas = new HashSet<>();
    private @Nullable PeerUrls nextPeerUrls;

    /** The URL that a member listens on for peers, and the one that peers connect to. */
    private record PeerUrls(String listenUrl, String advertisedUrl) {}

    /** The process, client and disk of one member. */
    private record MemberHandle(
            String name, PeerUrls urls, ServerUnderTest server, ApiClient api, Optional<SmallDisk> disk) {}

    private Cluster(
            BiFunction<Path, List<String>, ServerUnderTest> newServer,
            Path directory,
            List<String> flags,
            boolean faultyLinks,
            boolean faultyDisks) {
        this.newServer = newServer;
        this.directory = directory;
        this.flags = flags;
        links = faultyLinks && PeerLinks.isSupported() ? new PeerLinks() : null;
        hasDisks = faultyDisks && SmallDisk.isSupported();
    }

    /**
     * Starts a new cluster and waits until all members are ready.
     *
     * @param flags flags for every member
     */
    public static Cluster start(ServerKind kind, Path directory, int members, String... flags) {
        return start(kind::newServer, directory, members, flags);
    }

    /** Starts a new cluster of the servers that {@code newServer} creates from a directory and flags. */
    public static Cluster start(
            BiFunction<Path, List<String>, ServerUnderTest> newServer, Path directory, int members, String... flags) {
        return new Cluster(newServer, directory, List.of(flags), false, false).startNew(members);
    }

    /**
     * Like {@link #start}, with fault injection for peer links and disks where this machine supports it.
     *
     * @param flags flags for every member
     */
    public static Cluster startWithFaultInjection(ServerKind kind, Path directory, int members, String... flags) {
        return new Cluster(kind::newServer, directory, List.of(flags), true, true).startNew(members);
    }

    /** Like {@link #startWithFaultInjection}, with ordinary disks. */
    public static Cluster startWithPeerLinks(ServerKind kind, Path directory, int members, String... flags) {
        return startWithPeerLinks(kind::newServer, directory, members, flags);
    }

    public static Cluster startWithPeerLinks(
            BiFunction<Path, List<String>, ServerUnderTest> newServer, Path directory, int members, String... flags) {
        return new Cluster(newServer, directory, List.of(flags), true, false).startNew(members);
    }

    /** Creates the members of a cluster with {@code --initial-cluster-state=auto}, but starts none. */
    public static Cluster prepareAuto(Path directory, int members, String... flags) {
        return new Cluster(NightjarProcess::new, directory, List.of(flags), false, false).prepare(members, "auto");
    }

    private Cluster startNew(int members) {
        prepare(members, "new").startAll();
        return this;
    }

    private Cluster prepare(int members, String state) {
        List<PeerUrls> peerUrls =
                IntStream.range(0, members).mapToObj(this::allocatePeerUrls).toList();
        String initialCluster = IntStream.range(0, members)
                .mapToObj(i -> "m" + i + "=" + peerUrls.get(i).advertisedUrl)
                .collect(Collectors.joining(","));
        peerUrls.forEach(urls -> addMember(urls, initialCluster, state));
        return this;
    }

    /** Starts all stopped members that were not removed, and waits until they are ready. */
    public void startAll() {
        List<ServerUnderTest> down = IntStream.range(0, handles.size())
                .filter(i -> !server(i).isAlive() && !isRemoved(i))
                .mapToObj(this::server)
                .toList();
        down.forEach(ServerUnderTest::launch);
        down.forEach(server -> server.output().await(ServerUnderTest.READY, ServerUnderTest.START_TIMEOUT));
    }

    private PeerUrls allocatePeerUrls(int member) {
        int port = Ports.free();
        int advertised = links == null ? port : links.openProxy(member, port);
        boolean secure = flags.contains("--peer-auto-tls") || flags.contains("--peer-client-cert-auth");
        String host = secure ? "https://127.0.0.1:" : "http://127.0.0.1:";
        return new PeerUrls(host + port, host + advertised);
    }

    private void addMember(PeerUrls urls, String initialCluster, String state) {
        String name = "m" + handles.size();
        List<String> arguments = new ArrayList<>(flags);
        arguments.addAll(List.of(
                "--name=" + name,
                "--listen-peer-urls=" + urls.listenUrl,
                "--initial-advertise-peer-urls=" + urls.advertisedUrl,
                "--initial-cluster=" + initialCluster,
                "--initial-cluster-state=" + state));
        if (isReplica(handles.size())) {
            arguments.add("--read-replica");
        }
        ServerUnderTest server = newServer.apply(directory.resolve(name), arguments);
        Optional<SmallDisk> disk = hasDisks ? Optional.of(SmallDisk.mount(server.dataDirectory())) : Optional.empty();
        handles.add(new MemberHandle(name, urls, server, new ApiClient(server.endpoint()), disk));
        if (links != null) {
            links.add(server);
        }
    }

    /** Adds a learner, starts it and returns its index. */
    public int addLearner() {
        MemberAddRequest request = MemberAddRequest.newBuilder()
                .addPeerURLs(nextPeerUrl())
                .setIsLearner(true)
                .build();
        var _ = handles.getFirst().api.cluster().memberAdd(request);
        return join();
    }

    /** Adds a read replica, starts it and returns its index. */
    public int addReplica() {
        Replicas.register(api(leader()), nextPeerUrl());
        replicas.add(handles.size());
        return join();
    }

    public boolean isReplica(int member) {
        return replicas.contains(member);
    }

    /** Returns the advertised peer URL of the next member to join. */
    public String nextPeerUrl() {
        if (nextPeerUrls == null) {
            nextPeerUrls = allocatePeerUrls(handles.size());
        }
        return nextPeerUrls.advertisedUrl;
    }

    /** Starts the member that was added with {@link #nextPeerUrl}, waits until it is ready and returns its index. */
    public int join() {
        int joining = prepareToJoin();
        finishJoining(joining);
        return joining;
    }

    /** Like {@link #join}, but does not start the member. */
    public int prepareToJoin() {
        PeerUrls urls = Objects.requireNonNull(nextPeerUrls, "nextPeerUrl");
        nextPeerUrls = null;
        String others = IntStream.range(0, handles.size())
                .filter(i -> !isRemoved(i))
                .mapToObj(i -> handles.get(i).name + "=" + peerUrl(i) + ",")
                .collect(Collectors.joining());
        addMember(urls, others + "m" + handles.size() + "=" + urls.advertisedUrl, "existing");
        return handles.size() - 1;
    }

    /**
     * Starts a joining member and waits until it is ready. Retries if it exits because no peer responded in time, which
     * happens on a loaded machine.
     */
    public void finishJoining(int member) {
        ServerUnderTest server = server(member);
        for (int attempt = 1; ; attempt++) {
            try {
                server.start();
                return;
            } catch (AssertionError e) {
                if (attempt == MAX_JOIN_ATTEMPTS || !server.output().tail().contains(NO_PEER_RESPONSE_MESSAGE)) {
                    throw e;
                }
            }
        }
    }

    /** Launches a member whose data was deleted so that it joins {@code others}. Does not wait. */
    public void launchAsExisting(int member, List<Integer> others) {
        String initialCluster = Stream.concat(others.stream(), Stream.of(member))
                .map(i -> handles.get(i).name + "=" + peerUrl(i))
                .collect(Collectors.joining(","));
        server(member).launchWith("--initial-cluster=" + initialCluster, "--initial-cluster-state=existing");
    }

    /** Returns the advertised peer URL of a member. */
    public String peerUrl(int member) {
        return handles.get(member).urls.advertisedUrl;
    }

    /** Returns the URL that a member listens on for peers, which bypasses {@link PeerLinks}. */
    public String peerListenUrl(int member) {
        return handles.get(member).urls.listenUrl;
    }

    /** Returns whether a member has exited because it was removed. */
    public boolean isRemoved(int member) {
        return server(member).hasStarted()
                && !server(member).isAlive()
                && server(member).output().lines().stream().anyMatch(line -> line.contains(REMOVED_MESSAGE));
    }

    /** Returns the peer links; empty if fault injection was not requested or is unsupported on this machine. */
    public Optional<PeerLinks> links() {
        return Optional.ofNullable(links);
    }

    /** Returns the disk of a member; empty if fault injection was not requested or is unsupported on this machine. */
    public Optional<SmallDisk> disk(int member) {
        return handles.get(member).disk;
    }

    public int size() {
        return handles.size();
    }

    public ServerUnderTest server(int member) {
        return handles.get(member).server;
    }

    public ApiClient api(int member) {
        return handles.get(member).api;
    }

    /** Returns the member ID. */
    public long id(int member) {
        return status(member).getHeader().getMemberId();
    }

    private StatusResponse status(int member) {
        return api(member).maintenance().status(StatusRequest.getDefaultInstance());
    }

    /** Waits until a running member reports itself as leader and returns its index. */
    public int leader() {
        int[] leader = {0};
        Await.until("a running leader", CONVERGENCE_TIMEOUT, () -> {
            leader[0] = running().filter(this::isLeader).findFirst().orElse(-1);
            return leader[0] >= 0;
        });
        return leader[0];
    }

    private boolean isLeader(int member) {
        try {
            StatusResponse status = status(member);
            return status.getLeader() == status.getHeader().getMemberId();
        } catch (StatusRuntimeException e) {
            return false; // the client has not reconnected yet
        }
    }

    private IntStream running() {
        return IntStream.range(0, handles.size()).filter(i -> server(i).isAlive());
    }

    /** Waits until all running members report the same HashKV at the same revision. */
    public void awaitConvergence() {
        Await.until(
                "equal hashes",
                CONVERGENCE_TIMEOUT,
                () -> running().mapToObj(this::hash).distinct().count() == 1);
    }

    private String hash(int member) {
        try {
            HashKVResponse hash = api(member).maintenance().hashKV(HashKVRequest.getDefaultInstance());
            return hash.getHash() + " at " + hash.getHashRevision();
        } catch (StatusRuntimeException e) {
            return "no hash from member " + member; // the client has not reconnected yet
        }
    }

    /** Returns the sorted member names as listed by the given member. */
    public List<String> names(int member) {
        return api(member).cluster().memberList(MemberListRequest.getDefaultInstance()).getMembersList().stream()
                .map(Member::getName)
                .sorted()
                .toList();
    }

    @Override
    public void close() {
        // A process blocked on a frozen disk cannot exit.
        handles.forEach(handle -> handle.disk.ifPresent(SmallDisk::repair));
        for (MemberHandle handle : handles) {
            handle.api.close();
            handle.server.close();
            handle.disk.ifPresent(SmallDisk::close);
        }
        if (links != null) {
            links.close();
        }
    }
}
