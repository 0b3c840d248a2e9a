/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.driver;

import dev.nightjar.api.etcdserverpb.HashKVRequest;
import dev.nightjar.api.etcdserverpb.HashKVResponse;
import dev.nightjar.api.etcdserverpb.Member;
import dev.nightjar.api.etcdserverpb.MemberAddRequest;
import dev.nightjar.api.etcdserverpb.MemberListRequest;
import dev.nightjar.api.etcdserverpb.StatusRequest;
import dev.nightjar.api.etcdserverpb.StatusResponse;
import io.grpc.StatusRuntimeException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Several members as processes of their own, with a client for each. Owned by the test's thread. */
public final class Cluster implements AutoCloseable {
    private static final Duration AGREEMENT_LIMIT = Duration.ofSeconds(60);

    /** What a member says that ends because it does not belong to the cluster any more. */
    private static final String REMOVED = "the member has been permanently removed from the cluster";

    private static final String NOBODY_ANSWERS = "could not retrieve cluster information";
    private static final int JOIN_ATTEMPTS = 3;

    private final ServerKind kind;
    private final Path directory;
    private final List<String> flags;
    private final @Nullable PeerLines lines;
    private final boolean hasDisks;
    private final List<Part> parts = new ArrayList<>();
    private @Nullable PeerPort next;

    /** Where a member hears others, and where these reach it. */
    private record PeerPort(String listenUrl, String advertisedUrl) {}

    /** One member. */
    private record Part(String name, PeerPort port, ServerUnderTest server, ApiClient api, Optional<SmallDisk> disk) {}

    private Cluster(ServerKind kind, Path directory, List<String> flags, boolean isBreakable) {
        this.kind = kind;
        this.directory = directory;
        this.flags = flags;
        lines = isBreakable && PeerLines.isSupported() ? new PeerLines() : null;
        hasDisks = isBreakable && SmallDisk.isPossible();
    }

    /**
     * Starts a new cluster and waits until all its members serve.
     *
     * @param flags of all members
     */
    public static Cluster start(ServerKind kind, Path directory, int members, String... flags) {
        return new Cluster(kind, directory, List.of(flags), false).startNew(members);
    }

    /**
     * The same with lines between the members that can be cut, and a disk for each that can be full, as far as this
     * machine allows it.
     *
     * @param flags of all members
     */
    public static Cluster startBreakable(ServerKind kind, Path directory, int members, String... flags) {
        return new Cluster(kind, directory, List.of(flags), true).startNew(members);
    }

    private Cluster startNew(int members) {
        List<PeerPort> ports =
                IntStream.range(0, members).mapToObj(this::openPort).toList();
        String all = IntStream.range(0, members)
                .mapToObj(i -> "m" + i + "=" + ports.get(i).advertisedUrl)
                .collect(Collectors.joining(","));
        ports.forEach(port -> describe(port, all, "new"));
        startAll();
        return this;
    }

    /** Starts all members that do not run and were not removed, and waits until they serve. */
    public void startAll() {
        List<ServerUnderTest> down = IntStream.range(0, parts.size())
                .filter(i -> !server(i).isAlive() && !isRemoved(i))
                .mapToObj(this::server)
                .toList();
        down.forEach(ServerUnderTest::launch);
        down.forEach(server -> server.output().await(ServerUnderTest.READY, ServerUnderTest.START_LIMIT));
    }

    private PeerPort openPort(int member) {
        int port = Ports.free();
        int advertised = lines == null ? port : lines.lead(member, port);
        String host = flags.contains("--peer-auto-tls") ? "https://127.0.0.1:" : "http://127.0.0.1:";
        return new PeerPort(host + port, host + advertised);
    }

    private void describe(PeerPort port, String all, String state) {
        String name = "m" + parts.size();
        List<String> arguments = new ArrayList<>(flags);
        arguments.addAll(List.of(
                "--name=" + name,
                "--listen-peer-urls=" + port.listenUrl,
                "--initial-advertise-peer-urls=" + port.advertisedUrl,
                "--initial-cluster=" + all,
                "--initial-cluster-state=" + state));
        ServerUnderTest server = kind.on(directory.resolve(name), arguments);
        Optional<SmallDisk> disk = hasDisks ? Optional.of(SmallDisk.at(server.dataDirectory())) : Optional.empty();
        parts.add(new Part(name, port, server, new ApiClient(server.endpoint()), disk));
        if (lines != null) {
            lines.add(server);
        }
    }

    /** Has the cluster take in a learner and starts it; returns its number. */
    public int addLearner() {
        MemberAddRequest request = MemberAddRequest.newBuilder()
                .addPeerURLs(nextPeerUrl())
                .setIsLearner(true)
                .build();
        var _ = parts.getFirst().api.cluster().memberAdd(request);
        return join();
    }

    /** Where the member will be reached that joins next. */
    public String nextPeerUrl() {
        if (next == null) {
            next = openPort(parts.size());
        }
        return next.advertisedUrl;
    }

