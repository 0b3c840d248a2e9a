/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import com.google.protobuf.ByteString;
import dev.nightjar.base.UserInput;
import dev.nightjar.clientcore.export.ExportFormatException;
import dev.nightjar.clientcore.export.ExportReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Compose;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.schema.FailsafeSchema;

/**
 * Reads the keys of {@link ClusterBuilder#seedResource}. The YAML parser is the one in the embedded jar, which has only the
 * classes that the server uses.
 */
final class SeedResource {
    private static final int MAX_BYTES = 128 << 20;
    private static final int MAX_DEPTH = 100;
    private static final String TOO_DEEP = "has maps that are nested more than " + MAX_DEPTH + " deep";

    /** Aliases and long parents multiply the text of nested maps. */
    private static final int MAX_EXPANDED_CHARS = 16 << 20;

    private final String name;
    private final Map<ByteString, ByteString> entries = new HashMap<>();
    private long expandedChars;

    private SeedResource(String name) {
        this.name = name;
    }

    static Map<ByteString, ByteString> read(String name, ClassLoader loader) {
        SeedResource resource = new SeedResource(name);
        try (InputStream in = loader.getResourceAsStream(name.replaceFirst("^/", ""))) {
            if (in == null) {
                throw resource.invalid("is not on the class path");
            }
            switch (name.substring(Math.max(0, name.lastIndexOf('.'))).toLowerCase(Locale.ROOT)) {
                case ".properties" -> resource.readProperties(UserInput.text(in, MAX_BYTES));
                case ".yaml", ".yml" -> resource.readYaml(UserInput.text(in, MAX_BYTES));
                default -> throw resource.invalid("must end in .properties, .yaml or .yml");
            }
        } catch (UserInput.InvalidException e) {
            throw resource.invalid("is " + e.getMessage());
        } catch (StackOverflowError e) { // the parser has no limit of its own
            throw resource.invalid(TOO_DEEP);
        } catch (IOException e) {
            throw new UncheckedIOException("cannot read the seed resource " + name, e);
        } catch (YamlEngineException | ExportFormatException e) {
            throw new IllegalArgumentException("the seed resource " + name + " is malformed: " + e.getMessage(), e);
        }
        return resource.entries;
    }

    private void readProperties(String text) throws IOException {
        Properties properties = new Properties();
        try {
            properties.load(new StringReader(text));
        } catch (IllegalArgumentException e) {
            throw invalid("is malformed: a backslash starts an invalid Unicode escape; double the backslash");
        }
        properties.stringPropertyNames().forEach(key -> put(key, properties.getProperty(key, "")));
    }

    private void readYaml(String text) throws IOException {
        if (ExportReader.hasHeader(text)) {
            readExport(new ByteArrayInputStream(text.getBytes(StandardCharsets.UTF_8)));
        } else {
            readNestedMaps(text);
        }
    }

    private void readExport(InputStream in) throws IOException {
        ExportReader reader = new ExportReader(in, Integer.MAX_VALUE);
        Map<ByteString, Long> lines = new HashMap<>();
        for (ExportReader.Entry entry = reader.next(); entry != null; entry = reader.next()) {
            Long earlierLine = lines.put(entry.key(), entry.line());
            if (earlierLine != null) {
                throw ExportFormatException.duplicateKey(entry.line(), earlierLine);
            }
            entries.put(entry.key(), entry.value());
        }
    }

    private void readNestedMaps(String text) {
        LoadSettings settings = LoadSettings.builder()
                .setLabel(name)
                .setCodePointLimit(MAX_EXPANDED_CHARS)
                .setSchema(new FailsafeSchema())
                .build();
        Iterator<Node> documents =
                new Compose(settings).composeAllFromString(text).iterator();
        if (!documents.hasNext()) {
            return;
        }
        if (!(documents.next() instanceof MappingNode root)) {
            throw invalid("is not a map");
        }
        if (documents.hasNext()) {
            throw invalid("has more than one document");
        }
        addAll("", root, new HashSet<>());
    }

    /** @param enclosing the maps that contain this one, to which an alias could lead back */
    private void addAll(String parent, MappingNode map, Set<Node> enclosing) {
        if (!enclosing.add(map)) {
            throw invalid("is malformed: " + parent + " contains itself");
        }
        if (enclosing.size() > MAX_DEPTH) {
            throw invalid(TOO_DEEP);
        }
        for (NodeTuple entry : map.getValue()) {
            ScalarNode part = (ScalarNode) entry.getKeyNode(); // the parser rejects other keys
            if (part.isPlain() && part.getValue().equals("<<")) {
                throw invalid("has a merge key (<<), which is not supported");
            }
            String key = join(parent, part.getValue());
            expandedChars += key.length()
                    + (entry.getValueNode() instanceof ScalarNode text
                            ? text.getValue().length()
                            : 0);
            if (expandedChars > MAX_EXPANDED_CHARS) {
                throw invalid("expands to more than " + MAX_EXPANDED_CHARS + " characters");
            }
            if (entry.getValueNode() instanceof MappingNode nested) {
                addAll(key, nested, enclosing);
            } else if (!(entry.getValueNode() instanceof ScalarNode value)) {
                throw invalid("is malformed: " + key + " is a list; write its value as text");
            } else if (!put(key, value.getValue())) {
                throw invalid("is malformed: " + key + " is set twice");
            }
        }
        enclosing.remove(map);
    }

    /** Returns whether the key is new. */
    private boolean put(String key, String value) {
        return entries.put(ByteString.copyFromUtf8(key), ByteString.copyFromUtf8(value)) == null;
    }

    private static String join(String parent, String part) {
        return parent.isEmpty() ? part : parent.replaceFirst("/\\z", "") + "/" + part.replaceFirst("^/", "");
    }

    private IllegalArgumentException invalid(String reason) {
        return new IllegalArgumentException("the seed resource " + name + " " + reason);
    }
}
