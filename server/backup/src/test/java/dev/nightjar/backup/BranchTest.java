/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests an archive that several clusters write into. */
class BranchTest extends ArchiveFixture {
    /** Checks that the archive has a branch for each member, in the order of their last changes. */
    private List<String> assertBranches(TestMember... members) throws IOException {
        List<String> names = catalog().branches().stream().map(Branch::name).toList();
        assertThat(names).hasSameSizeAs(members);
        assertRestoreFails(RestoreTarget.LATEST)
                .hasMessageContaining("select one with --history")
                .hasMessageContainingAll(names.toArray(String[]::new));
        for (int i = 0; i < members.length; i++) {
            Branch branch =
                    catalog().select(names.get(i).substring(0, names.get(i).length() - 4));
            assertRestores(members[i], branch, RestoreTarget.LATEST);
            assertThat(new Restore(archive(), branch, RestoreTarget.LATEST, this)
                            .verify(directory)
                            .written()
                            .hash())
                    .isNotNull();
        }
        assertThat(faults.requests())
                .filteredOn(request -> request.startsWith("put "))
                .doesNotHaveDuplicates();
        return names;
    }

    @Test
    void second_cluster_with_the_same_revisions_has_a_history_of_its_own() throws IOException {
        TestMember other = newMember("other");
        for (int i = 0; i < 3; i++) {
            putAndBackUp(member, "first" + i);
            putAndBackUp(other, "second" + i);
        }

        List<String> names = assertBranches(member, other);

        assertThat(names).allMatch(name -> name.matches("[0-9a-f]{16}"));
        assertThatThrownBy(() -> catalog().select("x"))
                .hasMessageContainingAll("has no history x", names.get(0), names.get(1));
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 1_000_000_000})
    void restored_copy_has_a_history_of_its_own(long raisedRevision) throws IOException {
        putAndBackUp(member, "1");
        RestoreTarget target = RestoreTarget.ofRevision(putAndBackUp(member, "2"));
        putAndBackUp(member, "3");
        TestMember copy = closeLater(restore(target)
                .run(raisedRevision, source -> TestMember.restore(directory.resolve("copy"), clock, source, 1))
                .written());
        copy.inheritHistory(member, target.revision());
        putAndBackUp(copy, "copy 1");
        putAndBackUp(copy, "copy 2");
        putAndBackUp(member, "4");

        assertBranches(copy, member);
    }

    @Test
    void copied_data_directory_forks_the_history_and_shares_the_files_before_it() throws IOException {
        RestoreTarget shared = RestoreTarget.ofRevision(putAndBackUp(member, "1"));
        RestoreTarget beforeCopy = RestoreTarget.ofRevision(member.put("key", "not uploaded before the copy"));
        TestMember copy = closeLater(member.copy(directory.resolve("copy")));
        for (int i = 0; i < 2; i++) {
            putAndBackUp(member, "original" + i);
            putAndBackUp(copy, "copy" + i);
        }

        List<String> names = assertBranches(member, copy);

        assertThat(bases()).hasSize(1);
        String history = names.getFirst().substring(0, 16);
        assertThat(names).allMatch(name -> name.matches(history + "/[0-9a-f]{16}"));
        assertThatThrownBy(() -> catalog().select(history)).hasMessageContaining("more than one history");
        for (RestoreTarget target : List.of(shared, beforeCopy, RestoreTarget.ofRevision(beforeCopy.revision() + 1))) {
            assertRestores(member, catalog().select(names.get(0)), target);
            assertRestores(copy, catalog().select(names.get(1)), target);
        }
    }

    @Test
    void gap_is_not_filled_with_the_delta_of_another_branch() throws IOException {
        long lastGood = putAndBackUp(member, "1");
        TestMember copy = closeLater(member.copy(directory.resolve("copy")));
        putAndBackUp(copy, "copy 1");
        Path lost = file(deltas().getFirst());
        putAndBackUp(member, "original 1");
        putAndBackUp(copy, "copy 2");
        Files.delete(lost);

        Restore restore = new Restore(archive(), catalog().branches().getLast(), RestoreTarget.LATEST, this);

        assertThatThrownBy(restore::plan).hasMessageContaining("the last good point is revision " + lastGood);
    }

    @Test
    void member_that_restores_itself_continues_the_branch_at_a_new_revision_each_time() throws IOException {
        putAndBackUp(member, "1");
        RestoreTarget original = RestoreTarget.ofRevision(putAndBackUp(member, "2"));
        TestMember resumed = member;
        for (int i = 1; i <= 3; i++) {
            long seen = resumed.revision();
            resumed = resume("resumed" + i);
            assertThat(resumed.revision()).isGreaterThan(seen);
            if (i > 1) { // the first one is lost before it uploads anything
                putAndBackUp(resumed, "resumed" + i);
            }
        }

        assertThat(bases()).hasSize(1);
        assertRestores(resumed, catalog().select(null), RestoreTarget.LATEST);
        assertThat(restore(RestoreTarget.LATEST).verify(directory).written().hash())
                .isNotNull();
        assertRestores(original);
        assertRestoreFails(RestoreTarget.ofRevision(1000)).hasMessageContaining("revision 1000 has never existed");
        addBase(resumed);
        assertRestores(resumed, catalog().select(null), RestoreTarget.LATEST);
        assertThat(restore(RestoreTarget.LATEST).verify(directory).written().hash())
                .isNotNull();
    }

    @Test
    void member_that_has_restored_itself_uploads_before_it_has_listed_the_archive() throws IOException {
        putAndBackUp(member, "1");
        TestMember resumed = resume("resumed");
        faults.block("list");
        Uploader uploader = newUploader(resumed);
        uploader.continueAfter(catalog().select(null).newest());
        uploader.activate();

        resumed.put("key", "2");

        assertThat(uploader.flush(Duration.ofSeconds(30))).isTrue();
        assertRestores(resumed, catalog().select(null), RestoreTarget.LATEST);
    }

    /** As after {@code --force-new-cluster} on a member that has missed the last entry. */
    @Test
    void survivor_does_not_adopt_a_delta_at_the_index_of_its_election() throws IOException {
        putAndBackUp(member, "1");
        TestMember survivor = closeLater(member.copy(directory.resolve("survivor")));
        putAndBackUp(member, "only in the old cluster");

        survivor.skipIndex();
        survivor.put("other", "only in the survivor");
        putAndBackUp(survivor, "2");

        assertRestores(survivor, catalog().branches().getLast(), RestoreTarget.LATEST);
        assertBranches(member, survivor);
    }

    @Test
    void member_that_restores_itself_with_a_slow_clock_keeps_earlier_times_exact() throws IOException {
        putAndBackUp(member, "1");
        putAndBackUp(member, "2");
        RestoreTarget beforeSecond = at(clock.get());

        restore(RestoreTarget.LATEST)
                .resume(
                        nextRevision(1000),
                        nextRevision(1000),
                        1000,
                        source -> ScratchStore.restore(directory, source, 0))
                .written()
                .close();

        assertRestores(beforeSecond);
    }
}