    /**
     * Starts a member that the cluster knows by {@link #nextPeerUrl} already, and waits until it serves; returns its
     * number.
     */
    public int join() {
        int joining = prepareToJoin();
        finishJoining(joining);
        return joining;
    }

    /** The same without starting it. */
    public int prepareToJoin() {
        PeerPort port = Objects.requireNonNull(next, "nextPeerUrl");
        next = null;
        String others = IntStream.range(0, parts.size())
                .filter(i -> !isRemoved(i))
                .mapToObj(i -> parts.get(i).name + "=" + peerUrl(i) + ",")
                .collect(Collectors.joining());
        describe(port, others + "m" + parts.size() + "=" + port.advertisedUrl, "existing");
        return parts.size() - 1;
    }

    /**
     * Starts a member that has not served yet, and waits until it does. It ends if nobody answers it in time, as on a
     * busy machine; then it is started again.
     */
    public void finishJoining(int member) {
        ServerUnderTest server = server(member);
        for (int attempt = 1; ; attempt++) {
            try {
                server.start();
                return;
            } catch (AssertionError e) {
                if (attempt == JOIN_ATTEMPTS || !server.output().tail().contains(NOBODY_ANSWERS)) {
                    throw e;
                }
            }
        }
    }

    /** Launches a member whose data was deleted, as one that joins the given others. Does not wait. */
    public void launchAsExisting(int member, List<Integer> others) {
        String all = Stream.concat(others.stream(), Stream.of(member))
                .map(i -> parts.get(i).name + "=" + peerUrl(i))
                .collect(Collectors.joining(","));
        server(member).launchWith("--initial-cluster=" + all, "--initial-cluster-state=existing");
    }

    /** Where the others reach a member. */
    public String peerUrl(int member) {
        return parts.get(member).port.advertisedUrl;
    }

    /** Where a member listens for peers, past any {@link PeerLines}. */
    public String peerListenUrl(int member) {
        return parts.get(member).port.listenUrl;
    }

    /** Whether a member has ended because it was removed. */
    public boolean isRemoved(int member) {
        return server(member).hasStarted()
                && !server(member).isAlive()
                && server(member).output().lines().stream().anyMatch(line -> line.contains(REMOVED));
    }

    /** What can be cut between the members; nothing where this machine does not tell who speaks. */
    public Optional<PeerLines> lines() {
        return Optional.ofNullable(lines);
    }

    /** What a member has its files on; nothing where this machine does not let tests have disks. */
    public Optional<SmallDisk> disk(int member) {
        return parts.get(member).disk;
    }

    public int size() {
        return parts.size();
    }

    public ServerUnderTest server(int member) {
        return parts.get(member).server;
    }

    public ApiClient api(int member) {
        return parts.get(member).api;
    }

    /** A member's id. */
    public long id(int member) {
        return status(member).getHeader().getMemberId();
    }

    private StatusResponse status(int member) {
        return api(member).maintenance().status(StatusRequest.getDefaultInstance());
    }

    /** The number of the member that leads and runs, as it says itself. */
    public int leader() {
        int[] leader = {0};
        Await.until("a leader that runs", AGREEMENT_LIMIT, () -> {
            leader[0] = running().filter(this::leads).findFirst().orElse(-1);
            return leader[0] >= 0;
        });
        return leader[0];
    }

    private boolean leads(int member) {
        try {
            StatusResponse status = status(member);
            return status.getLeader() == status.getHeader().getMemberId();
        } catch (StatusRuntimeException e) {
            return false; // the client has not found it again yet
        }
    }

    private IntStream running() {
        return IntStream.range(0, parts.size()).filter(i -> server(i).isAlive());
    }

    /** Waits until all members that run have the same keys and history up to their newest revision. */
    public void awaitAgreement() {
        Await.until(
                "equal hashes",
                AGREEMENT_LIMIT,
                () -> running().mapToObj(this::hash).distinct().count() == 1);
    }

    private String hash(int member) {
        try {
            HashKVResponse hash = api(member).maintenance().hashKV(HashKVRequest.getDefaultInstance());
            return hash.getHash() + " at " + hash.getHashRevision();
        } catch (StatusRuntimeException e) {
            return "none of member " + member; // the client has not found it again yet
        }
    }

    /** The names of the members as one of them knows them, in the order of their ids. */
    public List<String> names(int member) {
        return api(member).cluster().memberList(MemberListRequest.getDefaultInstance()).getMembersList().stream()
                .map(Member::getName)
                .sorted()
                .toList();
    }

    @Override
    public void close() {
        parts.forEach(part -> part.disk.ifPresent(SmallDisk::repair)); // else nobody who writes could end
        for (Part part : parts) {
            part.api.close();
            part.server.close();
            part.disk.ifPresent(SmallDisk::close);
        }
        if (lines != null) {
            lines.close();
        }
    }
}
