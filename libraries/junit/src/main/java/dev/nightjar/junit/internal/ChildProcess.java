/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.Nightjar;
import dev.nightjar.NightjarException;
import dev.nightjar.StartException;
import dev.nightjar.UnavailableException;
import dev.nightjar.embedded.EmbeddedServer;
import dev.nightjar.junit.internal.Protocol.Failure;
import dev.nightjar.junit.internal.Protocol.Request;
import dev.nightjar.junit.internal.Protocol.Response;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A handle to the JVM that runs {@link ChildMain}. All clusters share the child, which lives until the test JVM exits,
 * so only the first cluster incurs its startup time. Thread-safe.
 */
final class ChildProcess {
    /** Exceeds the duration of any call to a healthy child. */
    private static final long CALL_TIMEOUT_SECONDS = 300;

    private static final long EXIT_TIMEOUT_SECONDS = 5;

    /**
     * Not inherited by the child, because they may contain agents, debugger ports and flags that Java 25 rejects.
     * Windows ignores the case of these names.
     */
    private static final Set<String> JVM_VARIABLES =
            Set.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "CLASSPATH");

    /** Keyed by {@code java} executable. Guarded by the class lock. */
    private static final Map<Path, ChildProcess> SHARED = new HashMap<>();

    private final Path java;
    private final Path directory;
    private final Process process;
    private final LogTail output = new LogTail();
    private final AtomicLong ids = new AtomicLong();
    private final Map<Long, CompletableFuture<Response>> pending = new ConcurrentHashMap<>();

    /** The exit code and last output of the process; null while it runs. */
    private volatile @Nullable String exitReport;

    private ChildProcess(Path java, Path directory, Process process) {
        this.java = java;
        this.directory = directory;
        this.process = process;
    }

    /** Returns the running child for an executable, after starting one if needed. */
    static synchronized ChildProcess sharedFor(Path java) {
        ChildProcess child = SHARED.get(java);
        if (child == null || !child.process.isAlive()) {
            child = launch(java);
            SHARED.put(java, child);
        }
        return child;
    }

    static ChildProcess launch(Path java) {
        Path directory = null;
        try {
            directory = Files.createTempDirectory("nightjar-child").toAbsolutePath();
            ProcessBuilder builder = new ProcessBuilder(
                    java.toString(),
                    "-XX:+UseSerialGC",
                    "-XX:TieredStopAtLevel=1",
                    "-XX:+ExitOnOutOfMemoryError",
                    "-XX:+DisplayVMOutputToStderr",
                    "-Xlog:disable",
                    "-Xlog:all=warning:stderr",
                    "--enable-native-access=ALL-UNNAMED",
                    "-Dstderr.encoding=UTF-8", // the default depends on the locale or Windows' code page
                    "-Djava.io.tmpdir=" + directory,
                    ChildMain.class.getName(),
                    directory.toString());
            builder.environment().keySet().removeIf(name -> JVM_VARIABLES.contains(name.toUpperCase(Locale.ROOT)));
            builder.environment().put("CLASSPATH", classPath());
            ChildProcess child = new ChildProcess(java, directory, builder.start());
            Thread errors = startDaemon("nightjar-child-stderr", child::readErrors);
            startDaemon("nightjar-child-stdout", () -> child.readResponses(errors));
            return child;
        } catch (IOException | URISyntaxException | ClassNotFoundException e) {
            if (directory != null) {
                Directories.delete(directory);
            }
            throw new StartException("cannot run " + java + " for Nightjar's child process: " + e.getMessage(), e);
        }
    }

    /**
     * Returns only Nightjar's jars and SLF4J, to keep the project's logging setup and service providers out of the
     * child. When an IDE runs Nightjar's own tests there are no shaded jars, and the whole class path is needed.
     */
    private static String classPath() throws URISyntaxException, ClassNotFoundException {
        // Assembled at run time, because shading relocates string constants too.
        Class<?> hostSlf4j = Class.forName(
                String.join(".", "org", "slf4j", "LoggerFactory"), false, Nightjar.class.getClassLoader());
        Set<String> entries = new LinkedHashSet<>();
        for (Class<?> type : List.of(ChildMain.class, Nightjar.class, EmbeddedServer.class, hostSlf4j)) {
            entries.add(location(type).toString());
        }
        if (Files.isDirectory(location(Nightjar.class))) {
            entries.add(System.getProperty("java.class.path"));
        }
        return String.join(File.pathSeparator, entries);
    }

    private static Path location(Class<?> type) throws URISyntaxException {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
    }

    private static Thread startDaemon(String name, Runnable task) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    long pid() {
        return process.pid();
    }

    /** Starts a cluster in the child and waits until it serves. */
    Backend start(ClusterSpec spec) {
        long cluster = ids.incrementAndGet();
        try {
            call(cluster, Protocol.CREATE, new Object[] {spec});
        } catch (UnavailableException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
        InvocationHandler remote = (proxy, method, arguments) -> switch (method.getName()) {
            case "store" ->
                throw new UnsupportedOperationException("The in-process Store needs the server in the same JVM, and so"
                        + " Java 25. Here the server runs in a child process (the tests run on Java "
                        + Runtime.version().feature() + "). Use put, get, getPrefix and delete of NightjarCluster,"
                        + " or an etcd client with endpoints().");
            case "close" -> process.isAlive() ? call(cluster, "close", new Object[0]) : null;
            default -> call(cluster, method.getName(), arguments == null ? new Object[0] : arguments);
        };
        return (Backend) Proxy.newProxyInstance(Backend.class.getClassLoader(), new Class<?>[] {Backend.class}, remote);
    }

    private @Nullable Object call(long cluster, String method, Object[] arguments) {
        long id = ids.incrementAndGet();
        CompletableFuture<Response> future = new CompletableFuture<>();
        pending.put(id, future);
        try {
            if (exitReport != null) {
                throw new UnavailableException(exitReport, null);
            }
            send(new Request(id, cluster, method, arguments));
            Response response = future.get(CALL_TIMEOUT_SECONDS, TimeUnit.SECONDS);
            Failure failure = response.failure();
            if (failure != null) {
                throw failure.toException();
            }
            return response.result();
        } catch (ExecutionException e) {
            throw new UnavailableException(String.valueOf(exitReport), null);
        } catch (TimeoutException e) {
            throw new UnavailableException(describe("has not responded for " + CALL_TIMEOUT_SECONDS + " s"), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new UnavailableException("interrupted while waiting for Nightjar's child process", e);
        } finally {
            pending.remove(id);
        }
    }

    private void send(Request request) {
        try {
            Protocol.write(process.getOutputStream(), request);
        } catch (IOException e) {
            output.add("cannot send a request: " + e);
            // Unlike Process.destroy, this leaves the output readable. The reader then fails the call.
            process.toHandle().destroy();
        }
    }

    private void readErrors() {
        try (BufferedReader lines = reader(process.getErrorStream())) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                output.add(line);
            }
        } catch (IOException e) {
            output.add("cannot read standard error: " + e);
        }
    }

    private void readResponses(Thread errors) {
        try (BufferedReader lines = reader(process.getInputStream())) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                dispatch(line);
            }
        } catch (IOException e) {
            output.add("cannot read a response: " + e);
        } finally {
            String report = describe(awaitExit(errors));
            Directories.delete(directory);
            exitReport = report;
            pending.values().forEach(call -> call.completeExceptionally(new NightjarException(report, null)));
        }
    }

    private void dispatch(String line) throws IOException {
        Response response = Protocol.parse(line, Response.class);
        if (response == null) {
            output.add(line);
            return;
        }
        CompletableFuture<Response> call = pending.get(response.id());
        if (call != null) {
            call.complete(response);
        }
    }

    private String awaitExit(Thread errors) {
        try {
            if (!process.waitFor(EXIT_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly().waitFor();
            }
            errors.join(TimeUnit.SECONDS.toMillis(EXIT_TIMEOUT_SECONDS));
            return "has ended with exit code " + process.exitValue();
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
            return "was killed after an interrupt";
        }
    }

    private String describe(String what) {
        return "Nightjar's child process (" + java + ", pid " + process.pid() + ") " + what + ". Its last output:\n"
                + String.join("\n", output.lines());
    }

    private static BufferedReader reader(InputStream in) {
        return new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8));
    }
}
