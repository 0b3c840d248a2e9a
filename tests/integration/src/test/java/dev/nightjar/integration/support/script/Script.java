/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.support.script;

import dev.nightjar.integration.support.driver.ServerKind;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A text file of requests to an empty store and their expected responses. A request is a method name and a message in
 * protobuf text format. A response is one line per field, or the status code and message of an error:
 *
 * <pre>
 * # A comment describes the case.
 * put key: "a" value: "1"
 * = @2                       a header with cluster ID, member ID and term, at revision 2
 * range key: "a" revision: 9
 * ! OUT_OF_RANGE etcdserver: mvcc: required revision is a future revision
 * </pre>
 *
 * <p>Responses are recorded from etcd. Where Nightjar intentionally differs, etcd's lines are prefixed with
 * {@code etcd}, the unprefixed lines are Nightjar's, and a comment gives the reason.
 */
final class Script {
    private static final String ETCD = "etcd";

    /** One request with its preceding comment lines and its expected responses. */
    record Step(List<String> comments, String request, List<String> response, List<String> etcdResponse) {
        List<String> expected(ServerKind kind) {
            return kind.isEtcd() && !etcdResponse.isEmpty() ? etcdResponse : response;
        }

        private List<String> lines() {
            return Stream.of(
                            comments.stream(),
                            Stream.of(request),
                            response.stream(),
                            etcdResponse.stream().map(line -> ETCD + line))
                    .flatMap(lines -> lines)
                    .toList();
        }
    }

    private final Path file;
    private final List<Step> steps;

    private Script(Path file, List<Step> steps) {
        this.file = file;
        this.steps = steps;
    }

    /** Reads all scripts in a directory of the test resources. */
    static List<Script> readAll(String directory) {
        try (Stream<Path> files =
                Files.list(ToolCache.module().resolve("src/test/resources").resolve(directory))) {
            return files.sorted().map(Script::read).toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Script read(Path file) {
        try {
            return new Script(file, parse(Files.readAllLines(file)));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<Step> parse(List<String> lines) {
        List<Step> steps = new ArrayList<>();
        List<String> comments = new ArrayList<>();
        for (String line : lines) {
            if (line.isBlank() || line.startsWith("#")) {
                comments.add(line);
            } else if (isResponse(line)) {
                steps.getLast().response().add(line);
            } else if (line.startsWith(ETCD)) {
                steps.getLast().etcdResponse().add(line.substring(ETCD.length()));
            } else {
                steps.add(new Step(List.copyOf(comments), line, new ArrayList<>(), new ArrayList<>()));
                comments.clear();
            }
        }
        return steps;
    }

    private static boolean isResponse(String line) {
        return line.startsWith("=") || line.startsWith("!");
    }

    String name() {
        return file.getFileName().toString();
    }

    List<Step> steps() {
        return List.copyOf(steps);
    }

    /** Rewrites the file with etcd's current responses, keeping those in which Nightjar intentionally differs. */
    void record(Function<String, List<String>> etcd) {
        List<String> lines = new ArrayList<>();
        for (Step step : steps) {
            List<String> recorded = etcd.apply(step.request());
            boolean differs = !step.etcdResponse().isEmpty();
            lines.addAll(new Step(
                            step.comments(),
                            step.request(),
                            differs ? step.response() : recorded,
                            differs ? recorded : List.of())
                    .lines());
        }
        try {
            Files.write(file, lines);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
