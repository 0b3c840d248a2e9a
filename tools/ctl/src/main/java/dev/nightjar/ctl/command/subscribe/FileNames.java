/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.subscribe;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.nightjar.cli.text.Quoted;
import java.nio.charset.Charset;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Decides which keys can be file names. The limits are fixed, so that a key has the same fate in every directory. */
final class FileNames {

    /** The encoding of file names and arguments, which the JVM takes from the locale. */
    static final Charset CHARSET = Charset.forName(System.getProperty("sun.jnu.encoding"), UTF_8);

    /** The link to the published generation. */
    static final String DATA = "..data";

    /** The directory with the generations and the hook's own files. */
    static final String PRIVATE = "..nightjar";

    /** NAME_MAX of the usual file systems. */
    static final int MAX_SEGMENT_BYTES = 255;

    /** With {@link #MAX_SEGMENTS}, keeps the target of a link below 1,024 bytes, the limit of XFS and macOS. */
    static final int MAX_NAME_BYTES = 900;

    private static final int MAX_SEGMENTS = 32;

    private FileNames() {}

    /** Returns why a key without its prefix cannot be a relative path, or null if it can. */
    static @Nullable String objection(ByteString name) {
        if (name.isEmpty()) {
            return "nothing follows the prefix";
        }
        if (name.size() > MAX_NAME_BYTES) {
            return "it is longer than " + MAX_NAME_BYTES + " bytes";
        }
        if (!name.isValidUtf8()) {
            return "it is not valid UTF-8";
        }
        String text = name.toStringUtf8();
        if (text.contains("\0")) {
            return "it contains a NUL byte";
        }
        if (!CHARSET.equals(UTF_8) && text.length() != name.size()) {
            return "it is not ASCII, and the locale is not UTF-8";
        }
        String[] segments = text.split("/", -1);
        if (segments.length > MAX_SEGMENTS) {
            return "it has more than " + MAX_SEGMENTS + " segments";
        }
        if (segments[0].equals(DATA) || segments[0].equals(PRIVATE)) {
            return segments[0] + " is reserved";
        }
        for (String segment : segments) {
            if (segment.isEmpty()) {
                return "it has an empty segment";
            }
            if (segment.equals(".") || segment.equals("..")) {
                return "it has the segment " + Quoted.of(segment);
            }
            if (segment.getBytes(UTF_8).length > MAX_SEGMENT_BYTES) {
                return "it has a segment longer than " + MAX_SEGMENT_BYTES + " bytes";
            }
        }
        return null;
    }

    /** Returns a name of fixed length that stands for a relative path. */
    static String flatten(Path name) {
        return Hashing.sha256().hashString(name.toString(), UTF_8).toString();
    }
}
