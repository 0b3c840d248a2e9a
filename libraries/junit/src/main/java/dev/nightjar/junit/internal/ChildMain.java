/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import dev.nightjar.junit.internal.Protocol.Failure;
import dev.nightjar.junit.internal.Protocol.Request;
import dev.nightjar.junit.internal.Protocol.Response;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/**
 * The main class of the child process. Serves {@link Protocol} requests until standard input closes, which the
 * operating system guarantees when the test JVM exits or is killed.
 */
public final class ChildMain {
    private static final long CLOSE_TIMEOUT_MILLIS = 3000;

    private final Map<Long, Backend> clusters = new ConcurrentHashMap<>();
    private final OutputStream responses = new FileOutputStream(FileDescriptor.out);

    private ChildMain() {}

    /** @param arguments the temporary directory of this process, which it deletes at the end */
    public static void main(String[] arguments) {
        System.setOut(System.err);
        ChildMain child = new ChildMain();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> child.cleanUp(Path.of(arguments[0]))));
        try {
            child.serve();
        } catch (IOException e) {
            e.printStackTrace(System.err); // the parent reports it
        } finally {
            System.exit(0);
        }
    }

    private void serve() throws IOException {
        Executor threads = Executors.newCachedThreadPool();
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            Request request = Protocol.parse(line, Request.class);
            if (request != null) {
                threads.execute(() -> respond(request));
            }
        }
    }

    private void respond(Request request) {
        Response response;
        try {
            response = new Response(request.id(), execute(request), null);
        } catch (InvocationTargetException e) {
            response = new Response(request.id(), null, Failure.of(e.getTargetException()));
        } catch (IllegalAccessException | RuntimeException | Error e) {
            response = new Response(request.id(), null, Failure.of(e));
        }
        try {
            Protocol.write(responses, response);
        } catch (IOException parentGone) {
            System.exit(1);
        }
    }

    private @Nullable Object execute(Request request) throws IllegalAccessException, InvocationTargetException {
        if (request.method().equals(Protocol.CREATE)) {
            clusters.put(request.cluster(), LocalBackend.start((ClusterSpec) request.arguments()[0]));
            return null;
        }
        Backend cluster =
                request.method().equals("close") ? clusters.remove(request.cluster()) : clusters.get(request.cluster());
        if (cluster == null) {
            throw new IllegalStateException("the Nightjar cluster is closed");
        }
        Method method = Arrays.stream(Backend.class.getMethods())
                .filter(candidate -> candidate.getName().equals(request.method()))
                .findAny()
                .orElseThrow();
        return method.invoke(cluster, request.arguments());
    }

    /** Stops the servers first, so that they create no more files, but ends the process even if one hangs. */
    private void cleanUp(Path directory) {
        Thread closing = new Thread(() -> clusters.values().forEach(Backend::close));
        closing.start();
        try {
            closing.join(CLOSE_TIMEOUT_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        Directories.delete(directory);
        Runtime.getRuntime().halt(0);
    }
}
