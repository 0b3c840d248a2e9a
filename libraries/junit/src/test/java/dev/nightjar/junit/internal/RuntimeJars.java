/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit.internal;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/** Small jars in the format of {@code nightjar-runtime}. */
final class RuntimeJars {
    static final Map<String, String> FILES = Map.of(
            "bin/java", "launcher",
            "bin/java.exe", "launcher",
            "lib/jspawnhelper", "helper",
            "lib/modules", "classes",
            "legal/java.base/A NOTICE", "");

    private RuntimeJars() {}

    static Path write(Path directory, String platform, Map<String, String> files) throws IOException {
        StringBuilder index = new StringBuilder(platform + "\n");
        Map<String, String> resources = new HashMap<>();
        new TreeMap<>(files).forEach((path, text) -> {
            String mode = path.matches("bin/.*|lib/jspawnhelper") ? "x" : "-";
            index.append(text.hashCode() + " " + text.length() + " " + mode + " " + path + "\n");
            resources.put(platform + "/" + path, text);
        });
        resources.put("runtime.index", index.toString());
        Path jar = Files.createTempFile(directory, "runtime +%", ".jar");
        try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(jar))) {
            for (Map.Entry<String, String> resource : resources.entrySet()) {
                zip.putNextEntry(new ZipEntry("META-INF/nightjar/" + resource.getKey()));
                zip.write(resource.getValue().getBytes(StandardCharsets.UTF_8));
            }
        }
        return jar;
    }

    /** Returns a class loader that does not see the real runtime on the class path of these tests. */
    static URLClassLoader loader(Path... jars) throws IOException {
        URL[] urls = new URL[jars.length];
        for (int i = 0; i < jars.length; i++) {
            urls[i] = jars[i].toUri().toURL();
        }
        return new URLClassLoader(urls, ClassLoader.getPlatformClassLoader());
    }
}
