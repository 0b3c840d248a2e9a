/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.ConfigException;
import dev.nightjar.config.LogLevel;
import dev.nightjar.config.ServerConfig;
import dev.nightjar.server.StartupException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

class DevClusterCommandTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        --data-dir=d                    | 2379/2380 22379/22380 32379/32380
        --members=1                     | 2379/2380
            --replicas=2                    | 2379/2380 22379/22380 32379/32380 2385/2386 2387/2388
            --base-port=7000 --replicas=1   | 7000/7001 7002/7003 7004/7005 7006/7007
        --members=4                     | 2379/2380 2381/2382 2383/2384 2385/2386
        --base-port 7000                | 7000/7001 7002/7003 7004/7005
        --base-port=65534 --members=1   | 65534/65535
        """)
    void ports_follow_from_members_and_base_port(String line, String ports) throws Exception {
        assertThat(configs(line))
                .map(config -> config.client().listenUrls().getFirst().port() + "/"
                        + config.peer().listenUrls().getFirst().port())
                .containsExactly(ports.split(" "));
    }

    @Test
    void server_flags_apply_to_every_member() throws Exception {
        assertThat(
                        configs(
                                "--replicas=1 --quota-backend-bytes 1000 --unsafe-no-fsync --enable-grpc-gateway=false --log-level=info --auto-tls"))
                .hasSize(4)
                .allSatisfy(config -> {
                    assertThat(config.storage().quotaBytes()).isEqualTo(1000);
                    assertThat(config.storage().fsync()).isFalse();
                    assertThat(config.http().gateway()).isFalse();
                    assertThat(config.log().level()).isEqualTo(LogLevel.INFO);
                    assertThat(config.client().listenUrls().getFirst().toString())
                            .startsWith("https://");
                    assertThat(config.peer().listenUrls().getFirst().toString()).startsWith("http://");
                });
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        --name=a                              | --name does not apply to dev-cluster
        --wal-dir=w                           | --wal-dir does not apply to dev-cluster
        --listen-client-urls=http://0.0.0.0:1 | use --base-port
        --listen-metrics-urls=http://[::1]:1  | /metrics on its client port
        --force-new-cluster                   | --force-new-cluster does not apply
        --discovery-srv=example.com           | --discovery-srv does not apply
        --config-file=f                       | pass the settings as flags
        --members=0                           | --members must be from 1 to 7
        --members=8                           | --members must be from 1 to 7
        --base-port=65531                     | --base-port must be from 0 to 65530
            --base-port=65530 --replicas=1        | --base-port must be from 0 to 65528
            --replicas=-1                         | --replicas must be from 0 to 8
            --replicas=9                          | --replicas must be from 0 to 8
            --read-replica                        | use --replicas to add read replicas
        --snapshot-count=many                 | invalid value "many" for flag -snapshot-count
        --election-timeout=10                 | --election-timeout[10ms] should be at least
        """)
    void inapplicable_or_invalid_flag_is_rejected(String line, String message) {
        assertThatThrownBy(() -> configs(line))
                .isInstanceOf(ParameterException.class)
                .hasMessageContaining(message);
    }

    private static List<ServerConfig> configs(String line) throws StartupException, ConfigException {
        CommandLine parser = DevClusterCommand.parser(
                new PrintStream(OutputStream.nullOutputStream(), true, StandardCharsets.UTF_8));
        var _ = parser.parseArgs(line.split(" "));
        DevClusterCommand command = parser.getCommand();
        DevClusterConfig config = command.config();
        List<ServerConfig> configs = new ArrayList<>(config.voters());
        for (int i = 0; i < config.replicaCount(); i++) {
            configs.add(config.replica(i));
        }
        return configs;
    }
}
