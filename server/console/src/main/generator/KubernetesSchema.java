/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import io.kubernetes.client.proto.V1;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/**
 * Writes the fields of Kubernetes' protobuf messages to a JSON file, which the console's {@code objects.js} reads.
 * The build runs it, so that the server does not need the 13 MB of classes that contain the descriptors.
 */
public final class KubernetesSchema {
    /** The outer classes, each of which has the descriptor of one proto file. */
    private static final String OUTER_CLASS = "io/kubernetes/client/proto/\\w+\\.class";

    /** Sorted, so that the output is reproducible. */
    private final Map<String, String> messages = new TreeMap<>();

    public static void main(String[] args) throws Exception {
        KubernetesSchema schema = new KubernetesSchema();
        Path jar = Path.of(V1.class.getProtectionDomain().getCodeSource().getLocation().toURI());
        try (ZipFile library = new ZipFile(jar.toFile())) {
            for (String entry : library.stream().map(ZipEntry::getName).sorted().toList()) {
                if (entry.matches(OUTER_CLASS)) {
                    Class<?> outer = Class.forName(entry.replace(".class", "").replace('/', '.'));
                    schema.add(((FileDescriptor) outer.getMethod("getDescriptor").invoke(null)).getMessageTypes());
                }
            }
        }
        Path output = Path.of(args[0]);
        Files.createDirectories(output.getParent());
        Files.writeString(output, "{" + String.join(",\n", schema.messages.values()) + "}\n");
    }

    private void add(List<Descriptor> types) {
        for (Descriptor type : types) {
            String fields = type.getFields().stream().map(KubernetesSchema::field).collect(Collectors.joining(","));
            messages.put(type.getFullName(), "\"%s\":{%s}".formatted(type.getFullName(), fields));
            add(type.getNestedTypes());
        }
    }

    private static String field(FieldDescriptor field) {
        String type = field.getType() == FieldDescriptor.Type.MESSAGE
                ? field.getMessageType().getFullName()
                : field.getType().name().toLowerCase(Locale.ROOT);
        String collection = field.isMapField() ? ",\"map\"" : field.isRepeated() ? ",\"list\"" : "";
        return "\"%s\":[\"%s\",\"%s\"%s]".formatted(field.getNumber(), field.getName(), type, collection);
    }
}
