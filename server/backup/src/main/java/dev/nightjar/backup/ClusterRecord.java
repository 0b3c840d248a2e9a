/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import dev.nightjar.proto.etcdserverpb.Member;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * What an uploader knew about its cluster at one point. The file lists the voters, and its name holds the rest:
 *
 * <pre>
 *   HISTORY/EPOCH/INDEX-TERM-ID-PREVIOUS-ELAPSED-VOTERS.cluster
 * </pre>
 *
 * @param index a Raft index that had been applied
 * @param term the Raft term of the epoch
 * @param id random, and not 0
 * @param previousId the newest record that the uploader knew, or 0
 * @param elapsedMillis how long the uploader had known the previous record; see {@link ArchiveClock}
 * @param votersChecksum of the file's content, so that a listing shows whether the voters have changed
 */
record ClusterRecord(
        long history,
        long epoch,
        long index,
        long term,
        int id,
        int previousId,
        long elapsedMillis,
        int votersChecksum) {

    /** The order of the records of one lineage. */
    static final Comparator<ClusterRecord> ORDER =
            Comparator.comparingLong(ClusterRecord::index).thenComparingInt(ClusterRecord::id);

    private static final Pattern NAME =
            Pattern.compile("(H{16})/(H{16})/([0-9]{15})-(N)-(H{8})-(H{8})-(N)-(H{8})\\.cluster"
                    .replace("H", "[0-9a-f]")
                    .replace("N", "0|[1-9][0-9]{0,14}"));

    /** Returns null for any other file. */
    static @Nullable ClusterRecord parse(String name) {
        Matcher fields = NAME.matcher(name);
        return !fields.matches()
                ? null
                : new ClusterRecord(
                        HexFormat.fromHexDigitsToLong(fields.group(1)),
                        HexFormat.fromHexDigitsToLong(fields.group(2)),
                        Long.parseLong(fields.group(3)),
                        Long.parseLong(fields.group(4)),
                        HexFormat.fromHexDigits(fields.group(5)),
                        HexFormat.fromHexDigits(fields.group(6)),
                        Long.parseLong(fields.group(7)),
                        HexFormat.fromHexDigits(fields.group(8)));
    }

    String name() {
        return String.format(
                Locale.ROOT,
                "%016x/%016x/%015d-%d-%08x-%08x-%d-%08x.cluster",
                history,
                epoch,
                index,
                term,
                id,
                previousId,
                elapsedMillis,
                votersChecksum);
    }

    /** Returns the content of a file: a line for each voter, with its peer URLs. */
    static byte[] encode(List<Member> members) {
        return members.stream()
                .filter(member -> !member.getIsLearner())
                .map(member -> String.join(",", member.getPeerURLsList()) + "\n")
                .sorted()
                .collect(Collectors.joining())
                .getBytes(StandardCharsets.UTF_8);
    }

    static int checksum(byte[] content) {
        CRC32C crc = new CRC32C();
        crc.update(content);
        return (int) crc.getValue();
    }
}
