/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.util.List;

/** Interprets the JDK's file exceptions. Thread-safe. */
public final class FileErrors {
    private static final List<String> OUT_OF_SPACE = List.of(
            "No space left on device",
            "Disk quota exceeded", // glibc
            "Quota exceeded", // musl
            "Disc quota exceeded", // macOS
            "There is not enough space on the disk", // Windows: ERROR_DISK_FULL
            "The disk is full", // ERROR_HANDLE_DISK_FULL
            "the storage quota was exceeded"); // ERROR_DISK_QUOTA_EXCEEDED

    private static final String READ_ONLY_ADVICE =
            "; mount it writable, or under systemd create the directory, list it in ReadWritePaths= and restart";

    private FileErrors() {}

    /** Returns the path and the reason for an operator. Several exceptions state the reason only in their type. */
    public static String describe(IOException failure) {
        String message = failure.getMessage();
        return switch (failure) {
            case NoSuchFileException _ -> "no such file: " + message;
            case AccessDeniedException _ -> "permission denied: " + message;
            case FileAlreadyExistsException _ -> "file exists: " + message;
            case NotDirectoryException _ -> "not a directory: " + message;
            case DirectoryNotEmptyException _ -> "directory not empty: " + message;
            default -> message == null ? failure.toString() : withAdvice(message);
        };
    }

    /**
     * Appends advice to a message about a read-only file system. A service's sandbox can cause this error even on a
     * writable disk.
     */
    public static String withAdvice(String message) {
        return message.contains("Read-only file system") && !message.contains(READ_ONLY_ADVICE)
                ? message + READ_ONLY_ADVICE
                : message;
    }

    /**
     * Returns whether the failure means a full disk or an exceeded quota. The JDK reports that only as the operating
     * system's text, and only the English ones are recognized.
     */
    public static boolean isOutOfSpace(IOException failure) {
        String message = String.valueOf(failure.getMessage());
        return OUT_OF_SPACE.stream().anyMatch(message::contains);
    }
}
