/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.nightjar.integration.support.driver.ToolCache;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.schema.CoreSchema;

/** Reads the files in {@code packaging/deploy/}. YAML is returned as a JSON tree. */
final class DeployFiles {
    static final Path ROOT = ToolCache.module().resolve("../..").normalize();

    private DeployFiles() {}

    /** Returns the text of a file, given by its path from the root of the source tree. */
    static String text(String path) {
        try {
            return Files.readString(ROOT.resolve(path));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the documents of a YAML file, with anchors and merge keys resolved. */
    static List<JsonObject> yaml(String path) {
        return parse(text(path));
    }

    static List<JsonObject> parse(String yaml) {
        Load load = new Load(LoadSettings.builder().setSchema(new CoreSchema()).build());
        Gson gson = new Gson();
        List<JsonObject> documents = new ArrayList<>();
        for (Object document : load.loadAllFromString(yaml)) {
            documents.add(gson.toJsonTree(document).getAsJsonObject());
        }
        return documents;
    }

    /** Returns the element at a dot-separated path of keys, and fails if there is none. */
    static JsonElement at(JsonElement root, String path) {
        JsonElement element = root;
        for (String key : path.split("\\.", -1)) {
            element = element.getAsJsonObject().get(key);
            assertThat(element).as("%s in %s", path, root).isNotNull();
        }
        return element;
    }

    static String string(JsonElement root, String path) {
        return at(root, path).getAsString();
    }

    static List<String> strings(JsonElement array) {
        return array.getAsJsonArray().asList().stream()
                .map(JsonElement::getAsString)
                .toList();
    }

    static List<JsonObject> objects(JsonElement root, String path) {
        return at(root, path).getAsJsonArray().asList().stream()
                .map(JsonElement::getAsJsonObject)
                .toList();
    }
}
