/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.server.http;

import java.io.ByteArrayInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.Properties;

/**
 * A static file of the web console. The class path resource {@value #INDEX} lists all of them.
 *
 * @param entityTag a quoted hash of the content
 */
record ConsoleFile(String contentType, byte[] content, String entityTag) {

    private static final String DIRECTORY = "/dev/nightjar/console/";
    private static final String INDEX = DIRECTORY + "files.properties";
    private static final int TAG_BYTES = 12;

    /** Reads the files from the class path and returns them by their path below {@link ConsoleHandler#PATH}. */
    static Map<String, ConsoleFile> loadAll() {
        try {
            Properties index = new Properties();
            index.load(new ByteArrayInputStream(read(INDEX)));
            Map<String, ConsoleFile> files = new HashMap<>();
            for (String name : index.stringPropertyNames()) {
                String webJarPath = index.getProperty(name, "");
                byte[] content =
                        read(webJarPath.isEmpty() ? DIRECTORY + name : "/META-INF/resources/webjars/" + webJarPath);
                files.put(name, new ConsoleFile(contentTypeOf(name), content, entityTagOf(content)));
            }
            return Map.copyOf(files);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static byte[] read(String resource) throws IOException {
        try (InputStream in = ConsoleFile.class.getResourceAsStream(resource)) {
            if (in == null) {
                throw new FileNotFoundException(resource + " is not on the class path");
            }
            return in.readAllBytes();
        }
    }

    private static String contentTypeOf(String name) {
        return switch (name.substring(name.lastIndexOf('.') + 1)) {
            case "css" -> "text/css; charset=utf-8";
            case "html" -> "text/html; charset=utf-8";
            case "js" -> "text/javascript; charset=utf-8";
            case "json" -> "application/json";
            case "svg" -> "image/svg+xml";
            default -> throw new IllegalArgumentException("no content type for " + name);
        };
    }

    private static String entityTagOf(byte[] content) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(content);
            return '"' + HexFormat.of().formatHex(hash, 0, TAG_BYTES) + '"';
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every JVM has SHA-256", e);
        }
    }
}
