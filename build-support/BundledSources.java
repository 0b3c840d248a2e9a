/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Writes the sources jar of a shaded jar: this project's sources of every package in it, under the relocated names and
 * with the same line numbers.
 *
 * <p>The shade plugin's own sources jar would download the sources of every bundled library, and would not rewrite a
 * {@code package} statement for a pattern that ends in a dot.
 *
 * <p>The arguments are the project's root, the shaded jar, the timestamp of the entries, and the values of the properties
 * {@code nightjar.relocated} and {@code nightjar.relocated.slf4j}.
 */
public final class BundledSources {
    /** Matches the relocations of the published POM, except those that are regular expressions. */
    private static final Pattern RELOCATION =
            Pattern.compile("<pattern>([\\w.]+?)\\.?</pattern>\\s*<shadedPattern>(.+?)\\.?</shadedPattern>");

    private BundledSources() {}

    public static void main(String[] arguments) throws IOException {
        Path root = Path.of(arguments[0]);
        String jar = arguments[1];
        String pom = Files.readString(root.resolve("build-support/published/pom.xml"))
                .replace("${nightjar.relocated}", arguments[3])
                .replace("${nightjar.relocated.slf4j}", arguments[4]);
        Map<String, String> relocated = new HashMap<>();
        Map<String, String> original = new HashMap<>();
        RELOCATION.matcher(pom).results().forEach(found -> {
            relocated.put(found.group(1), found.group(2));
            original.put(found.group(2), found.group(1));
        });
        UnaryOperator<String> relocate = renamer(relocated);
        UnaryOperator<String> restore = renamer(original);

        Map<String, String> files = new TreeMap<>();
        files.put("META-INF/LICENSE", Files.readString(root.resolve("LICENSE")));
        List<Path> sourceRoots = sourceRoots(root);
        for (String name : packages(jar)) {
            for (Path sourceRoot : sourceRoots) {
                for (Path file : list(sourceRoot.resolve(restore.apply(name).replace('.', '/')))) {
                    if (file.toString().endsWith(".java")) {
                        String path = name.replace('.', '/') + "/" + file.getFileName();
                        files.put(path, relocate.apply(Files.readString(file)));
                    }
                }
            }
        }
        write(Path.of(jar.replaceFirst("\\.jar$", "-sources.jar")), files, OffsetDateTime.parse(arguments[2]));
    }

    /** Returns a function that replaces the start of each qualified name in a text. */
    private static UnaryOperator<String> renamer(Map<String, String> prefixes) {
        Pattern pattern = Pattern.compile(prefixes.keySet().stream()
                .map(Pattern::quote)
                .collect(Collectors.joining("|", "(?<![\\w.])(?:", ")\\b")));
        return text -> pattern.matcher(text).replaceAll(found -> prefixes.get(found.group()));
    }

    private static List<String> packages(String jar) throws IOException {
        try (ZipFile zip = new ZipFile(jar)) {
            return zip.stream()
                    .map(ZipEntry::getName)
                    .filter(name -> name.endsWith(".class"))
                    .map(name -> name.substring(0, name.lastIndexOf('/')).replace('/', '.'))
                    .distinct()
                    .toList();
        }
    }

    private static List<Path> sourceRoots(Path root) throws IOException {
        List<Path> roots = new ArrayList<>();
        for (String group : List.of("common", "server", "libraries")) {
            for (Path module : list(root.resolve(group))) {
                if (Files.exists(module.resolve("pom.xml"))) { // a renamed module leaves its target directory behind
                    roots.add(module.resolve("src/main/java"));
                    roots.addAll(list(module.resolve("target/generated-sources")));
                }
            }
        }
        return roots;
    }

    private static List<Path> list(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.sorted().toList();
        }
    }

    private static void write(Path jar, Map<String, String> files, OffsetDateTime time) throws IOException {
        try (OutputStream out = Files.newOutputStream(jar);
                ZipOutputStream zip = new ZipOutputStream(out)) {
            for (Map.Entry<String, String> file : files.entrySet()) {
                ZipEntry entry = new ZipEntry(file.getKey());
                entry.setTimeLocal(time.toLocalDateTime());
                zip.putNextEntry(entry);
                zip.write(file.getValue().getBytes(StandardCharsets.UTF_8));
            }
        }
    }
}
