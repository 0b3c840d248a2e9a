/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static dev.nightjar.backup.RestoreTarget.LATEST;
import static dev.nightjar.backup.RestoreTarget.ofRevision;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.nightjar.backup.ArchiveLog.Change;
import dev.nightjar.backup.ArchiveLog.Query;
import dev.nightjar.formats.snapshot.BackupRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ArchiveLogTest extends ArchiveFixture implements ArchiveLog.Listener {
    private static final RestoreTarget OLDEST = ofRevision(1);

    private final List<Change> changes = new ArrayList<>();
    private final List<String> previousValues = new ArrayList<>();

    @Override
    public void onChange(Change change, @Nullable ByteString previous) {
        changes.add(change);
        previousValues.add(previous == null ? "unknown" : previous.toStringUtf8());
    }

    @Override
    public void onRevisionEnd() {}

    private void run(Query query, int batchBytes) throws IOException {
        changes.clear();
        previousValues.clear();
        warnings.clear();
        new ArchiveLog(
                        new Archive(archive().url(), faults, keyFile, oldKeyFiles),
                        catalog().select(null),
                        this,
                        batchBytes)
                .list(query);
    }

    /** Returns the changes in the form and order of {@link TestMember#history}. */
    private List<String> log(RestoreTarget since, RestoreTarget until) throws IOException {
        run(new Query(since, until, _ -> true, Long.MAX_VALUE, false), 0);
        return changes.reversed().stream()
                .map(change -> "%d.%d %s %s at %s by %s"
                        .formatted(
                                change.revision(),
                                change.sub(),
                                change.version() == 0 ? "delete" : "put",
                                change.key().toStringUtf8(),
                                Instant.ofEpochMilli(change.stamp().millis()),
                                change.stamp().author().toMessage().getName()))
                .toList();
    }

    private void diff(int batchBytes) throws IOException {
        run(new Query(OLDEST, LATEST, _ -> true, Long.MAX_VALUE, true), batchBytes);
    }

    private RestoreTarget timeOf(long revision) {
        return at(member.expected(ofRevision(revision)).millis());
    }

    /** Writes history in the first base, overlapping deltas, uploads of several files, and a compacted base. */
    private void writeHistory() throws IOException {
        member.put("large", "x".repeat(5000));
        member.putMany(40);
        TestMember follower = newMember("follower");
        follower.replicate(member, member.store().appliedIndex(), 100);
        try (Uploader first = start(member);
                Uploader second = start(follower)) {
            member.put("key", "1");
            awaitBackup(first, member);
            member.grant(1, 60);
            member.put("leased", "2", 1);
            follower.replicate(member, member.store().appliedIndex(), 100);
            awaitBackup(second, follower);
        }
        member.putMany(40);
        member.expire(1);
        backUp(member);
        member.compactAndMerge();
        addBase(member);
        member.delete("key");
        member.delete("large");
        putAndBackUp(member, "3");
    }

    @Test
    void every_period_has_each_of_its_changes_once() throws IOException {
        writeHistory();

        for (long from = 2; from <= member.revision(); from++) {
            for (long to = from; to <= member.revision(); to++) {
                assertThat(log(ofRevision(from), ofRevision(to))).isEqualTo(member.expectedHistory(from, to));
                assertThat(warnings).isEmpty();
                assertThat(log(timeOf(from), timeOf(to))).isEqualTo(member.expectedHistory(from, to - 1));
                assertThat(warnings).isEmpty();
            }
        }
    }

    @Test
    void previous_values_are_found_with_any_batch_size() throws IOException {
        writeHistory();

        for (int batchBytes : List.of(1, 4000, Integer.MAX_VALUE)) {
            diff(batchBytes);
            Map<ByteString, String> state = new HashMap<>();
            List<String> expected = new ArrayList<>();
            for (Change change : changes.reversed()) {
                expected.addFirst(state.getOrDefault(change.key(), ""));
                state.put(change.key(), change.value().toStringUtf8());
            }
            assertThat(previousValues).isEqualTo(expected).hasSameSizeAs(member.expectedHistory(2, member.revision()));
        }
    }

    @Test
    void only_the_files_of_the_period_are_read() throws IOException {
        for (int i = 2; i <= 5; i++) {
            putAndBackUp(member, "" + i);
        }
        int before = faults.requests().size();

        assertThat(log(ofRevision(4), ofRevision(4))).hasSize(1);
        assertThat(log(timeOf(4), ofRevision(4))).hasSize(1);

        assertThat(faults.requests().stream().skip(before))
                .containsOnly("open " + deltas().get(1).lastPart().name());
    }

    @Test
    void limit_counts_whole_matching_revisions() throws IOException {
        member.putMany(2);
        member.putMany(2);
        putAndBackUp(member, "other");

        run(new Query(OLDEST, LATEST, change -> change.key().toStringUtf8().startsWith("many"), 1, false), 0);

        assertThat(changes).map(Change::revision).containsExactly(3L, 3L);
    }

    @Test
    void gap_is_reported_and_no_previous_value_is_taken_from_before_it() throws IOException {
        member.put("key", "2");
        member.put("key", "3");
        member.compactAndMerge();
        for (int i = 4; i <= 7; i++) {
            putAndBackUp(member, "" + i);
        }
        Files.delete(file(deltas().get(1)));

        diff(Integer.MAX_VALUE);

        assertThat(changes).map(Change::revision).containsExactly(7L, 5L, 4L, 3L);
        assertThat(previousValues).containsExactly("unknown", "4", "3", "unknown");
        assertThat(warnings)
                .satisfiesExactly(
                        gap -> assertThat(gap).contains("history of revision 6;"),
                        start -> assertThat(start).contains("history of revisions 2 to 3;"));
    }

    @ParameterizedTest
    @ValueSource(ints = {PART_BYTES, Integer.MAX_VALUE})
    void delta_with_a_wrong_digest_is_reported_and_replaced_by_a_base(int partBytes) throws IOException {
        putAndBackUp(member, "2");
        member.put("key", "3");
        putAndBackUp(member, "4");
        Catalog.Entry delta = deltas().getFirst();
        addBase(member);
        Archive archive = archive();
        Archive.Content content = archive.read(delta.lastPart());
        Archive.Body body = archive.decrypt(content);
        BackupRecord first = Objects.requireNonNull(body.records().next());
        var wrong = new Archive.Body(body.digests(), new ArrayDeque<>(Collections.nCopies(200, first))::poll);
        Files.delete(file(delta));
        archive.write(delta.upload(), content.header(), wrong, partBytes, archive.store()::put);

        assertThatThrownBy(() -> log(OLDEST, LATEST)).hasMessage("the backup has damaged files");

        assertThat(changes).map(Change::revision).containsExactly(5L, 4L, 3L, 2L);
        assertThat(warnings).singleElement().asString().contains("does not contain the changes");
    }

    @Test
    void log_does_not_continue_into_another_history() throws IOException {
        putAndBackUp(member, "shared");
        TestMember other = closeLater(member.copyWithinTerm(directory.resolve("other")));
        putAndBackUp(member, "lost");
        other.put("key", "first");
        faults.fail("open .*"); // hides the difference from the uploader
        putAndBackUp(other, "second");
        faults.heal();

        assertThatThrownBy(() -> log(OLDEST, LATEST)).hasMessageContaining("belongs to a different history");

        assertThat(changes).map(change -> change.value().toStringUtf8()).containsExactly("second");
    }

    @Test
    void raised_revision_is_no_gap_and_older_files_need_their_key() throws IOException {
        putAndBackUp(member, "2");
        useKey("new");
        oldKeyFiles = List.of(Archive.NO_KEY);
        long raised = putAndBackUp(resume("successor"), "3");

        diff(Integer.MAX_VALUE);
        assertThat(changes).map(Change::revision).containsExactly(raised, 2L);
        assertThat(previousValues).containsExactly("2", "");
        assertThat(warnings).isEmpty();

        oldKeyFiles = List.of();
        assertThatThrownBy(() -> log(OLDEST, LATEST)).hasMessageContaining("--backup-old-key-files");
        assertThat(changes).hasSize(1);
    }
}
