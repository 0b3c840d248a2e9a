/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that two histories are never taken for one, and that an uploader notices the other. */
class ForkTest extends ArchiveFixture {
    /** Changes after which two histories have the same index and revision. */
    enum Difference {
        VALUE,
        LEASE,
        USER;

        void apply(TestMember member, int variant) {
            switch (this) {
                case VALUE -> member.put("different", "" + variant);
                case LEASE -> member.grant(1, 60L + variant);
                case USER -> member.addUser("user" + variant);
            }
        }
    }

    /** Backs up a change, and returns a member that has another one in its place, in the same epoch. */
    private TestMember diverge(Difference difference) throws IOException {
        putAndBackUp(member, "shared");
        TestMember other = closeLater(member.copyWithinTerm(directory.resolve("other")));
        difference.apply(member, 1);
        backUp(member);
        difference.apply(other, 2);
        other.put("key", "second");
        return other;
    }

    @ParameterizedTest
    @EnumSource
    void uploader_takes_a_base_instead_of_continuing_another_history(Difference difference) throws IOException {
        TestMember other = diverge(difference);

        backUp(other);

        assertThat(bases()).hasSize(2);
        assertRestores(other, catalog().select(null), RestoreTarget.LATEST);
    }

    @ParameterizedTest
    @EnumSource
    void restore_and_verify_refuse_a_delta_that_continues_another_history(Difference difference) throws IOException {
        TestMember other = diverge(difference);
        faults.fail("open .*"); // hides the difference from the uploader
        backUp(other);
        faults.heal();

        assertRestoreFails(RestoreTarget.LATEST).hasMessageContaining("belongs to a different history");
        addBase(other);
        assertRestores(other, catalog().select(null), RestoreTarget.LATEST);
        assertThatThrownBy(() -> restore(RestoreTarget.LATEST).verify(directory))
                .hasMessageContainingAll("some earlier points cannot", "belongs to a different history");
    }

    /** Returns an uploader of a large archive, whose next full listing is far away. */
    private Uploader startWithoutListings(TestMember source) throws IOException {
        Uploader uploader = start(source);
        assertThat(uploader.isForked()).isFalse();
        faults.block("list");
        return uploader;
    }

    @Test
    void replaced_server_reports_the_fork_with_its_next_upload() throws IOException {
        putAndBackUp(member, "1");
        Uploader old = startWithoutListings(member);
        resume("successor");

        member.put("key", "2");

        assertThat(old.flush(Duration.ofSeconds(30))).isTrue();
        assertThat(old.isForked()).isTrue();
        assertThat(old.status().getError()).startsWith("another server has written revision ");
    }

    @Test
    void idle_server_that_restores_itself_reports_its_successor() throws IOException {
        restoreMode = BackupConfig.Restore.ALWAYS;
        putAndBackUp(member, "1");
        Uploader old = startWithoutListings(member);

        resume("successor");

        await(() -> assertThat(old.isForked()).isTrue());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void idle_successor_reports_a_late_upload_until_it_is_deleted(boolean inNewEpoch) throws IOException {
        restoreMode = BackupConfig.Restore.ALWAYS;
        putAndBackUp(member, "1");
        TestMember successor = resume("successor");
        putAndBackUp(successor, "new");
        Uploader uploader = start(successor);
        assertThat(uploader.isForked()).isFalse();
        if (inNewEpoch) {
            member.restart();
        }

        putAndBackUp(member, "late");

        await(() -> assertThat(uploader.isForked()).isTrue());
        Files.delete(root.resolve(uploader.status().getError().replaceAll(".* ", "")));
        inspect(uploader);
        assertThat(uploader.isForked()).isFalse();
        assertRestores(successor, catalog().select(null), RestoreTarget.LATEST);
    }

    /** The old server makes its change before or after the restore, and uploads it afterwards. */
    @ParameterizedTest
    @CsvSource({"true, true, successor", "true, false, old", "false, false, old", "false, true, neither"})
    void late_upload_needs_a_choice_only_if_both_servers_have_written_since_the_restore(
            boolean changedBefore, boolean successorWrites, String winner) throws IOException {
        putAndBackUp(member, "1");
        if (changedBefore) {
            member.put("key", "late");
        }
        TestMember successor = resume("successor");
        if (successorWrites) {
            putAndBackUp(successor, "new");
        }
        if (!changedBefore) {
            member.put("key", "late");
        }
        backUp(member);

        List<Branch> branches = Catalog.listRecent(archive()).branches().stream()
                .sorted(Comparator.comparingLong(branch -> branch.newest().revision()))
                .toList();

        assertThat(branches).hasSize(2);
        assertThat(branches.getFirst().supersedes(branches.getLast())).isEqualTo(winner.equals("old"));
        assertThat(branches.getLast().supersedes(branches.getFirst())).isEqualTo(winner.equals("successor"));
    }

    @Test
    void abandoned_branch_is_no_fork_until_somebody_adds_to_it() throws IOException {
        restoreMode = BackupConfig.Restore.ALWAYS;
        putAndBackUp(member, "1");
        TestMember survivor = closeLater(member.copy(directory.resolve("survivor")));
        putAndBackUp(member, "lost");
        archive().abandon(catalog().select(null));

        survivor.put("key", "2");
        Uploader uploader = start(survivor);
        assertThat(uploader.isForked()).isFalse();
        assertRestores(survivor, catalog().select(null), RestoreTarget.LATEST);

        putAndBackUp(member, "still alive");
        inspect(uploader);
        assertThat(uploader.isForked()).isTrue();
        assertRestoreFails(RestoreTarget.LATEST).hasMessageContaining("more than one history");
    }

    @Test
    void second_history_matters_only_to_a_server_that_restores_itself() throws IOException {
        restoreMode = BackupConfig.Restore.IF_EXISTS;
        putAndBackUp(member, "1");
        Uploader restoring = start(member);
        restoreMode = BackupConfig.Restore.NEVER;
        TestMember other = newMember("other");
        other.put("key", "other");

        assertThat(start(other).isForked()).isFalse();
        await(() -> assertThat(restoring.isForked()).isTrue());
    }

    @Test
    void member_that_is_merely_behind_reports_no_fork() throws IOException {
        TestMember stale = newMember("stale");
        putAndBackUp(member, "1");
        stale.replicate(member, 1, 1);
        member.startTerm();
        putAndBackUp(member, "2");

        assertThat(start(stale).isForked()).isFalse();
    }

    @Test
    void survivor_that_has_lost_changes_has_a_branch_before_its_first_write() throws IOException {
        member.grant(1, 60);
        backUp(member);
        TestMember survivor = closeLater(member.copy(directory.resolve("survivor")));
        putAndBackUp(member, "lost");
        survivor.renew(1);

        assertThat(start(survivor).isForked()).isTrue();

        assertRestoreFails(RestoreTarget.LATEST).hasMessageContaining("select one with --history");
        assertRestores(survivor, catalog().branches().getLast(), RestoreTarget.LATEST);
    }
}
