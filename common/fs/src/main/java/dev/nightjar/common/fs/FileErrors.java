/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.common.fs;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;

/** Interprets the JDK's file exceptions. Thread-safe. */
public final class FileErrors {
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
            default -> message == null ? failure.toString() : message;
        };
    }

    /** Returns whether the failure is {@code ENOSPC} or {@code EDQUOT}, which the JDK reports only as text. */
    public static boolean isOutOfSpace(IOException failure) {
        String message = String.valueOf(failure.getMessage());
        return message.contains("No space left on device") || message.contains("Disk quota exceeded");
    }
}
