/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.standby;

import dev.nightjar.integration.support.driver.Commands;
import dev.nightjar.integration.support.driver.Ports;
import dev.nightjar.integration.support.driver.ProcessOutput;
import dev.nightjar.integration.support.driver.ServerHttp;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A Patroni process and its PostgreSQL. It logs in to etcd as the user {@code patroni}. Thread-safe. */
final class PatroniNode implements AutoCloseable {
    /** The TTL of its lease, which is the shortest that Patroni accepts. */
    static final int TTL_SECONDS = 20;

    /** PostgreSQL refuses to run as root. This user keeps root's access to files, and so to the tool cache. */
    private static final List<String> AS_NOBODY = List.of(
            "setpriv",
            "--reuid=65534",
            "--regid=65534",
            "--clear-groups",
            "--securebits=+no_setuid_fixup",
            "--inh-caps=+dac_override",
            "--ambient-caps=+dac_override");

    private final String restEndpoint = "127.0.0.1:" + Ports.free();
    private final int port = Ports.free();
    private final Path programs = ToolCache.condaPrograms("postgresql");
    private final Path directory;
    private final Process process;
    private final ProcessOutput output;

    /** Starts a node with its files in {@code parent/name}, without waiting. */
    PatroniNode(String name, String etcdEndpoint, Path parent) throws IOException {
        directory = Files.createDirectories(parent.resolve(name));
        String configuration = """
            scope: db
            name: %1$s
            etcd3: {hosts: ["%2$s"], use_proxies: true, username: patroni, password: patroni}
            restapi: {listen: "%3$s", connect_address: "%3$s"}
            bootstrap:
              dcs: {ttl: %4$d, loop_wait: 1, retry_timeout: 9}
              initdb: [no-sync, {locale: C}]
            postgresql:
              listen: 127.0.0.1:%5$d
              connect_address: 127.0.0.1:%5$d
              bin_dir: %6$s
              data_dir: %7$s/data
              pgpass: %7$s/pgpass
              authentication:
                superuser: {username: postgres}
                replication: {username: replicator, password: replicator}
              basebackup: [no-sync, {checkpoint: fast}]
              parameters: {unix_socket_directories: "", shared_buffers: 16MB, fsync: "off"}
              pg_hba: [host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
            """.formatted(name, etcdEndpoint, restEndpoint, TTL_SECONDS, port, programs, directory);
        Path file = Files.writeString(directory.resolve("patroni.yaml"), configuration);
        List<String> command = new ArrayList<>(System.getProperty("user.name").equals("root") ? AS_NOBODY : List.of());
        command.addAll(List.of("python3", "-B", "-m", "patroni", file.toString()));
        ProcessBuilder builder =
                new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true);
        builder.environment()
                .put("PYTHONPATH", ToolCache.pythonPackages("patroni").toString());
        process = builder.start();
        Commands.destroyOnJvmExit(process);
        output = new ProcessOutput(process, directory.resolve("patroni.log"));
    }

    void awaitLog(String text) {
        var _ = output.await(text, ProxiedStandby.TIMEOUT);
    }

    String log() throws IOException {
        return Files.readString(directory.resolve("patroni.log"));
    }

    /** Sends a request to Patroni's REST API. */
    HttpResponse<String> send(String method, String path, String body) {
        return ServerHttp.send(restEndpoint, method, path, body);
    }

    /** Runs a statement that must succeed, and returns its rows. */
    List<String> sql(String statement) {
        String database = "postgresql://postgres@127.0.0.1:" + port;
        List<String> command = List.of(programs.resolve("psql").toString(), "-XAt", "-c", statement, database);
        return Commands.run(directory, ProxiedStandby.TIMEOUT, command).lines().toList();
    }

    /** Stops Patroni with SIGTERM, so that it stops PostgreSQL, which is not its child. */
    @Override
    public void close() {
        var _ = process.toHandle().destroy();
        process.onExit().join();
    }
}
