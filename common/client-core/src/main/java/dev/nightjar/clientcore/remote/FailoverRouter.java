/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.clientcore.remote;

import com.google.common.base.Throwables;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import dev.nightjar.base.Endpoint;
import dev.nightjar.base.Heap;
import dev.nightjar.clientcore.Backoff;
import dev.nightjar.clientcore.Call;
import dev.nightjar.clientcore.CallTransport;
import dev.nightjar.clientcore.CallbackThreads;
import dev.nightjar.clientcore.Errors;
import dev.nightjar.clientcore.Request;
import dev.nightjar.clientcore.Router;
import dev.nightjar.clientcore.Rpc;
import dev.nightjar.clientcore.RpcException;
import dev.nightjar.clientcore.Scheduler;
import dev.nightjar.proto.etcdserverpb.ClusterGrpc;
import dev.nightjar.proto.etcdserverpb.KVGrpc;
import dev.nightjar.proto.etcdserverpb.MemberListRequest;
import dev.nightjar.proto.etcdserverpb.MemberListResponse;
import dev.nightjar.proto.etcdserverpb.RangeRequest;
import dev.nightjar.proto.etcdserverpb.RangeResponse;
import io.grpc.Status;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Routes all calls to one member of a cluster, and replaces it when it is dead, hung or cut off. Thread-safe.
 *
 * <p>The health check is a linearizable MemberList: it needs the connection, a quorum and the member's apply loop, and
 * it returns the other members. When it fails or is late, a search starts that connects to every endpoint, one after the
 * other but without waiting for the result. The first to pass a health check wins, and that may be the current
 * connection: a member is left only for one that works. While none does, any that responds is used, because it can still
 * serve serializable reads.
 */
