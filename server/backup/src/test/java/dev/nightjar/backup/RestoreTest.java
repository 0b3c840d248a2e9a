/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.nightjar.proto.etcdserverpb.AuthEnableRequest;
import dev.nightjar.proto.etcdserverpb.AuthRoleDeleteRequest;
import dev.nightjar.proto.etcdserverpb.AuthUserDeleteRequest;
import dev.nightjar.state.apply.AuthChange;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a restore has exactly the state that the member had. */
class RestoreTest extends ArchiveFixture {
    /** Commands of every kind. */
    private List<Runnable> commands() {
        return List.of(
                () -> member.grant(1, 60),
                () -> member.put("a", "1", 1),
                () -> member.put("b", "1", 1),
                () -> member.addUser("alice"),
                () -> member.grant(2, 30),
                () -> member.put("c", "1", 2),
                () -> member.renew(2),
                () -> member.revoke(1),
                () -> member.grant(1, 90),
                member::startTerm,
                () -> member.putMany(3),
                () -> member.auth(
                        AuthChange.ROLE_DELETE,
                        AuthRoleDeleteRequest.newBuilder().setRole("alice")),
                () -> member.delete("many1"),
                () -> member.revoke(1),
                () -> member.addUser("root"),
                () -> member.auth(AuthChange.ENABLE, AuthEnableRequest.newBuilder()),
                () -> member.expire(2),
                () -> member.auth(
                        AuthChange.USER_DELETE,
                        AuthUserDeleteRequest.newBuilder().setName("alice")),
                () -> member.put("a", "2"),
                () -> member.grant(3, 10));
    }

    /** Checks the time of every n-th command after the first, which excludes that command. */
    private void assertRestoresTimes(int step) throws IOException {
        Branch branch = catalog().select(null);
        for (int i = 1; i < member.points().size(); i += step) {
            assertRestores(member, branch, at(member.points().get(i).millis()));
        }
    }

    @ParameterizedTest
    @CsvSource({"1, false", "100, true"})
    @Tag("full")
    void every_revision_and_time_is_exact(int commandsPerDelta, boolean encrypted) throws IOException {
        if (encrypted) {
            useKey("k");
        }
        List<Runnable> commands = commands();
        for (int i = 0; i < commands.size(); i++) {
            commands.get(i).run();
            if (i % commandsPerDelta == 0) {
                backUp(member);
            }
        }
        backUp(member);

        assertThat(bases()).hasSize(1);
        assertRestoresFrom(1);
        assertRestoresTimes(commandsPerDelta == 1 ? 3 : 1);
    }

    @Test
    @Tag("full")
    void more_deltas_than_are_downloaded_at_once_are_restored_and_verified() throws IOException {
        int count = 70;
        for (int i = 0; i <= count; i++) {
            putAndBackUp(member, Integer.toString(i));
        }

        assertThat(bases()).hasSize(1);
        assertThat(deltas()).hasSize(count);
        assertRestores(RestoreTarget.LATEST);
        assertThat(restore(RestoreTarget.LATEST).verify(directory).written().hash())
                .isNotNull();
    }

    @Test
    void base_has_history_leases_users_and_roles() throws IOException {
        commands().forEach(Runnable::run);
        backUp(member);

        assertThat(deltas()).isEmpty();
        assertRestores(RestoreTarget.LATEST);
        try (ScratchStore restored = run(restore(RestoreTarget.LATEST))) {
            assertThat(restored.store().compactedRevision()).isNegative();
        }
    }

    @Test
    void deltas_of_members_with_different_frames_continue_each_other() throws IOException {
        List<TestMember> followers = List.of(newMember("three"), newMember("seven"));
        List<Runnable> commands = commands();
        commands.getFirst().run();
        backUp(member);
        for (int i = 1; i < commands.size(); i++) {
            commands.get(i).run();
            if (i % 6 == 2) {
                backUp(member);
            } else if (i % 6 == 4) {
                TestMember follower = followers.get(i / 6 % 2);
                follower.replicate(member, member.store().appliedIndex(), i / 6 % 2 == 0 ? 3 : 7);
                backUp(follower);
            }
        }
        backUp(member);

        assertThat(bases()).hasSize(1);
        assertRestoresFrom(2);
        assertRestoresTimes(3);
    }

