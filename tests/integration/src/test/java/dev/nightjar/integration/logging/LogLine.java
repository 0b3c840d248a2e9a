/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.logging;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.nightjar.integration.support.driver.ServerUnderTest;
import java.util.List;

/** Parses the server's JSON log lines. */
final class LogLine {
    private LogLine() {}

    /** Parses a line, and fails the test if it is not a JSON object. */
    static JsonObject parse(String line) {
        try {
            return JsonParser.parseString(line).getAsJsonObject();
        } catch (JsonParseException | IllegalStateException e) {
            throw new AssertionError("not a JSON log line: " + line, e);
        }
    }

    /** Returns the lines logged so far with this message. */
    static List<JsonObject> withMessage(ServerUnderTest server, String message) {
        return server.output().lines().stream()
                .map(LogLine::parse)
                .filter(line -> text(line, "msg").equals(message))
                .toList();
    }

    static String text(JsonObject line, String field) {
        return line.has(field) ? line.get(field).getAsString() : "";
    }
}
