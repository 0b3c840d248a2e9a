/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import com.google.protobuf.ByteString;
import dev.nightjar.clientcore.export.ExportFormatException;
import dev.nightjar.clientcore.export.ExportReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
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
    private final String name;
    private final Map<ByteString, ByteString> entries = new HashMap<>();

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
                case ".properties" -> resource.readProperties(in);
                case ".yaml", ".yml" -> resource.readYaml(in.readAllBytes());
                default -> throw resource.invalid("must end in .properties, .yaml or .yml");
            }
        } catch (IOException e) {
            throw new UncheckedIOException("cannot read the seed resource " + name, e);
        } catch (YamlEngineException | ExportFormatException e) {
            throw new IllegalArgumentException("the seed resource " + name + " is malformed: " + e.getMessage(), e);
        }
        return resource.entries;
    }

    private void readProperties(InputStream in) throws IOException {
        Properties properties = new Properties();
        try {
            CharBuffer text = StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(in.readAllBytes()));
            properties.load(new StringReader(text.toString().replaceFirst("^\\x{FEFF}", ""))); // a byte order mark
        } catch (CharacterCodingException e) {
            throw invalid("is not in UTF-8");
        }
        properties.stringPropertyNames().forEach(key -> put(key, properties.getProperty(key, "")));
    }

    private void readYaml(byte[] content) throws IOException {
        InputStream in = new ByteArrayInputStream(content);
        if (ExportReader.hasHeader(new String(content, StandardCharsets.UTF_8))) {
            readExport(in);
        } else {
            readNestedMaps(in);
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

    private void readNestedMaps(InputStream in) {
        LoadSettings settings = LoadSettings.builder()
                .setLabel(name)
                .setSchema(new FailsafeSchema())
                .build();
        Iterator<Node> documents =
                new Compose(settings).composeAllFromInputStream(in).iterator();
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
        for (NodeTuple entry : map.getValue()) {
            ScalarNode part = (ScalarNode) entry.getKeyNode(); // the parser rejects other keys
            if (part.isPlain() && part.getValue().equals("<<")) {
                throw invalid("has a merge key (<<), which is not supported");
            }
            String key = join(parent, part.getValue());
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