    @Test
    void overlapping_deltas_of_two_uploaders_are_harmless() throws IOException {
        TestMember follower = newMember("follower");
        List<Runnable> commands = commands();
        commands.getFirst().run();
        follower.replicate(member, 1, 1);
        try (Uploader first = start(member);
                Uploader second = start(follower)) {
            for (int i = 1; i < commands.size(); i++) {
                commands.get(i).run();
                if (i % 2 == 1) {
                    awaitBackup(first, member);
                }
                if (i % 3 == 1) {
                    follower.replicate(member, member.store().appliedIndex(), 100);
                    awaitBackup(second, follower);
                }
            }
        }

        assertThat(bases()).hasSize(1);
        assertRestoresFrom(2);
        assertRestoresTimes(3);
        assertThat(faults.requests())
                .filteredOn(request -> request.startsWith("put "))
                .doesNotHaveDuplicates();
    }

    @Test
    void stale_uploader_neither_forks_nor_rewinds_the_archive() throws IOException {
        TestMember stale = newMember("stale");
        long first = putAndBackUp(member, "1");
        member.put("key", "2");
        stale.replicate(member, member.store().appliedIndex(), 1);
        member.put("key", "3");
        member.startTerm();
        putAndBackUp(member, "4");
        advanceClock(BASE_INTERVAL);

        try (Uploader _ = start(stale)) {
            await(() ->
                    assertThat(bases()).filteredOn(Catalog.Entry::isComplete).hasSize(2));
        }

        assertRestoresFrom(first);
        assertRestores(at(clock.get() + 1));
    }

    @Test
    void revision_that_is_larger_than_a_part_is_restored_as_a_whole() throws IOException {
        long first = member.putMany(80);
        backUp(member);
        member.put("large", "x".repeat(2 * PART_BYTES));
        member.putMany(80);
        putAndBackUp(member, "after");

        assertThat(bases().getFirst().parts()).isGreaterThan(2);
        assertThat(deltas()).anyMatch(delta -> delta.parts() > 2);
        assertRestoresFrom(first);
        assertRestoresTimes(2);
    }

    @Test
    void history_that_is_compacted_and_merged_before_the_upload_is_restored() throws IOException {
        List<Runnable> commands = commands();
        commands.getFirst().run();
        try (Uploader uploader = start(member)) {
            faults.fail(".*");
            commands.stream().skip(1).forEach(Runnable::run);
            member.putMany(40);
            member.putMany(40);
            member.compactAndMerge();
            member.put("a", "3");
            assertThat(uploader.backlogRetention().deletedBytes()).isPositive();

            faults.heal();
            awaitBackup(uploader, member);
            await(() -> assertThat(member.store().deletedBytes()).isZero());
        }

        assertThat(bases()).hasSize(1);
        assertRestoresFrom(2);
    }

    @Test
    void base_of_a_compacted_store_is_exact() throws IOException {
        member.putMany(5);
        member.putMany(3);
        member.delete("many1");
        member.compactAndMerge();
        backUp(member);
        long compacted = member.revision();
        assertRestores(RestoreTarget.LATEST);
        putAndBackUp(member, "1");

        assertRestoresFrom(compacted);
    }

    @Test
    void restarted_member_uploads_what_it_had_left_without_a_new_base() throws IOException {
        long first = putAndBackUp(member, "1");
        member.grant(1, 60);
        member.putMany(40);
        member.restart();
        member.put("key", "2", 1);
        backUp(member);

        assertThat(bases()).hasSize(1);
        assertRestoresFrom(first);
    }

