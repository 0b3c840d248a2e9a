/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.upgrade;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * Encodes a tree of files as text. Stateless.
 *
 * <pre>
 *   directory PATH
 *   file PATH SIZE       followed by indented lines: the content without its trailing zeros, as gzip in base64
 *   copy PATH ORIGINAL   has the content of an earlier file
 * </pre>
 */
final class PackedFiles {
    private static final Base64.Encoder LINES = Base64.getMimeEncoder(116, new byte[] {'\n'});

    private PackedFiles() {}

    /** Encodes these files and directories of {@code root}. */
    static String pack(Path root, List<String> names) throws IOException {
        StringBuilder text = new StringBuilder();
        Map<String, Path> originals = new HashMap<>();
        for (String name : names) {
            try (Stream<Path> tree = Files.walk(root.resolve(name))) {
                for (Path file : tree.filter(PackedFiles::holdsData).sorted().toList()) {
                    Path path = root.relativize(file);
                    if (Files.isDirectory(file)) {
                        text.append("directory %s\n".formatted(path));
                        continue;
                    }
                    String content = Files.size(file) + "\n" + encode(Files.readAllBytes(file));
                    Path original = originals.putIfAbsent(content, path);
                    text.append(
                            original == null || Files.size(file) == 0
                                    ? "file %s %s".formatted(path, content)
                                    : "copy %s %s\n".formatted(path, original));
                }
            }
        }
        return text.toString();
    }

    /** A member recreates these files. Its disk reserve has 16 MiB of random bytes, and a lock names its machine. */
    private static boolean holdsData(Path file) {
        return !file.endsWith("reserve") && !file.endsWith("LOCK");
    }

    private static String encode(byte[] content) throws IOException {
        int length = content.length;
        while (length > 0 && content[length - 1] == 0) {
            length--;
        }
        if (length == 0) {
            return "";
        }
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (OutputStream out = new GZIPOutputStream(compressed)) {
            out.write(content, 0, length);
        }
        return LINES.encodeToString(compressed.toByteArray()).indent(2);
    }

    static void unpack(String text, Path root) throws IOException {
        for (String entry : text.split("\n(?! )", 0)) {
            String[] words = entry.split("\\s+", 4);
            Path path = root.resolve(words[1]);
            switch (words[0]) {
                case "directory" -> Files.createDirectories(path);
                case "file" -> write(path, Long.parseLong(words[2]), words.length > 3 ? words[3] : "");
                case "copy" -> Files.copy(root.resolve(words[2]), path);
                default -> throw new IOException("unknown entry: " + entry);
            }
        }
    }

    private static void write(Path path, long size, String encoded) throws IOException {
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
            if (!encoded.isEmpty()) {
                byte[] compressed = Base64.getMimeDecoder().decode(encoded);
                try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(compressed))) {
                    file.write(in.readAllBytes());
                }
            }
            file.setLength(size);
        }
    }
}
