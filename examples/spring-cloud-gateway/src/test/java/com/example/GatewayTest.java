package com.example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.nightjar.junit.NightjarCluster;
import dev.nightjar.junit.NightjarTest;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.Environment;
import org.springframework.web.reactive.function.server.RouterFunction;
import org.springframework.web.reactive.function.server.RouterFunctions;
import org.springframework.web.reactive.function.server.ServerResponse;

@SpringBootTest(webEnvironment = WebEnvironment.RANDOM_PORT)
@NightjarTest
class GatewayTest {
    /** Less than the 35 seconds for which the load balancer would otherwise cache its instances. */
    private static final Duration TIMEOUT = Duration.ofSeconds(25);

    private final HttpClient http = HttpClient.newHttpClient();

    @LocalServerPort
    int port;

    @EnableAutoConfiguration
    static class Service {
        @Bean
        RouterFunction<ServerResponse> routes(Environment environment) {
            return RouterFunctions.route()
                    .GET("/id", request -> ServerResponse.ok().bodyValue(environment.getRequiredProperty("id")))
                    .build();
        }
    }

    @Test
    void followsServicesThatStartLater(NightjarCluster cluster) throws Exception {
        try (var first = start(cluster, "orders", "first");
                var stock = start(cluster, "stock", "third")) {
            awaitInstances("orders", "first");
            awaitInstances("stock", "third");

            try (var second = start(cluster, "orders", "second")) {
                awaitInstances("orders", "first", "second");

                URI registry = URI.create("http://127.0.0.1:"
                        + first.getEnvironment().getProperty("local.server.port") + "/actuator/serviceregistry");
                send(HttpRequest.newBuilder(registry)
                        .header("Content-Type", "application/json")
                        .POST(HttpRequest.BodyPublishers.ofString("{\"status\":\"OUT_OF_SERVICE\"}")));
                assertThat(send(HttpRequest.newBuilder(registry))).contains("OUT_OF_SERVICE");
                awaitInstances("orders", "second");

                cluster.stop();
                awaitInstances("orders", "second");
                cluster.start();
            }
        }
    }

    private static ConfigurableApplicationContext start(NightjarCluster cluster, String name, String id) {
        return new SpringApplicationBuilder(Service.class)
                .run(
                        "--spring.application.name=" + name,
                        "--id=" + id,
                        "--server.address=127.0.0.1",
                        "--server.port=0",
                        "--spring.cloud.gateway.server.webflux.enabled=false",
                        "--management.endpoints.web.exposure.include=serviceregistry",
                        "--nightjar.endpoints=" + cluster.connectString(),
                        "--nightjar.discovery.register=true");
    }

    private void awaitInstances(String service, String... expected) {
        await().atMost(TIMEOUT).untilAsserted(() -> {
            Set<String> seen = new TreeSet<>();
            for (int i = 0; i < 4; i++) {
                seen.add(send(HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/" + service + "/id"))));
            }
            assertThat(seen).containsExactly(expected);
        });
    }

    private String send(HttpRequest.Builder request) throws Exception {
        return http.send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
    }
}
