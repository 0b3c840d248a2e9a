/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bench.result;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonParseException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The content of {@code results.json}: everything that a report is made from.
 *
 * @param environment descriptions of the machine and the run, by name
 * @param targets the version of each target by label; ratios are of the first to the second
 * @param notes scenarios that failed or were left out
 */
public record Results(
        Map<String, String> environment, Map<String, String> targets, List<Row> rows, List<String> notes) {
    static final String FILE_NAME = "results.json";

    private static final Gson GSON =
            new GsonBuilder().setPrettyPrinting().disableHtmlEscaping().create();

    /** Reads the results in an output directory. */
    public static Results read(Path directory) throws IOException {
        Path file = directory.resolve(FILE_NAME);
        if (!Files.isRegularFile(file)) {
            throw new IOException(directory + " is not the output directory of a run: it has no " + FILE_NAME);
        }
        try {
            Results results = GSON.fromJson(Files.readString(file), Results.class);
            if (results == null
                    || Stream.of(results.environment, results.targets, results.rows, results.notes)
                            .anyMatch(Objects::isNull)) {
                throw new IOException(file + " is incomplete");
            }
            return results;
        } catch (JsonParseException e) {
            throw new IOException(file + " is malformed: " + e.getMessage(), e);
        }
    }

    /** Replaces the file atomically. */
    void write(Path directory) throws IOException {
        Path temporary = Files.writeString(directory.resolve(FILE_NAME + ".tmp"), GSON.toJson(this) + "\n");
        Files.move(temporary, directory.resolve(FILE_NAME), StandardCopyOption.ATOMIC_MOVE);
    }
}
