/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.history;

import com.google.protobuf.ByteString;
import dev.nightjar.cli.Moment;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import dev.nightjar.proto.mvccpb.KeyValue;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Ties an import to its dry run. Not thread-safe.
 *
 * <p>A revision shows which of the planned keys have been put since. That a key has been deleted since shows only in the
 * history, which may be compacted before a review ends, and a revision does not name its cluster. So a dry run also gives
 * a digest of the cluster's ID and of the plan with its old and new values, which needs no history.
 */
final class Review implements AutoCloseable {
    private static final int DIGEST_CHARACTERS = 16;
    private static final Pattern MARK = Pattern.compile("([1-9]\\d{0,17})(?:-([0-9a-f]{" + DIGEST_CHARACTERS + "}))?");

    /** The value of {@code --reviewed-at}. */
    record Mark(long revision, @Nullable String digest) {
        static Mark parse(String text) {
            Matcher mark = MARK.matcher(text.strip());
            if (!mark.matches()) {
                throw CtlException.badArguments("--reviewed-at needs the value that --dry-run prints, or a revision");
            }
            return new Mark(Long.parseLong(mark.group(1)), mark.group(2));
        }
    }

    private final @Nullable Mark mark;
    private final @Nullable MessageDigest plan;

    /** Finds a key that is absent at both revisions, but has existed in between. */
    private final DeletedKeys deleted;

    /** The keys at the reviewed revision; null without a mark, or after a compaction. */
    private final @Nullable Snapshot reviewed;

    private @Nullable KeyValue nextReviewed;
    private long writes;
    private long conflicts;
    private long unknown;

    /** @param mark null if any plan may be applied */
    Review(@Nullable Mark mark, boolean dryRun, RangeHistory history, Snapshot current) {
        this.mark = mark;
        if (mark != null && mark.revision() > current.revision()) {
            throw refusal(new Moment(mark.revision(), null).describeFuture("--reviewed-at", current.revision())
                    + "; the review may be from another cluster");
        }
        plan = dryRun || mark != null ? sha256() : null;
        digest(ByteString.copyFromUtf8(Long.toString(current.clusterId())));
        long since = mark == null ? current.revision() : mark.revision();
        deleted = new DeletedKeys(action -> history.forEachDeletionAfter(since, action), DeletedKeys.MAX_BYTES);
        reviewed = mark == null ? null : history.readUnlessCompacted(mark.revision());
        nextReviewed = reviewed == null ? null : reviewed.keys().next();
    }

    private static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JVM has SHA-256", e);
        }
    }

    /** Adds a planned write, in key order. Returns why the review forbids it, or null. */
    @Nullable
    String add(Difference write) {
        writes++;
        KeyValue current = write.from();
        digest(write.key());
        digest(current == null ? null : current.getValue());
        digest(write.to() == null ? null : write.to().getValue());
        if (mark == null) {
            return null;
        }
        unknown += current == null && reviewed == null ? 1 : 0;
        boolean changed = current == null
                ? existed(write.key()) || deleted.contains(write.key())
                : current.getModRevision() > mark.revision();
        if (!changed) {
            return null;
        }
        conflicts++;
        return "it has changed since revision " + mark.revision();
    }

    private void digest(@Nullable ByteString bytes) {
        if (plan != null) {
            plan.update(ByteBuffer.allocate(Integer.BYTES)
                    .putInt(bytes == null ? -1 : bytes.size())
                    .flip());
            if (bytes != null) {
                plan.update(bytes.asReadOnlyByteBuffer());
            }
        }
    }

    private boolean existed(ByteString key) {
        while (reviewed != null
                && nextReviewed != null
                && ByteString.unsignedLexicographicalComparator().compare(nextReviewed.getKey(), key) < 0) {
            nextReviewed = reviewed.keys().next();
        }
        return nextReviewed != null && nextReviewed.getKey().equals(key);
    }

    /** Returns the digest, which is empty if neither a mark nor a dry run needs it. Call this once, after the last write. */
    String finish() {
        return plan == null ? "" : HexFormat.of().formatHex(plan.digest()).substring(0, DIGEST_CHARACTERS);
    }

    /** @throws CtlException unless the review covers the plan with this digest */
    void require(String digest) {
        if (mark == null || writes == 0) {
            return;
        }
        if (conflicts > 0) {
            throw refusal("the import would overwrite changes made after the review, to " + conflicts
                    + (conflicts == 1 ? " key" : " keys"));
        }
        if (mark.digest() != null && !mark.digest().equals(digest)) {
            throw refusal(
                    "the changes are not those that were reviewed; the keys, the file, the flags or the cluster differ");
        }
        if (mark.digest() == null && unknown > 0) {
            throw refusal(
                    "revision " + mark.revision() + " has been compacted, so it is unknown whether the keys to create"
                            + " were deleted after the review; the whole value that a dry run prints needs no history");
        }
    }

    private static CtlException refusal(String reason) {
        return new CtlException(ExitCode.ERROR, reason + ".\nNothing was changed. Review a new --dry-run.");
    }

    @Override
    public void close() {
        if (reviewed != null) {
            reviewed.close();
        }
    }
}