    @Test
    void idle_time_before_a_base_is_not_a_gap() throws IOException {
        member.grant(1, 60);
        backUp(member);
        putAndBackUp(member, "1");
        long idleMillis = clock.get() + 1000;
        member.renew(1);
        advanceClock(BASE_INTERVAL);
        try (Uploader _ = start(member)) {
            await(() -> assertThat(deltas()).hasSize(2));
        }

        assertThat(bases()).hasSize(2);
        assertThat(catalog().select(null).periods()).hasSize(1);
        assertRestores(at(idleMillis));
    }

    @Test
    void points_outside_the_backup_are_refused() throws IOException {
        member.put("key", "1");
        long revision = putAndBackUp(member, "2");

        assertRestoreFails(RestoreTarget.ofRevision(revision + 1))
                .hasMessageContaining("is not backed up; the backup ends at revision " + revision);
        assertRestoreFails(RestoreTarget.ofRevision(revision - 1))
                .hasMessageContaining("it starts at revision " + revision);
        assertRestoreFails(at(clock.get() - 1)).hasMessageContaining("it starts at revision " + revision);
    }

    /** A short step stops the times of revisions, and a long one takes them back. */
    @ParameterizedTest
    @CsvSource({"PT-3H, true", "P-90D, true", "P-90D, false"})
    void time_around_a_boot_with_a_clock_that_is_behind_is_ambiguous(Duration step, boolean uploadsMeanwhile)
            throws IOException {
        putAndBackUp(member, "1");
        RestoreTarget good = RestoreTarget.ofRevision(putAndBackUp(member, "good"));
        long afterGood = clock.addAndGet(1000);
        putAndBackUp(member, "mistake");
        long beforeBoot = clock.addAndGet(600_000);

        advanceClock(step);
        member.restart();
        member.put("key", "with the wrong clock");
        if (uploadsMeanwhile) {
            backUp(member);
            assertRestoreFails(at(afterGood)).hasMessageContaining("is ambiguous");
        }
        advanceClock(step.negated().plusMinutes(10));
        putAndBackUp(member, "with the right clock");

        assertRestoreFails(at(beforeBoot)).hasMessageContainingAll("is ambiguous", "pass a revision");
        assertRestores(good);
        assertThat(restore(at(clock.get() + 1)).run(0, source -> ScratchStore.restore(directory, source, 0)))
                .satisfies(result -> result.written().close())
                .returns(member.revision(), Restore.Result::revision);
    }

    @Test
    void base_of_an_idle_store_reveals_a_clock_that_is_behind() throws IOException {
        putAndBackUp(member, "1");
        putAndBackUp(member, "good");
        advanceClock(Duration.ofDays(100));
        backUp(member);
        assertThat(bases().getLast().upload().millis()).isEqualTo(clock.get());
        long beforeBoot = clock.addAndGet(1000);
        advanceClock(Duration.ofDays(-60));
        member.restart();
        putAndBackUp(member, "mistake");
        advanceClock(Duration.ofDays(61));

        assertRestoreFails(at(beforeBoot)).hasMessageContaining("is ambiguous");
    }

