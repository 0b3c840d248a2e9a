/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A base or a delta, identified by what its file names say about the content:
 *
 * <pre>
 *   HISTORY/EPOCH/TO-FROM-REVISION-MILLIS-KEY-NONCE-PART.delta        the last part
 *   HISTORY/EPOCH/TO-FROM-REVISION-MILLIS-KEY-NONCE-PART.delta.part   earlier parts, from 0
 * </pre>
 *
 * @param history the name of the top directory, which is the first epoch that the first uploader knew
 * @param epoch the epoch of the entry at {@code to}
 * @param isBase whether it holds the whole state at {@code to}, or else the changes after {@code from}
 * @param from a Raft index; in a base the same as {@code to}
 * @param to the Raft index of the last entry that it includes
 * @param revision the revision at {@code to}
 * @param millis the time of the last change, or of the upload if it is a base or empty
 * @param keyId identifies the encryption key; 0 for none
 * @param nonce random, so that no upload overwrites another; in a {@linkplain #isResume resume delta}, the low 32 bits
 *     of the epoch
 */
public record Upload(
        long history,
        long epoch,
        boolean isBase,
        long from,
        long to,
        long revision,
        long millis,
        int keyId,
        int nonce) {
    private static final Pattern NAME =
            Pattern.compile("(H{16})/(H{16})/([0-9]{15})-(N)-(N)-(N)-(H{8})-(H{8})-([0-9]{6})\\.(base|delta)(\\.part)?"
                    .replace("H", "[0-9a-f]")
                    .replace("N", "0|[1-9][0-9]{0,14}"));

    /** One file of an upload. */
    record Part(Upload upload, int number, boolean isLast) {
        /** Returns null for a file that is not part of an archive. */
        static @Nullable Part parse(String name) {
            Matcher fields = NAME.matcher(name);
            if (!fields.matches()) {
                return null;
            }
            Upload upload = new Upload(
                    HexFormat.fromHexDigitsToLong(fields.group(1)),
                    HexFormat.fromHexDigitsToLong(fields.group(2)),
                    fields.group(10).equals("base"),
                    Long.parseLong(fields.group(4)),
                    Long.parseLong(fields.group(3)),
                    Long.parseLong(fields.group(5)),
                    Long.parseLong(fields.group(6)),
                    HexFormat.fromHexDigits(fields.group(7)),
                    HexFormat.fromHexDigits(fields.group(8)));
            return new Part(upload, Integer.parseInt(fields.group(9)), fields.group(11) == null);
        }

        String name() {
            return String.format(
                    Locale.ROOT,
                    "%016x/%016x/%015d-%d-%d-%d-%08x-%08x-%06d.%s%s",
                    upload.history,
                    upload.epoch,
                    upload.to,
                    upload.from,
                    upload.revision,
                    upload.millis,
                    upload.keyId,
                    upload.nonce,
                    number,
                    upload.isBase ? "base" : "delta",
                    isLast ? "" : ".part");
        }
    }

    /** Returns whether a member has added this delta when it restored itself at start. It changes no data. */
    boolean isResume() {
        return !isBase && nonce == (int) epoch;
    }

    /** Returns the revision and the time at its end, for messages. */
    public String describe() {
        return "revision " + revision + " (" + endTime() + ")";
    }

    /**
     * Returns the earliest restore time that includes all changes of this upload. This is one millisecond after its
     * time, because the time of a {@link RestoreTarget} is exclusive.
     */
    public String endTime() {
        return formatTime(millis + 1);
    }

    static String formatTime(long millis) {
        return DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSXXX", Locale.ROOT)
                .format(Instant.ofEpochMilli(millis).atZone(ZoneId.systemDefault()));
    }
}