public final class FailoverRouter implements Router, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(FailoverRouter.class);
    private static final long STAGGER_MILLIS = 200;
    private static final long MIN_CHECK_INTERVAL_MILLIS = 100;

    /** A late health check is given up after this many timeouts. */
    private static final int MAX_TIMEOUTS = 4;

    private static final Status NO_RESPONSE = Status.DEADLINE_EXCEEDED.withDescription("no response to a health check");
    private static final Status LOST = Status.UNAVAILABLE.withDescription("the connection was lost");
    private static final Status LEFT =
            Status.UNAVAILABLE.withDescription("the member was unavailable, and the client has disconnected from it");
    private static final Status LEADER_CHANGED = Status.UNAVAILABLE.withDescription("etcdserver: leader changed");
    private static final Status CHANGED_BEHIND_PROXY =
            Status.UNAVAILABLE.withDescription("the server behind the proxy has failed or changed");
    private static final Request HEALTH_CHECK = Request.of(
            ClusterGrpc.getMemberListMethod(),
            MemberListRequest.newBuilder().setLinearizable(true).build(),
            Request.Kind.IDEMPOTENT,
            true);

    private static final Request HEALTH_READ = Request.of(
            KVGrpc.getRangeMethod(),
            RangeRequest.newBuilder()
                    .setKey(ByteString.copyFromUtf8("health"))
                    .setCountOnly(true)
                    .build(),
            Request.Kind.IDEMPOTENT,
            true);

    /**
     * How to reach a cluster.
     *
     * @param endpoints in order of preference; not empty
     * @param discovery whether the members' advertised client URLs are tried too
     * @param timeout after which a health check is late; they are sent at half this interval
     */
    public record Options(
            List<Endpoint> endpoints, MemberConnection.Settings connection, boolean discovery, Duration timeout) {}

    /** The result of a health check. A member that refuses it, as for a wrong password, is healthy but lists no members. */
    private record Health(@Nullable Status error, MemberListResponse members) {
        static Health of(@Nullable Status error) {
            return new Health(error, MemberListResponse.getDefaultInstance());
        }
    }

    private final Options options;
    private final Connector connector;
    private final Scheduler scheduler;
    private final long timeoutNanos;
    private final CallbackThreads threads;
    private final Consumer<Boolean> stateListener;
    private final BlockingQueue<Boolean> trouble = new ArrayBlockingQueue<>(1);
    private final Set<MemberConnection> connections = ConcurrentHashMap.newKeySet();

    // Written under the lock.
    private volatile @Nullable MemberConnection current;
    private volatile boolean connected;
    private volatile boolean closed;
    private volatile Status notConnected;

    /** Whether the last health check of the current connection got an error page. A write would have an unknown outcome. */
    private volatile boolean proxyHasNoMember;

    /** Released when the search ends. */
    @GuardedBy("this")
    private CountDownLatch search = new CountDownLatch(0);

    /** The last error of each endpoint in this search. */
    @GuardedBy("this")
    private final Map<Endpoint, Status> errors = new LinkedHashMap<>();

    /** During a search: whether the last health check of the current connection got no response. */
    @GuardedBy("this")
    private boolean currentIsSilent;

    @GuardedBy("this")
    private MemberListResponse cluster = MemberListResponse.getDefaultInstance();

    /**
     * Starts connecting in the background.
     *
     * @param stateListener called on each change of {@link #isConnected}, under a lock; must not block
     */
    public FailoverRouter(Options options, CallbackThreads threads, Consumer<Boolean> stateListener) {
        this(options, new NettyConnector(options.connection(), threads), threads, stateListener);
    }

    FailoverRouter(Options options, Connector connector, CallbackThreads threads, Consumer<Boolean> stateListener) {
        this.options = options;
        this.connector = connector;
        this.threads = threads;
        this.stateListener = stateListener;
        scheduler = threads.scheduler();
        timeoutNanos = options.timeout().toNanos();
        notConnected = Status.UNAVAILABLE.withDescription("not yet connected to " + options.endpoints());
        startSearch();
        threads.execute(this::monitor);
    }

    @Override
    public MemberConnection route() {
        MemberConnection connection = current;
        if (connection == null || !connection.isOpen() || proxyHasNoMember) {
            throw new RpcException(notConnected, false);
        }
        return connection;
    }

    @Override
    public boolean failsOver() {
        return true;
    }

    @Override
    public boolean isConnected() {
        return connected;
    }

    @Override
    public long arrivingBytes() {
        MemberConnection connection = current;
        return connection == null
                ? 0
                : connection.calls().stream()
                        .mapToLong(Call::arrivingBytes)
                        .max()
                        .orElse(0);
    }

    @Override
    public boolean reportsProgress() {
        MemberConnection connection = current;
        return connection == null || connection.server().reportsProgress();
    }

    /** Returns the endpoint in use, while it is healthy. */
    public Optional<Endpoint> endpoint() {
        return Optional.ofNullable(connected ? current : null).map(MemberConnection::endpoint);
    }

    /** Returns the error of each endpoint, unless a member is healthy. */
    public Optional<String> disconnectedReason() {
        return connected ? Optional.empty() : Optional.of(Errors.text(notConnected));
    }

    /**
     * Waits for a healthy member.
     *
     * @throws RpcException with the error of each endpoint, if there is none in time
     */
    public synchronized void awaitConnected(Duration timeout) throws InterruptedException {
        long start = scheduler.nanoTime();
        while (!connected) {
            long remaining = TimeUnit.NANOSECONDS.convert(timeout) - (scheduler.nanoTime() - start);
            if (closed || remaining <= 0) {
                throw new RpcException(notConnected, false);
            }
            TimeUnit.NANOSECONDS.timedWait(this, remaining);
        }
    }

    private void monitor() {
        try {
            while (!threads.awaitClose(MIN_CHECK_INTERVAL_MILLIS) && !closed) {
                long pauseNanos = timeoutNanos / 2 - TimeUnit.MILLISECONDS.toNanos(MIN_CHECK_INTERVAL_MILLIS);
                try {
                    if (connected) {
                        var unused = scheduler.poll(trouble, pauseNanos);
                    }
                    MemberConnection connection = current;
                    if (connection != null) {
                        checkCurrent(connection);
                    }
                } catch (RuntimeException | OutOfMemoryError e) {
                    if (!Heap.awaitSpaceAfter(e)) {
                        LOG.error("failed to run a health check", e);
                    }
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // the client is closing
        }
    }

    private void checkCurrent(MemberConnection connection) throws InterruptedException {
        if (!connection.isOpen()) {
            onCurrentChecked(connection, Health.of(LOST));
            return;
        }
        connection.resetProgress();
        CompletableFuture<Health> check = check(connection);
        Health health;
        boolean late;
        do { // on a slow link or a busy member, the response is queued behind others
            health = await(check, timeoutNanos - connection.nanosSinceProgress());
            late = connection.nanosSinceProgress() >= timeoutNanos;
        } while (!late && isTimeout(health.error()) && !check.isDone());
        if (late && isTimeout(health.error())) {
            onCurrentChecked(connection, health);
            health = await(check, MAX_TIMEOUTS * timeoutNanos);
        }
        if (!isTimeout(health.error())) {
            onCurrentChecked(connection, health);
        }
        if (health.error() == null) {
            connection.calls().forEach(RemoteCall::onHealthCheckPassed);
        }
    }

    private CompletableFuture<Health> check(MemberConnection connection) {
        // A wrong password is not tried again for each health check: the server would hash it every time.
        CallTransport member = connection.login().isRefused() ? connection.anonymous() : connection;
        Rpc rpc = new Rpc(() -> member, threads, options.timeout().multipliedBy(MAX_TIMEOUTS));
        return rpc.start(HEALTH_CHECK)
                .thenApply(response -> Rpc.parse(MemberListResponse.parser(), response.message()))
                .thenCompose(
                        members -> members.hasHeader() && connection.server().reportsProgress()
                                ? CompletableFuture.completedFuture(members)
                                : checkByReading(rpc, members))
                .thenApply(members -> new Health(null, members))
                .exceptionally(failure -> {
                    Status status = RpcException.of(failure).status();
                    // A proxy's HTTP status 401 or 403 says nothing about the member.
                    boolean responsive = Errors.isAuthError(status) && !Errors.isFromProxy(status);
                    return Health.of(responsive ? null : status);
                });
    }

    /** grpc-proxy lists itself, without a header and without asking the cluster. etcd 3.4 lists without a quorum. */
    private static CompletableFuture<MemberListResponse> checkByReading(Rpc rpc, MemberListResponse members) {
        return rpc.start(HEALTH_READ)
                .thenApply(response -> MemberListResponse.newBuilder()
                        .addAllMembers(members.hasHeader() ? members.getMembersList() : List.of())
                        .setHeader(Rpc.parse(RangeResponse.parser(), response.message())
                                .getHeader())
                        .build());
    }

    private Health await(CompletableFuture<Health> check, long nanos) throws InterruptedException {
        try {
            return scheduler.get(check, nanos);
        } catch (TimeoutException | ExecutionException e) {
            return Health.of(NO_RESPONSE);
        }
    }

    private static boolean isTimeout(@Nullable Status error) {
        return error != null && error.getCode() == Status.Code.DEADLINE_EXCEEDED;
    }

    private synchronized void onCurrentChecked(MemberConnection connection, Health health) {
        Status error = health.error();
        if (closed || !connection.equals(current)) {
            return;
        }
        currentIsSilent = isTimeout(error);
        proxyHasNoMember = error != null && Errors.isFromProxy(error);
        if (error == null) {
            onHealthy(connection, health.members());
        } else if (connected) {
            LOG.warn("{} is unavailable, trying all endpoints: {}", connection.endpoint(), describe(error));
            recordError(connection.endpoint(), error);
            if (connection.server() == WatchMultiplexer.Server.PROXY) {
                restartStreams(connection);
            }
            startSearch();
            connected = false;
            stateListener.accept(false);
        }
    }

    @GuardedBy("this")
    private void onHealthy(MemberConnection connection, MemberListResponse members) {
        if (members.hasHeader()) {
            if (cluster.hasHeader() && !isSameCluster(members)) {
                LOG.warn(
                        "{} now belongs to a different cluster; either the cluster was restored, or the endpoints are wrong",
                        connection.endpoint());
            }
            if (cluster.hasHeader()
                    && members.getHeader().getRaftTerm() != cluster.getHeader().getRaftTerm()) {
                // etcd lets requests that it has forwarded to the old leader wait for its own, much longer timeout.
                abortLater(connection, Request.Kind::isUnary, LEADER_CHANGED, timeoutNanos / 2);
            }
            long revision = members.getHeader().getRevision();
            if (cluster.hasHeader()
                    && (!isSameCluster(members)
                            || (revision > 0 && revision < cluster.getHeader().getRevision()))) {
                restartStreams(connection);
            }
            cluster = members;
        }
        use(connection);
        if (!connected) {
            search.countDown();
            errors.clear();
            notConnected = LOST;
            connected = true;
            stateListener.accept(true);
            notifyAll();
            LOG.info("connected to {}", connection.endpoint());
        }
    }

    /** grpc-proxy resumes its watchers by itself, even on a cluster that was restored. Ours check the history first. */
    private void restartStreams(MemberConnection connection) {
        abortLater(connection, kind -> !kind.isUnary(), CHANGED_BEHIND_PROXY, 0);
    }

    private void abortLater(
            MemberConnection connection, Predicate<Request.Kind> kinds, Status reason, long delayNanos) {
        List<RemoteCall> calls = connection.calls().stream()
                .filter(call -> kinds.test(call.kind()))
                .toList();
        threads.schedule(() -> calls.forEach(call -> call.abort(reason)), delayNanos);
    }

    @GuardedBy("this")
    private boolean isSameCluster(MemberListResponse members) {
        return members.getHeader().getClusterId() == cluster.getHeader().getClusterId();
    }

    /** Calls on the previous connection get a short time to complete, because aborting a write hides its outcome. */
    @GuardedBy("this")
    private void use(MemberConnection connection) {
        MemberConnection previous = current;
        current = connection;
        proxyHasNoMember = false;
        if (previous != null && !previous.equals(connection)) {
            threads.schedule(() -> drain(previous), timeoutNanos / 4);
        }
    }

    /** An upload shows no progress and may be what has delayed the health check, so it continues until its deadline. */
    private void drain(MemberConnection connection) {
        if (!closed && connection.abortAllButUploads(LEFT)) {
            threads.schedule(() -> drain(connection), timeoutNanos / 4);
        } else {
            discard(connection);
        }
    }

    private void discard(MemberConnection connection) {
        connection.close(closed ? Errors.CLIENT_CLOSED : LEFT);
        connections.remove(connection);
    }

    private synchronized void startSearch() {
        Set<Endpoint> endpoints = new LinkedHashSet<>(options.endpoints());
        endpoints.addAll(discovered());
        MemberConnection failed = current;
        if (failed != null && endpoints.remove(failed.endpoint())) {
            endpoints.add(failed.endpoint()); // last; a new connection may reach another member behind a load balancer
        }
        CountDownLatch ended = new CountDownLatch(1);
        search.countDown();
        search = ended;
        long position = failed != null && failed.isOpen() ? 1 : 0;
        for (Endpoint endpoint : endpoints) {
            long delayMillis = STAGGER_MILLIS * position++;
            threads.execute(() -> connectUntil(ended, endpoint, delayMillis));
        }
    }

    /**
     * Returns the voters' endpoints. A single member has nothing to offer, and its default URL and cluster ID are those
     * of any other server on the client's machine.
     */
    @GuardedBy("this")
    private List<Endpoint> discovered() {
        if (!options.discovery() || cluster.getMembersCount() < 2) {
            return List.of();
        }
        boolean tls = options.endpoints().get(0).tls();
        List<Endpoint> endpoints = cluster.getMembersList().stream()
                .filter(member -> !member.getIsLearner())
                .flatMap(member -> member.getClientURLsList().stream())
                .flatMap(url -> Endpoint.tryParse(url, tls).stream())
                .filter(endpoint -> endpoint.tls() == tls)
                .collect(Collectors.toCollection(ArrayList::new));
        Collections.shuffle(endpoints, scheduler.random());
        return List.copyOf(endpoints);
    }

    /** Tries each address of an endpoint again and again. One that is slow to fail does not hold up the next. */
    private void connectUntil(CountDownLatch ended, Endpoint endpoint, long firstDelayMillis) {
        Backoff backoff = new Backoff(50, 1000);
        Set<InetAddress> trying = ConcurrentHashMap.newKeySet();
        AtomicInteger timeouts = new AtomicInteger(1);
        try {
            for (long delay = firstDelayMillis;
                    !scheduler.await(ended, TimeUnit.MILLISECONDS.toNanos(delay));
                    delay = backoff.nextMillis(scheduler.random())) {
                try {
                    for (InetAddress address : resolve(endpoint)) {
                        if (ended.getCount() > 0 && trying.add(address)) {
                            CountDownLatch done = new CountDownLatch(1);
                            threads.execute(() -> {
                                tryAddress(ended, endpoint, address, timeouts);
                                trying.remove(address);
                                done.countDown();
                            });
                            var unused = scheduler.await(done, TimeUnit.MILLISECONDS.toNanos(STAGGER_MILLIS));
                        }
                    }
                } catch (UnknownHostException | RuntimeException | OutOfMemoryError e) {
                    recordFailure(endpoint, e);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // the client is closing
        }
    }

    /** Returns the addresses of a name in random order, except that the one that has just failed is last. */
    private List<InetAddress> resolve(Endpoint endpoint) throws UnknownHostException {
        List<InetAddress> addresses = new ArrayList<>(List.of(InetAddress.getAllByName(endpoint.host())));
        Collections.shuffle(addresses, scheduler.random());
        MemberConnection failed = current;
        if (failed != null && addresses.remove(failed.address())) {
            addresses.add(failed.address());
        }
        return addresses;
    }

    private void tryAddress(CountDownLatch ended, Endpoint endpoint, InetAddress address, AtomicInteger timeouts) {
        try {
            if (isTimeout(connect(ended, endpoint, address, timeouts.get() * timeoutNanos))) {
                timeouts.updateAndGet(count -> Math.min(count + 1, MAX_TIMEOUTS));
            }
        } catch (RuntimeException | OutOfMemoryError e) {
            recordFailure(endpoint, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // the client is closing
        }
    }

    private void recordFailure(Endpoint endpoint, Throwable cause) {
        if (!Heap.awaitSpaceAfter(cause)) {
            recordError(
                    endpoint,
                    Status.UNAVAILABLE.withDescription("cannot connect").withCause(cause));
        }
    }

    /** Opens a connection and checks it. Returns the error, if any. */
    private @Nullable Status connect(CountDownLatch ended, Endpoint endpoint, InetAddress address, long nanos)
            throws InterruptedException {
        if (isLocal(address)
                && !options.endpoints().contains(endpoint)
                && !isLocal(Objects.requireNonNull(current).address())) {
            throw new IllegalArgumentException(
                    "a member on another machine advertises a loopback or wildcard address as its client URL");
        }
        MemberConnection connection = connector.connect(endpoint, address, () -> trouble.offer(true));
        connections.add(connection);
        boolean used = false;
        try {
            Health health = closed ? Health.of(Errors.CLIENT_CLOSED) : await(check(connection), nanos);
            used = onCandidateChecked(ended, connection, health);
            return health.error();
        } finally {
            if (!used) {
                discard(connection);
            }
        }
    }

    private static boolean isLocal(InetAddress address) {
        return address.isLoopbackAddress() || address.isAnyLocalAddress();
    }

    /** Returns whether the connection is now in use. */
    private synchronized boolean onCandidateChecked(CountDownLatch ended, MemberConnection connection, Health health) {
        if (ended.getCount() == 0) {
            return false;
        }
        // An advertised URL may lead elsewhere from this machine, so it has to prove that it is the same cluster.
        boolean trusted = options.endpoints().contains(connection.endpoint()) || isSameCluster(health.members());
        Status error = health.error();
        if (error == null && trusted) {
            onHealthy(connection, health.members());
            return true;
        }
        recordError(
                connection.endpoint(),
                error == null ? Status.UNAVAILABLE.withDescription("not a member of this cluster") : error);
        MemberConnection previous = current;
        boolean better =
                previous == null || !previous.isOpen() || proxyHasNoMember || (!isTimeout(error) && currentIsSilent);
        if (trusted && better && connection.isOpen() && (error == null || !Errors.isFromProxy(error))) {
            use(connection);
            currentIsSilent = isTimeout(error);
            return true;
        }
        return false;
    }

    private synchronized void recordError(Endpoint endpoint, Status error) {
        if (closed) {
            return;
        }
        if (errors.put(endpoint, error) == null && !connected) {
            LOG.info("{} is unavailable: {}", endpoint, describe(error));
        }
        String all = errors.entrySet().stream()
                .map(entry -> entry.getKey() + " (" + describe(entry.getValue()) + ")")
                .collect(Collectors.joining(", "));
        notConnected = Status.UNAVAILABLE
                .withDescription("no member is available: " + all)
                .withCause(error.getCause());
    }

    private static String describe(Status error) {
        String text = Errors.text(error);
        return error.getCause() == null ? text : text + ": " + Throwables.getRootCause(error.getCause());
    }

    /** Fails all calls and closes the connections. The caller then closes the threads. Idempotent. */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
            connected = false;
            notConnected = Errors.CLIENT_CLOSED;
            search.countDown();
            notifyAll();
        }
        threads.markClosed();
        trouble.offer(true);
        connections.forEach(this::discard);
        connector.close();
    }
}