    @Test
    void clock_that_was_ahead_makes_only_the_time_of_its_changes_ambiguous() throws IOException {
        putAndBackUp(member, "1");
        long before = clock.addAndGet(1000);
        advanceClock(Duration.ofDays(365));
        putAndBackUp(member, "with the wrong clock");
        advanceClock(Duration.ofDays(-365));
        long revision = putAndBackUp(member, "with the right clock");
        long after = clock.addAndGet(1000);
        putAndBackUp(member, "later");

        assertRestoreFails(at(before)).hasMessageContaining("is ambiguous");
        try (ScratchStore restored = run(restore(at(after)))) {
            assertThat(restored.store().publishedRevision()).isEqualTo(revision);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void bump_of_a_forced_cluster_leaves_no_gap(boolean hasOwnDelta) throws IOException {
        putAndBackUp(member, "1");
        long before = member.put("key", "not uploaded before the bump");
        if (hasOwnDelta) {
            backUp(member);
        }
        member.forceAndBump(1_000_000_000);
        if (hasOwnDelta) {
            backUp(member);
        }
        putAndBackUp(member, "2");

        assertThat(bases()).hasSize(1);
        assertRestores(RestoreTarget.LATEST);
        try (ScratchStore restored = run(restore(RestoreTarget.ofRevision(before)))) {
            assertThat(restored.store().publishedRevision()).isEqualTo(before);
        }
        assertRestoreFails(RestoreTarget.ofRevision(before + 1)).hasMessageContaining("has never existed");
        assertThat(restore(RestoreTarget.LATEST).verify(directory).written().hash())
                .isNotNull();
    }

    @Test
    void bump_starts_from_the_highest_revision_of_the_archive() throws IOException {
        putAndBackUp(member, "1");
        TestMember resumed = resume("resumed");
        for (int i = 0; i < 10; i++) {
            resumed.put("key", "2");
        }
        backUp(resumed);

        assertThat(catalog().revisionBump().highest()).isEqualTo(resumed.revision());
    }

    @Test
    void listing_for_the_latest_point_leaves_out_the_deltas_before_the_last_two_bases() throws IOException {
        putAndBackUp(member, "1");
        for (int i = 0; i < 4; i++) {
            addBase(member);
        }
        putAndBackUp(member, "2");

        Catalog recent = Catalog.listRecent(archive());

        assertThat(recent.entries())
                .filteredOn(entry -> !entry.upload().isBase())
                .containsAll(deltas().subList(3, 5))
                .hasSize(3);
        assertRestores(member, recent.select(null), RestoreTarget.LATEST);
    }

    @Test
    void time_at_which_the_backup_is_said_to_start_can_be_restored() throws IOException {
        putAndBackUp(member, "1");
        String start = bases().getFirst().upload().describe().replaceAll(".*\\(|\\)", "");

        assertRestores(at(Instant.parse(start).toEpochMilli()));
    }

    @Test
    void raised_revision_keeps_the_keys_and_compacts_the_history() throws IOException {
        commands().forEach(Runnable::run);
        backUp(member);
        long raised = 1_000_000_000;

        try (ScratchStore restored = restore(RestoreTarget.LATEST)
                .run(raised, source -> ScratchStore.restore(directory, source, 0))
                .written()) {
            List<String> expected =
                    new ArrayList<>(member.expected(RestoreTarget.LATEST).state());
            expected.set(0, "revision 1000000000");
            assertThat(TestMember.state(restored.store(), restored.registries()))
                    .isEqualTo(expected);
            assertThat(restored.store().compactedRevision()).isEqualTo(raised);
        }
    }

    @Test
    void empty_delta_of_a_lagging_member_hides_no_earlier_change() throws IOException {
        TestMember lagging = newMember("lagging");
        member.grant(1, 60);
        backUp(member);
        putAndBackUp(member, "1");
        member.renew(1);
        lagging.replicate(member, member.store().appliedIndex(), 1);
        member.put("key", "2");
        member.put("key", "3");
        RestoreTarget beforeLast = at(clock.get());
        advanceClock(BASE_INTERVAL);

        try (Uploader uploader = start(lagging)) {
            await(() -> assertThat(deltas()).hasSize(2));
            lagging.replicate(member, member.store().appliedIndex(), 100);
            awaitBackup(uploader, lagging);
        }

        assertRestores(beforeLast);
    }

    @Test
    void empty_delta_after_the_clock_was_set_back_keeps_earlier_times_exact() throws IOException {
        member.grant(1, 60);
        backUp(member);
        advanceClock(BASE_INTERVAL.multipliedBy(2));
        member.put("key", "1");
        member.put("key", "2");
        RestoreTarget beforeLast = at(clock.get());
        faults.fail("put .*base");
        catchUp(member).close();
        faults.heal();
        advanceClock(BASE_INTERVAL.negated());
        member.renew(1);

        try (Uploader _ = start(member)) {
            await(() -> assertThat(deltas()).hasSize(2));
        }

        try (ScratchStore restored = run(restore(beforeLast))) {
            assertThat(restored.store().publishedRevision()).isEqualTo(member.revision() - 1);
        }
    }
}
