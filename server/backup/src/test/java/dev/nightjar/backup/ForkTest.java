/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.nightjar.config.BackupConfig;
import dev.nightjar.state.cluster.History;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that two histories are never taken for one. */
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

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void late_upload_needs_a_choice_if_the_successor_has_changes_too(boolean successorWrites) throws IOException {
        putAndBackUp(member, "1");
        member.put("key", "late");
        TestMember successor = resume("successor");
        if (successorWrites) {
            putAndBackUp(successor, "new");
        }
        backUp(member);

        List<Branch> branches = Catalog.listRecent(archive()).branches().stream()
                .sorted(Comparator.comparingLong(branch -> branch.newest().revision()))
                .toList();

        assertThat(branches).hasSize(2);
        assertThat(branches.getFirst().supersedes(branches.getLast())).isEqualTo(!successorWrites);
        assertThat(branches.getLast().supersedes(branches.getFirst())).isFalse();
    }

    private static History historyOf(TestMember source) {
        return source.registries().epochs().timeline().toHistory(source.store().published());
    }

    /** Its clock stands still, so it lists the archive only when a probe finds something new. */
    private ArchiveObserver newObserver() throws IOException {
        return new ArchiveObserver(new Archive(archive().url(), faults, null, List.of()), () -> 0);
    }

    @Test
    void observer_lists_the_archive_only_if_it_has_foreign_uploads() throws IOException {
        putAndBackUp(member, "1");
        TestMember old = closeLater(member.copy(directory.resolve("old")));
        old.put("key", "other");
        putAndBackUp(member, "2");
        member.restart();
        putAndBackUp(member, "3");
        ArchiveObserver observer = newObserver();

        faults.fail("list");
        assertThat(observer.read(historyOf(member)).copies()).isEmpty();

        faults.heal();
        assertThat(observer.read(historyOf(old)).findMissed(historyOf(old), false))
                .extracting(copy -> copy.history().revision())
                .containsExactly(member.revision());
    }

    @Test
    void replaced_server_sees_its_successor_and_can_record_that_it_has_outlived_it() throws IOException {
        putAndBackUp(member, "1");
        resume("successor");
        History own = historyOf(member);
        ArchiveObserver observer = newObserver();
        List<ArchiveHistories.Copy> forks = observer.read(own).findForks(own, false);
        assertThat(observer.read(own).findMissed(own, false)).hasSize(1).isEqualTo(forks);

        observer.markOutlived(own, forks.getFirst());

        assertThat(newObserver().read(own).findMissed(own, false)).isEmpty();
        assertThat(catalog().foreignFiles()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void successor_sees_a_late_upload(boolean inNewEpoch) throws IOException {
        putAndBackUp(member, "1");
        TestMember successor = resume("successor");
        putAndBackUp(successor, "new");
        successor.restart();
        History own = historyOf(successor);
        ArchiveObserver observer = newObserver();
        assertThat(observer.read(own).findForks(own, false)).isEmpty();
        if (inNewEpoch) {
            member.restart();
        }

        putAndBackUp(member, "late");

        assertThat(observer.read(own).findForks(own, false))
                .singleElement()
                .matches(late -> own.compareWith(late.history()).hasTakenOver());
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
        assertRestores(survivor, catalog().select(null), RestoreTarget.LATEST);

        putAndBackUp(member, "still alive");
        inspect(uploader);
        assertRestoreFails(RestoreTarget.LATEST).hasMessageContaining("more than one history");
    }

    @Test
    void survivor_that_has_lost_changes_has_a_branch_before_its_first_write() throws IOException {
        member.grant(1, 60);
        backUp(member);
        TestMember survivor = closeLater(member.copy(directory.resolve("survivor")));
        putAndBackUp(member, "lost");
        survivor.renew(1);

        backUp(survivor);

        assertRestoreFails(RestoreTarget.LATEST).hasMessageContaining("select one with --history");
        assertRestores(survivor, catalog().branches().getLast(), RestoreTarget.LATEST);
    }
}
