/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.script;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.integration.support.driver.FreshServer;
import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;

/**
 * Replays or records a directory of scripts, each as a dynamic test with its own server.
 *
 * @param scriptDirectory resource directory of the scripts
 * @param local whether to use a {@linkplain ServerKind#newLocalServer server in this JVM}
 * @param clientFactory creates the client that sends the requests
 */
public record ScriptRunner(String scriptDirectory, boolean local, ClientFactory clientFactory) {

    /** Creates the client for one script. */
    public interface ClientFactory {
        /** Returns a function from request line to response lines. {@code api} is closed when the script ends. */
        Function<String, List<String>> create(ServerUnderTest server, ApiClient api);
    }

    public Stream<DynamicTest> on(ServerKind kind) {
        return Script.readAll(scriptDirectory).stream()
                .map(script -> DynamicTest.dynamicTest(kind + " " + script.name(), () -> replay(script, kind)));
    }

    /** Returns tests that rewrite the scripts with etcd's current responses. */
    public Stream<DynamicTest> record() {
        return Script.readAll(scriptDirectory).stream()
                .map(script -> DynamicTest.dynamicTest("record " + script.name(), () -> {
                    Path directory = FreshServer.newDirectory();
                    try (var server = startServer(ServerKind.ETCD, directory);
                            ApiClient api = new ApiClient(server.endpoint())) {
                        script.record(clientFactory.create(server, api));
                    }
                    FreshServer.deleteTree(directory);
                }));
    }

    private void replay(Script script, ServerKind kind) throws Exception {
        assertThat(script.steps()).isNotEmpty();
        List<String> expected = new ArrayList<>();
        List<String> actual = new ArrayList<>();
        Path directory = FreshServer.newDirectory();
        try (var server = startServer(kind, directory);
                ApiClient api = new ApiClient(server.endpoint())) {
            Function<String, List<String>> client = clientFactory.create(server, api);
            for (Script.Step step : script.steps()) {
                expected.add(step.request());
                expected.addAll(step.expected(kind));
                actual.add(step.request());
                actual.addAll(client.apply(step.request()));
            }
        }
        assertThat(String.join("\n", actual)).isEqualTo(String.join("\n", expected));
        FreshServer.deleteTree(directory);
    }

    private ServerUnderTest startServer(ServerKind kind, Path directory) {
        List<String> flags = List.of("--bcrypt-cost=4");
        ServerUnderTest server = local ? kind.newLocalServer(directory, flags) : kind.newServer(directory, flags);
        server.start();
        return server;
    }
}
