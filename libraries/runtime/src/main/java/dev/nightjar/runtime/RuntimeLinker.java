/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.runtime;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.spi.ToolProvider;
import java.util.stream.Stream;

/**
 * Links a runtime from the JDK that runs the build, and lays it out as the resources that {@code RuntimeArtifact} in
 * {@code libraries/junit} reads:
 *
 * <ul>
 *   <li>{@code META-INF/nightjar/PLATFORM/} holds the files of the runtime.
 *   <li>{@code META-INF/nightjar/runtime.index} names the platform in its first line. Each other line describes a file:
 *       its SHA-256, its size in bytes, {@code x} if it is executable or else {@code -}, and its path.
 * </ul>
 */
public final class RuntimeLinker {
    /** {@code JarContentsTest} compares these with what the jars refer to. The DNS provider is loaded by name. */
    private static final String MODULES = "java.base,java.logging,java.management,java.naming,java.net.http,"
            + "jdk.jfr,jdk.management,jdk.naming.dns,jdk.net,jdk.unsupported";

    private RuntimeLinker() {}

    /** @param arguments the platform's classifier, and the directory to replace with the contents of the jar */
    public static void main(String[] arguments) throws IOException, NoSuchAlgorithmException {
        String platform = arguments[0];
        Path contents = Path.of(arguments[1]);
        Path metaInf = contents.resolve("META-INF");
        Path image = metaInf.resolve("nightjar").resolve(platform);

        List<Path> previous = Files.exists(contents) ? walk(contents) : List.of();
        for (int i = previous.size() - 1; i >= 0; i--) {
            Files.delete(previous.get(i));
        }
        link(image);
        Files.writeString(image.resolveSibling("runtime.index"), index(platform, image));
        Files.writeString(metaInf.resolve("NOTICE"), notice(platform));
        // The names differ, so that the jars of several platforms can be on one module path.
        Files.writeString(
                metaInf.resolve("MANIFEST.MF"),
                "Automatic-Module-Name: dev.nightjar.runtime." + platform.replace('-', '_') + "\n");
    }

    private static void link(Path image) throws IOException {
        String[] arguments = {
            "--add-modules=" + MODULES,
            "--no-header-files",
            "--no-man-pages",
            "--strip-java-debug-attributes",
            "--output=" + image
        };
        StringWriter output = new StringWriter();
        PrintWriter writer = new PrintWriter(output);
        ToolProvider jlink = ToolProvider.findFirst("jlink").orElse(null);
        if (jlink == null || jlink.run(writer, writer, arguments) != 0) {
            throw new IOException("The JDK in " + System.getProperty("java.home") + " cannot run jlink. Use another"
                    + " JDK, or pass -Dnightjar.runtime.skip to leave out nightjar-runtime.\n" + output);
        }
        // jlink writes duplicate legal notices as symbolic links, which a class loader cannot follow in a jar.
        for (Path file : walk(image)) {
            if (Files.isSymbolicLink(file)) {
                Path target = file.toRealPath();
                Files.copy(target, file, StandardCopyOption.REPLACE_EXISTING);
            }
        }
    }

    private static String index(String platform, Path image) throws IOException, NoSuchAlgorithmException {
        StringBuilder index = new StringBuilder(platform + "\n");
        for (Path file : walk(image)) {
            if (Files.isRegularFile(file)) {
                byte[] bytes = Files.readAllBytes(file);
                String hash = HexFormat.of()
                        .formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
                String mode = Files.isExecutable(file) ? "x" : "-";
                String path = image.relativize(file).toString().replace('\\', '/');
                index.append(hash + " " + bytes.length + " " + mode + " " + path + "\n");
            }
        }
        return index.toString();
    }

    private static String notice(String platform) {
        return """
                This jar contains a subset of the modules of OpenJDK %s, as built by %s.
                It is licensed under the GNU General Public License, version 2, with the Classpath Exception.
                The license and the notices of third parties are in META-INF/nightjar/%s/legal.
                The source code is available from the vendor: %s
                """.formatted(
                Runtime.version(), System.getProperty("java.vendor"), platform, System.getProperty("java.vendor.url"));
    }

    /** Returns a directory and all that it contains, with each directory before its contents. */
    private static List<Path> walk(Path directory) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            return files.sorted().toList();
        }
    }
}
