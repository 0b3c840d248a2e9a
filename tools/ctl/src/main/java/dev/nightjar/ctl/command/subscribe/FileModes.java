/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.fs.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;

/**
 * The permissions of {@code --mode}, which apply regardless of the umask.
 *
 * @param file the mode of files; directories get the read and execute bits where it has a read bit
 */
record FileModes(int file) {
    private static final String MODE = "unix:mode";

    /** Kubernetes sets this bit on a volume, so that new files belong to the pod's {@code fsGroup}. */
    private static final int SET_GROUP_ID = 02000;

    static FileModes parse(String octal) {
        if (!octal.matches("0?[4-7][0-7]{2}")) {
            throw CtlException.badArguments(
                    "--mode needs octal permissions that let the owner read, such as 0640, not " + Quoted.of(octal));
        }
        return new FileModes(Integer.parseInt(octal, 8));
    }

    void createFile(Path path, ByteString content) throws IOException {
        try (FileChannel channel = OwnerOnlyFiles.open(path, CREATE_NEW, WRITE)) {
            content.writeTo(Channels.newOutputStream(channel));
        }
        Files.setAttribute(path, MODE, file);
    }

    boolean isSetOn(Path path) throws IOException {
        return (mode(path) & 07777) == file;
    }

    void createDirectory(Path path) throws IOException {
        OwnerOnlyFiles.createDirectories(path);
        setOnDirectory(path);
    }

    /** Creates the directories of an absolute path that are missing. */
    void createDirectories(Path path) throws IOException {
        if (!Files.isDirectory(path)) {
            createDirectories(Objects.requireNonNull(path.getParent()));
            if (!Files.isDirectory(path)) { // it may end with a dot
                createDirectory(path);
            }
        }
    }

    void setOnDirectory(Path path) throws IOException {
        int current = mode(path) & 07777;
        int readers = file & 0044;
        int wanted = (current & SET_GROUP_ID) | 0700 | readers | (readers >> 2);
        if (current != wanted) {
            Files.setAttribute(path, MODE, wanted);
        }
    }

    private static int mode(Path path) throws IOException {
        return (Integer) Files.getAttribute(path, MODE, NOFOLLOW_LINKS);
    }
}
