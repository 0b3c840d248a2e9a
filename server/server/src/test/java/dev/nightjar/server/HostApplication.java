/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.LoggerContext;
import com.sun.management.UnixOperatingSystemMXBean;
import dev.nightjar.config.ConfigException;
import dev.nightjar.config.ServerConfig;
import java.io.File;
import java.io.IOException;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.lang.ref.WeakReference;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Security;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TimeZone;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.management.MBeanServerFactory;
import org.slf4j.LoggerFactory;

/**
 * The program that {@link EmbeddedServerTest} runs. It embeds servers and fails on leaks or changes to JVM-wide state.
 */
public final class HostApplication implements Callable<Boolean> {
    private static final int CYCLES = 20;
    private static final long SLACK_BYTES = 1 << 20;
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);

    private final Path directory;
    private final Set<Thread> hostThreads = Thread.getAllStackTraces().keySet();

    public HostApplication(Path directory) {
        this.directory = directory;
    }

    public static void main(String[] args) throws Exception {
        WeakReference<ClassLoader> loader = runInOwnLoader(Path.of(args[0]));
        // The JIT compiler keeps a class loader alive while it compiles one of its methods.
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!loader.refersTo(null) && System.nanoTime() - deadline < 0) {
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
            System.gc();
        }
        if (!loader.refersTo(null)) {
            throw new AssertionError("the class loader cannot be collected");
        }
    }

    private static WeakReference<ClassLoader> runInOwnLoader(Path directory) throws Exception {
        List<URL> urls = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
            urls.add(Path.of(entry).toUri().toURL());
        }
        try (var loader = new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
            Class<?> host = loader.loadClass(HostApplication.class.getName());
            var _ = ((Callable<?>) host.getConstructor(Path.class).newInstance(directory)).call();
            return new WeakReference<>(loader);
        }
    }

    @Override
    public Boolean call() throws Exception {
        ((LoggerContext) LoggerFactory.getILoggerFactory()).reset();
        var _ = TimeZone.getDefault(); // the JDK sets user.timezone on first use
        Map<Object, Object> properties = new HashMap<>(System.getProperties());
        String dnsTtl = Security.getProperty("networkaddress.cache.ttl");

        singleMember();
        cluster();
        independentServers();
        failedStarts();
        interrupts();
        cycles();

        assertThat(new HashMap<>(System.getProperties())).isEqualTo(properties);
        assertThat(Security.getProperty("networkaddress.cache.ttl")).isEqualTo(dnsTtl);
        assertThat(Thread.getDefaultUncaughtExceptionHandler()).isNull();
        assertThat(MBeanServerFactory.findMBeanServer(null)).isEmpty();
        return true;
    }

    private void singleMember() throws Exception {
        ServerConfig config = config(Map.of("enable-pprof", "true"));
        try (NightjarServer server = NightjarServer.start(config)) {
            use(server);
            assertThat(request(server, "GET /debug/pprof/", "")).startsWith("HTTP/1.1 200");
            assertThat(newThreads()).isNotEmpty().allSatisfy(thread -> {
                assertThat(thread.getName()).startsWith("nightjar-");
                assertThat(thread.isDaemon()).as(thread.getName()).isTrue();
            });
        }
        assertNoThreads("close");
        NightjarServer.start(config).abort(); // loads the snapshot
        assertNoThreads("abort");
    }

    private void cluster() throws Exception {
        List<FutureTask<NightjarServer>> starts = new ArrayList<>();
        List<Thread> starters = new ArrayList<>();
        for (ServerConfig config : clusterConfigs()) {
            starts.add(new FutureTask<>(() -> NightjarServer.start(config)));
            starters.add(Thread.ofPlatform().daemon().start(starts.getLast()));
        }
        for (int i = 0; i < starts.size(); i++) {
            starters.get(i).join();
            use(starts.get(i).get());
        }
        starts.get(0).get().close();
        starts.get(1).get().abort();
        starts.get(2).get().close();
        assertNoThreads("a cluster");
    }

    private void independentServers() throws Exception {
        NightjarServer first = NightjarServer.start(config(Map.of()));
        try (NightjarServer second = NightjarServer.start(config(Map.of()))) {
            first.close();
            use(second);
        }
        assertNoThreads("two servers");
    }

    private void failedStarts() throws Exception {
        try (ServerSocket occupied = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            ServerConfig config = config(Map.of("listen-metrics-urls", "http://127.0.0.1:" + occupied.getLocalPort()));
            assertThatThrownBy(() -> NightjarServer.start(config)).isInstanceOf(StartupException.class);
        }
        assertNoThreads("a port in use");

        ServerConfig config = config(Map.of());
        try (NightjarServer _ = NightjarServer.start(config)) {
            assertThatThrownBy(() -> NightjarServer.start(config)).isInstanceOf(StartupException.class);
        }
        assertNoThreads("a data directory in use");
    }

    private void interrupts() throws Exception {
        NightjarServer server = NightjarServer.start(config(Map.of()));
        Thread.currentThread().interrupt();
        server.close();
        assertThat(Thread.interrupted()).isTrue();
        assertNoThreads("an interrupted close");

        // Without its peers the member blocks forever. The varying delay interrupts different startup phases.
        for (long millis = 1; millis <= 256; millis *= 2) {
            ServerConfig config = clusterConfigs().getFirst();
            Duration delay = Duration.ofMillis(millis);
            Thread caller = Thread.currentThread();
            Thread interrupter = Thread.ofPlatform().start(() -> {
                LockSupport.parkNanos(delay.toNanos());
                caller.interrupt();
            });
            assertThatThrownBy(() -> NightjarServer.start(config)).hasMessageStartingWith("interrupted");
            assertThat(Thread.interrupted()).isTrue();
            interrupter.join();
            assertNoThreads("an interrupt after " + delay);
        }
    }

    private void cycles() throws Exception {
        Usage before = Usage.now();
        for (int i = 0; i < CYCLES; i++) {
            try (NightjarServer server = NightjarServer.start(config(Map.of()))) {
                post(server, "/v3/kv/put", "{\"key\":\"YQ==\"}");
            }
            assertNoThreads("cycle " + i);
        }
        // Direct buffers are freed by a cleaner thread, some time after the collection.
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        Usage after = Usage.now();
        while (after.exceeds(before) && System.nanoTime() - deadline < 0) {
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
            after = Usage.now();
        }
        assertThat(after.exceeds(before)).as("%s grew to %s", before, after).isFalse();
    }

    private record Usage(long heapBytes, long directBytes, long descriptors) {
        boolean exceeds(Usage before) {
            return descriptors > before.descriptors
                    || heapBytes > before.heapBytes + SLACK_BYTES
                    || directBytes > before.directBytes + SLACK_BYTES;
        }

        static Usage now() {
            System.gc();
            return new Usage(
                    ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed(),
                    ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
                            .filter(pool -> pool.getName().equals("direct"))
                            .mapToLong(BufferPoolMXBean::getMemoryUsed)
                            .sum(),
                    ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
                            ? unix.getOpenFileDescriptorCount()
                            : 0);
        }
    }

    /** Sends requests that need timers, worker threads and a snapshot. */
    private static void use(NightjarServer server) throws IOException {
        post(server, "/v3/kv/put", "{\"key\":\"YQ==\"}");
        post(server, "/v3/kv/range", "{\"key\":\"YQ==\"}");
        post(server, "/v3/lease/grant", "{\"ID\":7,\"TTL\":60}");
        post(server, "/v3/lease/keepalive", "{\"ID\":7}");
        post(server, "/v3/lease/revoke", "{\"ID\":7}");
        post(server, "/v3/maintenance/hash", "{}");
        post(server, "/v3/maintenance/defragment", "{}");
        assertThat(request(server, "POST /v3/cluster/member/remove", "{\"ID\":1}"))
                .contains("member not found");
        assertThat(request(server, "GET /metrics", "")).startsWith("HTTP/1.1 200");
    }

    private static void post(NightjarServer server, String path, String json) throws IOException {
        assertThat(request(server, "POST " + path, json)).as(path).startsWith("HTTP/1.1 200");
    }

    /** Uses a plain socket, because HTTP and gRPC clients start their own threads. */
    private static String request(NightjarServer server, String line, String body) throws IOException {
        var address = (InetSocketAddress) server.clientAddresses().getFirst();
        try (Socket socket = new Socket(address.getAddress(), address.getPort())) {
            String head = " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: " + body.length();
            socket.getOutputStream().write((line + head + "\r\n\r\n" + body).getBytes(UTF_8));
            return new String(socket.getInputStream().readAllBytes(), UTF_8);
        }
    }

    private Set<Thread> newThreads() {
        Set<Thread> threads = new HashSet<>(Thread.getAllStackTraces().keySet());
        threads.removeAll(hostThreads);
        return threads;
    }

    private void assertNoThreads(String after) {
        assertThat(newThreads()).as("threads after " + after).isEmpty();
    }

    private List<ServerConfig> clusterConfigs() throws IOException, ConfigException {
        List<String> urls = new ArrayList<>();
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (ServerSocket a = new ServerSocket(0, 1, loopback);
                ServerSocket b = new ServerSocket(0, 1, loopback);
                ServerSocket c = new ServerSocket(0, 1, loopback)) {
            List.of(a, b, c).forEach(socket -> urls.add("http://127.0.0.1:" + socket.getLocalPort()));
        }
        String cluster = IntStream.range(0, urls.size())
                .mapToObj(i -> "m" + i + "=" + urls.get(i))
                .collect(Collectors.joining(","));
        List<ServerConfig> configs = new ArrayList<>();
        for (int i = 0; i < urls.size(); i++) {
            configs.add(config(Map.of(
                    "name",
                    "m" + i,
                    "listen-peer-urls",
                    urls.get(i),
                    "initial-advertise-peer-urls",
                    urls.get(i),
                    "initial-cluster",
                    cluster)));
        }
        return configs;
    }

    private ServerConfig config(Map<String, String> overrides) throws IOException, ConfigException {
        Map<String, String> flags = new HashMap<>(Map.of(
                "data-dir", Files.createTempDirectory(directory, "data").toString(),
                "listen-client-urls", "http://127.0.0.1:0",
                "advertise-client-urls", "http://127.0.0.1:0",
                "listen-peer-urls", "http://127.0.0.1:0"));
        flags.putAll(overrides);
        return ServerConfig.of(flags);
    }
}
