/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.io.ByteArrayInputStream;
import java.nio.charset.CharacterCodingException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Compose;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;
import org.snakeyaml.engine.v2.schema.FailsafeSchema;

/**
 * A YAML or JSON mapping with the lookup rules of etcd's parser: keys are case-insensitive, the last duplicate wins,
 * merge keys ({@code <<}) are followed, and a null value is the same as a missing key. Scalars are left as text,
 * whatever their tag.
 */
final class YamlMapping {

    private static final YamlMapping EMPTY = new YamlMapping(List.of());
    private static final Set<String> NULLS = Set.of("", "~", "null", "Null", "NULL");
    private static final String MERGE_KEY = "<<";

    /** The entries, including merged ones, in descending order of precedence. */
    private final List<NodeTuple> entries;

    private YamlMapping(List<NodeTuple> entries) {
        this.entries = entries;
    }

    /** Parses the first document of the input, which is UTF-8 unless it starts with another byte order mark. */
    static YamlMapping parse(byte[] input) throws ConfigException {
        Node root;
        try {
            Compose compose = new Compose(
                    LoadSettings.builder().setSchema(new FailsafeSchema()).build());
            Iterator<Node> documents = compose.composeAllFromInputStream(new ByteArrayInputStream(input))
                    .iterator();
            root = documents.hasNext() ? documents.next() : null;
        } catch (MarkedYamlEngineException e) {
            Optional<Integer> line = e.getProblemMark().map(mark -> mark.getLine() + 1);
            throw new ConfigException("yaml: line " + line.orElse(1) + ": " + e.getProblem());
        } catch (StackOverflowError e) {
            throw new ConfigException("yaml: nesting is too deep");
        } catch (YamlEngineException e) {
            boolean badEncoding = e.getCause() instanceof CharacterCodingException;
            throw new ConfigException("yaml: " + (badEncoding ? "the text is not valid UTF-8" : e.getMessage()));
        }
        if (root == null || isNull(root)) {
            return EMPTY;
        }
        if (root instanceof MappingNode mapping) {
            return of(mapping);
        }
        throw new ConfigException("yaml: expected a mapping at the top level");
    }

    /** Returns the mapping under a key, which is empty if the key is missing. */
    YamlMapping mapping(String key) throws ConfigException {
        Node value = find(key);
        if (value instanceof MappingNode mapping) {
            return of(mapping);
        }
        if (value == null || text(value, key).isEmpty()) {
            return EMPTY;
        }
        throw new ConfigException("invalid " + key);
    }

    /**
     * Returns the elements of the sequence under a key, or null if there is no sequence. Empty elements are left out.
     */
    @Nullable
    List<String> sequence(String key) throws ConfigException {
        if (!(find(key) instanceof SequenceNode sequence)) {
            return null;
        }
        List<String> elements = new ArrayList<>();
        for (Node element : sequence.getValue()) {
            if (!isNull(element) && !text(element, key).isEmpty()) {
                elements.add(text(element, key));
            }
        }
        return elements;
    }

    /** Returns the scalar under a key, or null if the key is missing. */
    @Nullable
    String scalar(String key) throws ConfigException {
        Node value = find(key);
        return value == null ? null : text(value, key);
    }

    /** Returns the keys that have a value. */
    Set<String> keys() {
        Set<String> keys = new LinkedHashSet<>();
        for (NodeTuple entry : entries) {
            if (entry.getKeyNode() instanceof ScalarNode name && !isNull(entry.getValueNode())) {
                keys.add(name.getValue());
            }
        }
        return keys;
    }

    private @Nullable Node find(String key) {
        Node value = findFirst(key::equals);
        return value != null ? value : findFirst(name -> name.equalsIgnoreCase(key) && !name.equals(key));
    }

    private @Nullable Node findFirst(Predicate<String> matches) {
        for (NodeTuple entry : entries) {
            if (entry.getKeyNode() instanceof ScalarNode name && matches.test(name.getValue())) {
                return isNull(entry.getValueNode()) ? null : entry.getValueNode();
            }
        }
        return null;
    }

    private static YamlMapping of(MappingNode mapping) throws ConfigException {
        List<NodeTuple> entries = new ArrayList<>();
        collect(mapping, entries, new HashSet<>());
        return new YamlMapping(entries);
    }

    /** Visits each node once, because aliases can form cycles and can repeat a mapping exponentially often. */
    private static void collect(Node source, List<NodeTuple> entries, Set<Node> visited) throws ConfigException {
        if (!visited.add(source)) {
            return;
        }
        if (source instanceof SequenceNode sequence) {
            for (Node element : sequence.getValue()) {
                collect(element, entries, visited);
            }
        } else if (source instanceof MappingNode mapping) {
            for (NodeTuple entry : mapping.getValue().reversed()) {
                if (entry.getKeyNode() instanceof ScalarNode name
                        && name.isPlain()
                        && name.getValue().equals(MERGE_KEY)) {
                    collect(entry.getValueNode(), entries, visited);
                } else {
                    entries.add(entry);
                }
            }
        } else {
            throw new ConfigException("yaml: the value of " + MERGE_KEY + " must be a mapping or a list of mappings");
        }
    }

    private static boolean isNull(Node node) {
        return node instanceof ScalarNode scalar && scalar.isPlain() && NULLS.contains(scalar.getValue());
    }

    private static String text(Node node, String key) throws ConfigException {
        if (node instanceof ScalarNode scalar) {
            return scalar.getValue();
        }
        throw new ConfigException("invalid " + key);
    }
}
