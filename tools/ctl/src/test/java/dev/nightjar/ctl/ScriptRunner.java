/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import dev.nightjar.ctl.Script.Exchange;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;

/** Runs scripts against two scripted servers. Not thread-safe. */
final class ScriptRunner implements AutoCloseable {

    /** The result of a command in script notation. */
    record Outcome(List<String> requests, String output, String error, int exit) {}

    /** The client under test: ctl or etcdctl. */
    interface Client {
        Result run(Script script, List<String> words, byte[] input) throws Exception;
    }

    /** The raw output and exit code of a client. */
    record Result(byte[] output, byte[] error, int exit) {}

    private final ScriptedServer first;
    private final ScriptedServer second;
    /** Bound but not listening, which reserves a port that refuses connections. */
    private final Socket unused;

    private final int unusedPort;

    ScriptRunner() throws IOException {
        first = new ScriptedServer();
        second = new ScriptedServer();
        unused = new Socket();
        unused.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        unusedPort = unused.getLocalPort();
    }

    Outcome run(Script script, Client client) throws Exception {
        first.script(responses(script, 1));
        second.script(responses(script, 2));
        List<String> words = new ArrayList<>();
        if (!script.command.contains("--endpoints") && !script.environment.containsKey("ETCDCTL_ENDPOINTS")) {
            words.add("--endpoints=" + endpoint(first.port()));
        }
        script.words().forEach(word -> words.add(expandPorts(word)));
        Result result = client.run(script, words, input(script));
        List<String> requests = new ArrayList<>();
        first.requests().forEach(request -> requests.add("> " + request));
        second.requests().forEach(request -> requests.add(">2 " + request));
        return new Outcome(
                requests,
                maskPorts(EscapedOutput.text(result.output())),
                maskPorts(EscapedOutput.text(result.error())),
                result.exit());
    }

    /** Returns the outcome that the script expects. */
    static Outcome expected(Script script) {
        List<String> requests = new ArrayList<>();
        for (int server = 1; server <= 2; server++) {
            for (Exchange exchange : script.exchanges) {
                if (exchange.server == server) {
                    requests.add((server == 1 ? "> " : ">2 ") + exchange.request);
                }
            }
        }
        return new Outcome(requests, script.output.toString(), script.error.toString(), script.exit);
    }

    String expandPorts(String text) {
        return text.replace("127.0.0.1:PORT1", endpoint(first.port()))
                .replace("127.0.0.1:PORT2", endpoint(second.port()))
                .replace("127.0.0.1:PORT0", endpoint(unusedPort));
    }

    @Override
    public void close() throws IOException {
        first.close();
        second.close();
        unused.close();
    }

    private List<List<String>> responses(Script script, int server) {
        return script.exchanges.stream()
                .filter(exchange -> exchange.server == server)
                .map(exchange ->
                        exchange.responses.stream().map(this::expandPorts).toList())
                .toList();
    }

    private String maskPorts(String text) {
        return text.replace(endpoint(first.port()), "127.0.0.1:PORT1")
                .replace(endpoint(second.port()), "127.0.0.1:PORT2")
                .replace(endpoint(unusedPort), "127.0.0.1:PORT0");
    }

    private static byte[] input(Script script) {
        return script.input.toString().getBytes(java.nio.charset.StandardCharsets.UTF_8);
    }

    private static String endpoint(int port) {
        return "127.0.0.1:" + port;
    }
}
