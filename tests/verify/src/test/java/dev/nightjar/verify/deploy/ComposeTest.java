/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.deploy;

import static dev.nightjar.verify.deploy.DeployFiles.at;
import static dev.nightjar.verify.deploy.DeployFiles.strings;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.nightjar.verify.driver.Await;
import dev.nightjar.verify.driver.ServerHttp;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs the services of {@code packaging/deploy/compose.yaml} as processes. The tests share one cluster and leave it healthy. */
@EnabledOnOs(OS.LINUX)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("operations")
class ComposeTest {
    private static final int CLIENT_PORT = 2379;
    private static final int METRICS_PORT = 2381;

    private final JsonObject services = at(
                    DeployFiles.yaml("packaging/deploy/compose.yaml").getFirst(), "services")
            .getAsJsonObject();
    private final List<Container> members = new ArrayList<>();

    @BeforeAll
    void createCluster(@TempDir Path directory) throws IOException {
        ContainerNetwork network = new ContainerNetwork(directory);
        for (String name : services.keySet()) {
            members.add(new Container(spec(name), network, directory));
        }
        up();
    }

    @AfterAll
    void killCluster() {
        members.forEach(Container::close);
    }

    @Test
    void members_share_their_data_and_keep_it_when_all_containers_are_recreated() throws Exception {
        members.getFirst().put("key", "value");

        for (Container member : members) {
            member.stop();
        }
        up();

        assertThat(members).hasSize(3).allSatisfy(member -> member.assertValue("key", "value"));
    }

    @Test
    void all_environment_variables_are_recognized() {
        assertThat(members)
                .allSatisfy(member -> assertThat(member.log()).doesNotContain("unrecognized environment variable"));
    }

    @Test
    void health_check_of_the_image_passes() throws IOException {
        Matcher instruction =
                Pattern.compile("(?s)\nHEALTHCHECK .*?CMD (\\[.*?])").matcher(DeployFiles.text("Dockerfile"));
        assertThat(instruction.find()).isTrue();
        List<String> command = strings(JsonParser.parseString(instruction.group(1)));

        Container member = members.getFirst();
        member.await("passes the health check of the image", () -> member.succeeds(command));
    }

    @Test
    void alerts_and_dashboard_use_only_exported_metrics_and_labels() {
        Container member = members.getFirst();
        member.put("traffic", "value");

        // Some series appear only during an alarm, or after the first request or ping to a peer has been recorded.
        setAlarm(member, "ACTIVATE");
        try {
            assertThatCode(() -> Await.until(
                            "all series are exported",
                            Container.TIMEOUT,
                            () -> missingSeries(member).isEmpty()))
                    .as(() -> "missing: " + missingSeries(member))
                    .doesNotThrowAnyException();
        } finally {
            setAlarm(member, "DEACTIVATE");
        }
    }

    private static void setAlarm(Container member, String action) {
        String request = "{\"action\":\"%s\",\"memberID\":1,\"alarm\":\"NOSPACE\"}".formatted(action);
        Await.until(
                action + " the alarm",
                Container.TIMEOUT,
                () -> ServerHttp.send(member.endpoint(CLIENT_PORT), "POST", "/v3/maintenance/alarm", request)
                                .statusCode()
                        == 200);
    }

    private static List<String> missingSeries(Container member) {
        String exposition = ServerHttp.send(member.endpoint(METRICS_PORT), "GET", "/metrics", "")
                .body();
        return Stream.concat(Query.ofAlerts().stream(), Query.ofDashboard().stream())
                .flatMap(query -> query.missingFrom(exposition).stream())
                .toList();
    }

    /** Starts all members and waits for their health checks, like {@code docker compose up --wait}. */
    private void up() throws IOException {
        for (Container member : members) {
            member.start();
        }
        for (Container member : members) {
            List<String> test = strings(at(services, member.hostName() + ".healthcheck.test"));
            assertThat(test).startsWith("CMD");
            member.await("is healthy", () -> member.succeeds(test.subList(1, test.size())));
        }
    }

    private Container.Spec spec(String name) {
        JsonElement service = at(services, name);
        Map<String, String> environment = new HashMap<>();
        at(service, "environment")
                .getAsJsonObject()
                .asMap()
                .forEach((key, value) -> environment.put(key, value.getAsString()));
        String mount = strings(at(service, "volumes")).getFirst();
        return new Container.Spec(
                name, strings(at(service, "command")), environment, mount.substring(mount.indexOf(':') + 1));
    }
}
