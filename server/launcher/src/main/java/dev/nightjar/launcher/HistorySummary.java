/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.launcher;

import static dev.nightjar.launcher.BackupCommand.count;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.nightjar.backup.Archive;
import dev.nightjar.backup.Branch;
import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.Upload;
import java.io.PrintStream;
import java.util.List;

/** What {@code backup list} prints about one history. Immutable. */
final class HistorySummary {
    private final Branch branch;
    private final boolean abandoned;
    private final List<Branch.Chain> periods;
    private final long bases;
    private final long deltas;
    private final long bytes;

    HistorySummary(Branch branch, boolean abandoned) {
        this.abandoned = abandoned;
        this.branch = branch;
        periods = branch.periods();
        bases = branch.entries().stream()
                .filter(entry -> entry.upload().isBase())
                .count();
        deltas = branch.entries().size() - bases;
        bytes = branch.entries().stream().mapToLong(Catalog.Entry::bytes).sum();
    }

    void print(PrintStream out) {
        out.println("history " + branch.name() + ": " + count(bases, "base") + ", " + count(deltas, "delta") + ", "
                + SnapshotCommand.formatSize(bytes) + (abandoned ? ", abandoned" : ""));
        for (Branch.Chain period : periods) {
            List<String> keys = keys(period);
            out.println("  from " + period.base().upload().describe() + " to "
                    + period.end().describe()
                    + (keys.equals(List.of(Archive.NO_KEY)) ? "" : ", key " + String.join(", then ", keys)));
        }
        if (!isLatestRestorable()) {
            out.println("  not restorable up to " + branch.newest().describe()
                    + ": files are missing, or a base backup is still being uploaded");
        }
    }

    JsonObject toJson() {
        JsonArray restorable = new JsonArray();
        periods.forEach(period -> restorable.add(periodJson(period)));
        JsonObject json = new JsonObject();
        json.addProperty("history", branch.name());
        json.addProperty("bases", bases);
        json.addProperty("deltas", deltas);
        json.addProperty("bytes", bytes);
        json.add("periods", restorable);
        json.add("latest", pointJson(branch.newest()));
        json.addProperty("latestRestorable", isLatestRestorable());
        json.addProperty("abandoned", abandoned);
        return json;
    }

    private static JsonObject periodJson(Branch.Chain period) {
        JsonArray keys = new JsonArray();
        keys(period).forEach(keys::add);
        JsonObject json = new JsonObject();
        json.add("from", pointJson(period.base().upload()));
        json.add("to", pointJson(period.end()));
        json.add("keys", keys);
        return json;
    }

    private static JsonObject pointJson(Upload upload) {
        JsonObject json = new JsonObject();
        json.addProperty("revision", upload.revision());
        json.addProperty("time", upload.endTime());
        return json;
    }

    private boolean isLatestRestorable() {
        return !periods.isEmpty()
                && periods.getLast().end().to() >= branch.newest().to();
    }

    private static List<String> keys(Branch.Chain period) {
        return period.keyIds().stream()
                .map(id -> id == 0 ? Archive.NO_KEY : "%08x".formatted(id))
                .toList();
    }
}
