/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.command.CommandContext;
import dev.nightjar.ctl.print.Output;
import dev.nightjar.ctl.print.OutputFormat;
import java.io.PrintStream;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/** Prints the plan of an import with its values, as text or as one JSON object, in constant memory. Not thread-safe. */
final class DryRun {
    private final PrintStream out;
    private final Output output;
    private final boolean json;
    private final boolean hex;
    private final long revision;
    private boolean differs;
    private long puts;
    private long deletes;

    DryRun(CommandContext context, long revision) {
        this.out = context.console().out();
        this.output = context.output();
        this.json = context.format() == OutputFormat.JSON;
        this.hex = context.hex();
        this.revision = revision;
        if (json) {
            out.print("{\"revision\":" + revision + ",\"changes\":[");
        }
    }

    /** @param obstacle why the key would not be written, or null */
    void add(Difference difference, @Nullable String obstacle) {
        if (json) {
            out.print((differs ? "," : "") + toJson(difference, obstacle));
        } else {
            output.line(difference.describe(hex));
            if (obstacle != null) {
                output.line("! " + Quoted.of(difference.key()) + " is not imported, because " + obstacle);
            }
        }
        differs = true;
        if (obstacle == null) {
            puts += difference.to() == null ? 0 : 1;
            deletes += difference.to() == null ? 1 : 0;
        }
    }

    private static JsonObject toJson(Difference difference, @Nullable String obstacle) {
        JsonObject change = new JsonObject();
        change.addProperty(
                "type", difference.from() == null ? "create" : difference.to() == null ? "delete" : "update");
        change.addProperty("key", base64(difference.key()));
        if (difference.from() != null) {
            change.addProperty("prev_value", base64(difference.from().getValue()));
        }
        if (difference.to() != null) {
            change.addProperty("value", base64(difference.to().getValue()));
        }
        if (obstacle != null) {
            change.addProperty("skipped", obstacle);
        }
        return change;
    }

    private static String base64(ByteString bytes) {
        return Base64.getEncoder().encodeToString(bytes.toByteArray());
    }

    /** Prints a line that only the text has. */
    void note(String line) {
        if (!json) {
            output.line(line);
        }
    }

    /** Prints the end, and returns whether any key differs. */
    boolean finish(String fileName, String digest) {
        String mark = revision + "-" + digest;
        if (json) {
            output.line("],\"reviewed_at\":\"" + mark + "\"}");
        }
        note("From revision %d to %s: %d to put, %d to delete.".formatted(revision, fileName, puts, deletes));
        note("To import only these changes, pass --reviewed-at=" + mark);
        output.flush();
        return differs;
    }
}
