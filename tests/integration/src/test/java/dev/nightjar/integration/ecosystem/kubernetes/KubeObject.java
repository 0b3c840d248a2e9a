/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.ecosystem.kubernetes;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.util.List;

/** A Kubernetes API object or list, with accessors for the common fields. */
public record KubeObject(JsonObject json) {
    static KubeObject parse(String text) {
        return new KubeObject(JsonParser.parseString(text).getAsJsonObject());
    }

    /** Returns the value at a path of field names, or an empty string if it is absent. */
    String text(String... path) {
        JsonElement element = json;
        for (String field : path) {
            element = element.getAsJsonObject().get(field);
            if (element == null) {
                return "";
            }
        }
        return element.getAsString();
    }

    String name() {
        return text("metadata", "name");
    }

    /** Returns the resource version, which is a revision of the store. */
    public long version() {
        return Long.parseLong(text("metadata", "resourceVersion"));
    }

    /** Returns the items of a list. */
    public List<KubeObject> items() {
        return json.getAsJsonArray("items").asList().stream()
                .map(item -> new KubeObject(item.getAsJsonObject()))
                .toList();
    }

    /** Returns the object as a request body, with one label in place of its current labels. */
    String withLabel(String value) {
        JsonObject labels = new JsonObject();
        labels.addProperty("label", value);
        JsonObject copy = json.deepCopy();
        copy.getAsJsonObject("metadata").add("labels", labels);
        return copy.toString();
    }
}
