/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.overload;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.Await;
import dev.nightjar.integration.support.driver.BytesCall;
import dev.nightjar.proto.etcdserverpb.LeaseGrpc;
import dev.nightjar.server.listener.ClientServices;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.reflection.v1.ServerReflectionGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/**
 * Calls every method of the server with unread responses, slowly read responses and an oversized
 * request, beside a bystander. A new method is covered without a change here; if it needs new fields or data for a
 * large response, add them to {@link AttackedServer}.
 *
 * <p>{@code -Dnightjar.calls=REGEX} selects cases by name, such as {@code Subscribe} or {@code HTTP1}.
 */
@Tag("overload")
class EveryRpcOverloadTest {
    private static final int LARGE_RESPONSE_BYTES = 900_000;

    /** This many large responses exceed both the heap and the direct memory. */
    private static final int CONNECTIONS = 220;

    /** One transport for each way into the services: gRPC, the gateway and in-process calls. */
    private static final List<Transport> SMALL_RESPONSE_TRANSPORTS =
            List.of(Transport.GRPC, Transport.HTTP2, Transport.IN_PROCESS);

    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final Path directory;
    private AttackedServer server;

    EveryRpcOverloadTest(@TempDir Path directory) {
        this.directory = directory;
        server = new AttackedServer(directory);
    }

    @AfterEach
    void stop() {
        server.close();
    }

    /** Each method on the transport with the fewest cases so far, and the small responses on three transports. */
    @TestFactory
    Stream<DynamicTest> bystander_is_served() throws IOException {
        List<MethodDescriptor<?, ?>> methods = new ArrayList<>(ClientServices.methods());
        methods.add(ServerReflectionGrpc.getServerReflectionInfoMethod());
        List<MethodDescriptor<?, ?>> large = new ArrayList<>();
        for (MethodDescriptor<?, ?> method : methods) {
            if (hasLargeResponse(method)) {
                large.add(method);
            }
        }
        assertThat(large)
                .extracting(MethodDescriptor::getBareMethodName)
                .contains("Range", "Txn", "Leader", "LeaseTimeToLive", "RoleGet", "UserList");
        methods.removeAll(large);

        // Grouped by transport, because the last one needs another server.
        Map<Transport, List<DynamicTest>> tests = new EnumMap<>(Transport.class);
        for (Transport transport : Transport.values()) {
            DynamicTest small = test("small responses", transport, () -> attack(transport, methods, 2, 10));
            tests.put(
                    transport,
                    new ArrayList<>(SMALL_RESPONSE_TRANSPORTS.contains(transport) ? List.of(small) : List.of()));
        }
        List<Transport> chosen = new ArrayList<>();
        for (MethodDescriptor<?, ?> method : large) {
            Comparator<Transport> byUse = Comparator.comparingInt(each -> Collections.frequency(chosen, each));
            Transport transport = Collections.min(transports(method), byUse);
            chosen.add(transport);
            Objects.requireNonNull(tests.get(transport)).add(test(method.getFullMethodName(), transport, () -> {
                assertDeliversLargeResponse(transport, method);
                attack(transport, List.of(method), CONNECTIONS, 1);
            }));
        }
        assertThat(chosen).contains(Transport.values());

        Pattern selected = Pattern.compile(System.getProperty("nightjar.calls", ""));
        return tests.values().stream()
                .flatMap(List::stream)
                .filter(test -> selected.matcher(test.getDisplayName()).find());
    }

    private List<Transport> transports(MethodDescriptor<?, ?> method) throws IOException {
        Transport.Request request = server.request(method);
        // The result of a unary in-process call is a return value, which belongs to the host application.
        return Stream.of(Transport.values())
                .filter(transport ->
                        transport != Transport.IN_PROCESS || !method.getType().serverSendsOneMessage())
                .filter(transport -> transport.supports(request))
                .toList();
    }

    /** Replaces the server after a failure, so that later cases do not fail for the same reason. */
    private DynamicTest test(String name, Transport transport, Executable body) {
        return DynamicTest.dynamicTest(name + " " + transport, () -> {
            if (transport == Transport.IN_PROCESS && !(server.process instanceof InProcessHost)) {
                server.close();
                server = newServer(transport);
            }
            try {
                body.execute();
            } catch (Exception | AssertionError e) {
                try (var _ = server) {
                    server = newServer(transport);
                    throw e;
                }
            }
        });
    }

    private AttackedServer newServer(Transport transport) throws IOException {
        Path files = Files.createTempDirectory(directory, "server");
        return transport == Transport.IN_PROCESS
                ? new AttackedServer(new InProcessHost(files))
                : new AttackedServer(files);
    }

    /** Streams count as large, except for those that only echo their requests or report a status. */
    private boolean hasLargeResponse(MethodDescriptor<?, ?> method) throws IOException {
        if (!method.getType().serverSendsOneMessage()) {
            return !method.getFullMethodName().startsWith("grpc.")
                    && !method.equals(LeaseGrpc.getLeaseKeepAliveMethod());
        }
        Transport.Request request = server.request(method);
        Channel channel = server.root.withToken(request.token()).channel();
        byte[] response = BytesCall.start(
                        channel,
                        request.method(),
                        new Metadata(),
                        CallOptions.DEFAULT,
                        List.of(request.message().toByteArray()))
                .join()
                .response();
        return response != null && response.length > LARGE_RESPONSE_BYTES;
    }

    /** Guards against an attack that is harmless because the server rejects its request. */
    private void assertDeliversLargeResponse(Transport transport, MethodDescriptor<?, ?> method) throws IOException {
        try (Attacker reader = server.newAttacker()) {
            reader.run(1, transport.script(server.request(method), 1));
            Await.until("more data than an error has", TIMEOUT, () -> reader.read(1 << 16) > 8000);
        }
    }

    private void attack(Transport transport, List<MethodDescriptor<?, ?>> methods, int connections, int callsEach)
            throws IOException {
        try (Attacker attacker = server.newAttacker()) {
            List<Transport.Request> requests = new ArrayList<>();
            for (MethodDescriptor<?, ?> method : methods) {
                requests.add(server.request(method));
            }
            requests.removeIf(request -> !transport.supports(request));
            requests.forEach(request -> attacker.run(connections, transport.script(request, callsEach)));
            server.assertWithstandsAttack(Duration.ofSeconds(2));

            var served = CompletableFuture.runAsync(server::assertBystanderIsServed, Thread::startVirtualThread);
            Await.until("the bystander is served beside slow readers", TIMEOUT, () -> {
                var _ = attacker.read(1024);
                return served.isDone();
            });
            served.join();

            requests.forEach(request -> attacker.run(1, transport.script(request.oversized(), 1)));
            server.assertBystanderIsServed();
            server.assertMemorySufficed();
        }
    }
}
