/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassFileVersion;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassModel;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeTransform;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.stream.Stream;

/**
 * Upgrades the Java 5 class files of a package in a jar to the format of Java 7, which adds stack maps. The instructions
 * stay the same. Arguments: the jar, and the package's directory in it.
 *
 * <p>picocli is compiled for Java 5. The AOT cache of Java 25 excludes such classes, and every class that extends them or
 * needs them for its verification, so they would be loaded and verified at each start.
 */
public final class UpgradeClassFiles {
    private static final ClassTransform UPGRADE = ClassTransform.transformingMethodBodies(CodeTransform.ACCEPT_ALL)
            .andThen((builder, element) -> builder.with(
                    element instanceof ClassFileVersion ? ClassFileVersion.of(ClassFile.JAVA_7_VERSION, 0) : element));

    private UpgradeClassFiles() {}

    public static void main(String[] arguments) throws IOException {
        Path jar = Path.of(arguments[0]);
        // The loader is closed first, because Windows cannot replace an open jar.
        try (FileSystem entries = FileSystems.newFileSystem(jar);
                var loader = new URLClassLoader(new URL[] {jar.toUri().toURL()})) {
            var format = ClassFile.of(
                    ClassFile.ClassHierarchyResolverOption.of(ClassHierarchyResolver.ofClassLoading(loader)));
            for (Path file : classFiles(entries.getPath(arguments[1]))) {
                upgrade(file, format);
            }
        }
    }

    private static List<Path> classFiles(Path directory) throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            return files.filter(file -> file.toString().endsWith(".class")).toList();
        }
    }

    private static void upgrade(Path file, ClassFile format) throws IOException {
        ClassModel model = format.parse(file);
        if (model.majorVersion() >= ClassFile.JAVA_6_VERSION) {
            return;
        }
        byte[] upgraded = format.transformClass(model, UPGRADE);
        List<VerifyError> errors = format.verify(upgraded);
        if (!errors.isEmpty()) {
            throw new IllegalStateException("cannot upgrade " + file + ": " + errors);
        }
        FileTime modified = Files.getLastModifiedTime(file);
        Files.write(file, upgraded);
        Files.setLastModifiedTime(file, modified); // keeps the jar reproducible
    }
}
