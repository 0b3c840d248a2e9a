/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * One test case: a command, its exchanges with the servers and its expected output. Not thread-safe.
 *
 * <p>In a script file, each line starts with a marker:
 *
 * <pre>
 *   === title
 *   # comment
 *   differs: how etcdctl differs; without this line, both clients must behave identically
 *   env NAME=value
 *   $ get --prefix "a b"
 *   &lt;&lt; a line of standard input
 *   &gt; KV/Range key: "a"                    next request expected by server 1; &gt;2 for server 2
 *   &lt; kvs { key: "a" value: "b" }          a response
 *   &lt;! NOT_FOUND etcdserver: no such thing  the status that ends the call
 *   | a line of standard output; |~ omits the newline
 *   ! a line of standard error
 *   exit 1
 * </pre>
 *
 * <p>{@code 127.0.0.1:PORT1} and {@code 127.0.0.1:PORT2} stand for the servers, and {@code 127.0.0.1:PORT0} for a
 * closed port.
 */
final class Script {

    /** A request and its responses. */
    static final class Exchange {
        final int server;
        String request;
        final List<String> responses = new ArrayList<>();

        Exchange(int server, String request) {
            this.server = server;
            this.request = request;
        }
    }

    final String title;
    final List<String> comments = new ArrayList<>();
    final Map<String, String> environment = new TreeMap<>();
    final List<Exchange> exchanges = new ArrayList<>();
    final StringBuilder input = new StringBuilder();
    final StringBuilder output = new StringBuilder();
    final StringBuilder error = new StringBuilder();
    String differs = "";
    String command = "";
    int exit;

    private Script(String title) {
        this.title = title;
    }

    static List<Script> read(Path file) {
        List<Script> scripts = new ArrayList<>();
        try {
            for (String line : Files.readAllLines(file)) {
                if (line.startsWith("=== ")) {
                    scripts.add(new Script(line.substring(4)));
                } else if (!line.isEmpty()) {
                    scripts.getLast().add(line);
                }
            }
        } catch (IOException | RuntimeException e) {
            throw new IllegalStateException("cannot read " + file, e);
        }
        return scripts;
    }

    private void add(String line) {
        int space = line.indexOf(' ');
        String mark = space < 0 ? line : line.substring(0, space);
        String content = space < 0 ? "" : line.substring(space + 1);
        switch (mark) {
            case "#" -> comments.add(content);
            case "differs:" -> differs = content;
            case "env" ->
                environment.put(
                        content.substring(0, content.indexOf('=')), content.substring(content.indexOf('=') + 1));
            case "$" -> command = content;
            case "<<" -> input.append(content).append('\n');
            case ">" -> exchanges.add(new Exchange(1, content));
            case ">2" -> exchanges.add(new Exchange(2, content));
            case "<", "<!" -> exchanges.getLast().responses.add(line);
            case "|" -> output.append(content).append('\n');
            case "|~" -> output.append(content);
            case "!" -> error.append(content).append('\n');
            case "exit" -> exit = Integer.parseInt(content);
            default -> throw new IllegalArgumentException("unknown line marker: " + line);
        }
    }

    static void write(Path file, List<Script> scripts) throws IOException {
        List<String> lines = new ArrayList<>();
        for (Script script : scripts) {
            if (!lines.isEmpty()) {
                lines.add("");
            }
            script.appendTo(lines);
        }
        Files.write(file, lines);
    }

    private void appendTo(List<String> lines) {
        lines.add("=== " + title);
        comments.forEach(remark -> lines.add("# " + remark));
        if (!differs.isEmpty()) {
            lines.add("differs: " + differs);
        }
        environment.forEach((name, value) -> lines.add("env " + name + "=" + value));
        lines.add("$ " + command);
        input.toString().lines().forEach(line -> lines.add(marked("<<", line)));
        for (Exchange exchange : exchanges) {
            lines.add(marked(exchange.server == 1 ? ">" : ">" + exchange.server, exchange.request));
            lines.addAll(exchange.responses);
        }
        text(output, "|", lines);
        text(error, "!", lines);
        lines.add("exit " + exit);
    }

    private static void text(StringBuilder text, String mark, List<String> lines) {
        if (text.isEmpty()) {
            return;
        }
        String[] parts = text.toString().split("\n", -1);
        Stream.of(parts).limit(parts.length - 1).forEach(line -> lines.add(marked(mark, line)));
        if (!parts[parts.length - 1].isEmpty()) {
            lines.add(marked(mark + "~", parts[parts.length - 1]));
        }
    }

    private static String marked(String mark, String text) {
        return text.isEmpty() ? mark : mark + " " + text;
    }

    /** Splits the command on spaces, honoring double quotes and escapes such as {@code \n}. */
    List<String> words() {
        List<String> words = new ArrayList<>();
        StringBuilder word = new StringBuilder();
        boolean quoted = false;
        boolean open = false;
        for (int i = 0; i < command.length(); i++) {
            char c = command.charAt(i);
            if (c == '"') {
                quoted = !quoted;
                open = true;
            } else if (c == ' ' && !quoted) {
                if (open) {
                    words.add(word.toString().translateEscapes());
                }
                word.setLength(0);
                open = false;
            } else {
                word.append(c);
                open = true;
            }
        }
        if (open) {
            words.add(word.toString().translateEscapes());
        }
        return words;
    }

    @Override
    public String toString() {
        return title;
    }
}
