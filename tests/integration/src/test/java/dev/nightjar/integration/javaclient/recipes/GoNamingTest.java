/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.javaclient.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.StringValue;
import dev.nightjar.Store;
import dev.nightjar.client.NightjarClient;
import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ToolCache;
import dev.nightjar.recipes.ServiceInstance;
import dev.nightjar.recipes.ServiceRegistry;
import dev.nightjar.recipes.Session;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerServiceDefinition;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.ServerCalls;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** The service registry with etcd's gRPC resolver and {@code endpoints.Manager}, in both directions. */
@Timeout(value = 15, unit = TimeUnit.MINUTES)
@Tag("java-client")
class GoNamingTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @RegisterExtension
    final FreshServer fresh = new FreshServer(ServerKind.NIGHTJAR).local();

    private final List<AutoCloseable> resources = new ArrayList<>();
    private Store store;

    @BeforeEach
    void connect() {
        NightjarClient client = NightjarClient.builder()
                .endpoints(fresh.server().endpoint())
                .requestTimeout(TIMEOUT)
                .build();
        resources.add(client);
        store = client.store();
    }

    @AfterEach
    void closeResources() throws Exception {
        for (AutoCloseable resource : resources.reversed()) {
            resource.close();
        }
    }

    @Test
    void go_client_calls_a_java_service_and_follows_it_to_another_instance(@TempDir Path directory) throws Exception {
        List<String> command = command("call", "etcd:////services/orders");
        ServiceRegistry registry = new ServiceRegistry(store);
        var first = registry.register(new ServiceInstance("orders", "1", serve("first"), Map.of("zone", "a")));
        resources.add(first);
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        try {
            Commands.destroyOnJvmExit(process);
            ProcessOutput output = new ProcessOutput(process, directory.resolve("naming.log"));
            var _ = output.await("response=first", TIMEOUT);

            resources.add(registry.register(new ServiceInstance("orders", "2", serve("second"))));
            first.close();
            var _ = output.await("response=second", TIMEOUT);
        } finally {
            process.destroyForcibly().waitFor();
        }
    }

    @Test
    void go_reads_the_addresses_and_metadata_of_java_instances() {
        ServiceRegistry registry = new ServiceRegistry(store);
        Stream.of(
                        new ServiceInstance("orders", "1", URI.create("https://host/api"), Map.of("a", "ü\"\\\n")),
                        new ServiceInstance("orders", "2", URI.create("http://[::1]:8080")),
                        new ServiceInstance("orders-old", "3", URI.create("http://other:80")))
                .map(registry::register)
                .forEach(resources::add);

        assertThat(run("list", "/services/orders").lines())
                .containsExactly(
                        "/services/orders/1 host:443 map[\"a\":\"\\u00fc\\\"\\\\\\n\"]",
                        "/services/orders/2 [::1]:8080 map[]");
    }

    @Test
    void java_finds_the_endpoints_that_go_has_registered() {
        String endpoints = """
                1 10.0.0.7:50051 null
                2 [::1]:50051 "<blue>"
                3 host:1 {"zone":"a","weight":1.5,"tags":{"b":[true,null]}}
                4 host:2 7
                5 unix:///run/orders.sock null
                """;
        var _ = run(("add orders " + endpoints.strip()).split("\\s", -1));
        var _ = run("add", "orders-old", "1", "other:1", "null");
        store.put("orders/junk", "{not JSON");
        ServiceRegistry registry = new ServiceRegistry(store, "", Session.DEFAULT_TTL);

        assertThat(registry.services()).containsExactly("orders", "orders-old");
        assertThat(registry.instances("orders"))
                .containsExactly(
                        instance("1", "10.0.0.7:50051", Map.of()),
                        instance("2", "[::1]:50051", Map.of("value", "<blue>")),
                        instance("3", "host:1", Map.of("zone", "a", "weight", "1.5", "tags", "{\"b\":[true,null]}")),
                        instance("4", "host:2", Map.of("value", "7")));
    }

    private static ServiceInstance instance(String id, String address, Map<String, String> metadata) {
        return new ServiceInstance("orders", id, URI.create("http://" + address), metadata);
    }

    /** Starts a gRPC server that responds with its name. */
    private URI serve(String name) throws IOException {
        var marshaller = ProtoUtils.marshaller(StringValue.getDefaultInstance());
        var method = MethodDescriptor.newBuilder(marshaller, marshaller)
                .setType(MethodDescriptor.MethodType.UNARY)
                .setFullMethodName("test.Name/Get")
                .build();
        var service = ServerServiceDefinition.builder("test.Name")
                .addMethod(method, ServerCalls.asyncUnaryCall((_, response) -> {
                    response.onNext(StringValue.of(name));
                    response.onCompleted();
                }))
                .build();
        Server server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0))
                .addService(service)
                .build()
                .start();
        resources.add(() -> server.shutdownNow().awaitTermination());
        return URI.create("grpc://127.0.0.1:" + server.getPort());
    }

    private String run(String... arguments) {
        return Commands.run(ToolCache.module(), TIMEOUT, command(arguments));
    }

    private List<String> command(String... arguments) {
        Path source = ToolCache.clients().resolve("go");
        Path program = ToolCache.get(
                        "go-naming",
                        List.of(source.resolve("naming/main.go"), source.resolve("go.sum")),
                        target -> Commands.run(
                                source,
                                Duration.ofMinutes(10),
                                List.of(
                                        "go",
                                        "build",
                                        "-trimpath",
                                        "-o",
                                        target.resolve("naming").toString(),
                                        "./naming")))
                .resolve("naming");
        return Stream.concat(Stream.of(program.toString(), fresh.server().endpoint()), Stream.of(arguments))
                .toList();
    }
}
