/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which files the retention removes. */
class ExpiryTest extends ArchiveFixture {
    /** Adds a delta and a base to the archive of a running uploader. */
    private Catalog.Entry addBase(Uploader uploader) throws IOException {
        member.put("key", "before a base");
        awaitBackup(uploader, member);
        passAndInspect(uploader, BASE_INTERVAL);
        return bases().getLast();
    }

    private void passAndInspect(Uploader uploader, Duration duration) {
        await(() -> assertThat(uploader.isMaintaining()).isFalse());
        pass(duration);
        inspect(uploader);
    }

    @Test
    void files_expire_once_a_later_base_is_as_old_as_the_retention() throws IOException {
        long first = member.put("key", "1");
        Uploader uploader = start(member);
        Catalog.Entry second = addBase(uploader);
        Catalog.Entry third = addBase(uploader);
        List<Path> all = files();

        passAndInspect(uploader, RETENTION.minus(BASE_INTERVAL).minusSeconds(1));
        assertThat(files()).isEqualTo(all);
        assertRestoresFrom(first);

        passAndInspect(uploader, Duration.ofSeconds(2));
        assertThat(bases()).containsExactly(second, third);
        assertThat(deltas()).hasSize(1);
        assertRestoresFrom(second.upload().revision());
        assertRestoreFails(RestoreTarget.ofRevision(first)).hasMessageContaining("it starts at");

        passAndInspect(uploader, RETENTION.multipliedBy(100));
        assertThat(files()).containsExactly(file(third));
        assertRestores(RestoreTarget.LATEST);
    }

    @ParameterizedTest
    @ValueSource(longs = {-90, 365})
    void boot_with_a_wrong_clock_deletes_nothing(long days) throws IOException {
        long first = putAndBackUp(member, "1");
        addBase(member);
        List<Path> all = files();

        for (long step : new long[] {days, -days}) {
            advanceClock(Duration.ofDays(step));
            member.restart();
            putAndBackUp(member, "after a step of " + step);
            backUp(member);
        }

        assertThat(files()).containsAll(all);
        assertRestores(RestoreTarget.ofRevision(first));
    }

    @Test
    void running_uploader_removes_files_as_the_clock_advances() throws IOException {
        member.put("key", "0");
        Uploader uploader = start(member);
        Catalog.Entry first = bases().getFirst();

        for (int i = 1; i <= 2; i++) {
            pass(RETENTION.plusSeconds(1));
            long revision = member.put("key", "value" + i);
            await(() -> assertThat(bases().getLast().upload().revision()).isEqualTo(revision));
            await(() -> assertThat(uploader.isMaintaining()).isFalse());
        }

        await(() -> assertThat(bases()).hasSize(2).doesNotContain(first));
        awaitBackup(uploader, member);
        assertRestores(at(clock.get() - RETENTION.toMillis()));
    }

    @Test
    void last_chain_is_kept_while_its_successor_is_incomplete() throws IOException {
        long first = member.putMany(80);
        backUp(member);
        putAndBackUp(member, "1");
        List<Path> chain = files();
        faults.fail("put .*\\.base");
        for (int i = 0; i < 2; i++) {
            advanceClock(RETENTION.multipliedBy(2));
            int before = faults.faults();
            try (Uploader _ = catchUp(member)) {
                await(() -> assertThat(faults.faults()).isGreaterThan(before));
            }
        }

        assertThat(bases()).hasSize(3);
        assertThat(files()).containsAll(chain);
        assertRestoresFrom(first);

        faults.heal();
        member.put("key", "2");
        backUp(member);
        assertThat(bases()).filteredOn(base -> !base.isComplete()).isEmpty();
        assertThat(files()).containsAll(chain);
    }

    @Test
    void damaged_base_does_not_replace_older_files() throws IOException {
        long first = member.put("key", "1");
        Uploader uploader = start(member);
        Catalog.Entry intact = bases().getFirst();
        Catalog.Entry damaged = addBase(uploader);
        Catalog.Entry newest = addBase(uploader);
        Files.write(file(damaged), new byte[] {1});

        passAndInspect(uploader, RETENTION.minusMinutes(1));

        assertThat(bases()).containsExactly(intact, newest);
        assertRestoresFrom(first);
    }

    @Test
    void damaged_last_base_is_replaced() throws IOException {
        putAndBackUp(member, "1");
        Files.write(file(bases().getFirst()), new byte[] {1});

        backUpAfter(RETENTION, member);

        assertRestores(RestoreTarget.LATEST);
    }

    @Test
    void other_histories_and_unrelated_files_are_ignored_and_kept() throws IOException {
        TestMember other = newMember("other");
        putAndBackUp(other, "other");
        addBase(other);
        List<Path> kept = new ArrayList<>(files());
        putAndBackUp(member, "1");
        Path own = files().stream()
                .filter(file -> !kept.contains(file))
                .findFirst()
                .orElseThrow();
        for (Path file : List.of(root.resolve("README"), own.resolveSibling("notes"), Path.of(own + ".bak"))) {
            kept.add(Files.copy(own, file));
        }
        kept.add(file(addBase(member)));

        backUpAfter(RETENTION.multipliedBy(2), member);

        assertThat(files()).containsExactlyInAnyOrderElementsOf(kept);
        assertThat(catalog().foreignFiles()).isEqualTo(3);
        assertRestores(member, catalog().branches().getLast(), RestoreTarget.LATEST);
    }

    @Test
    void shared_files_are_kept_until_no_branch_needs_them() throws IOException {
        putAndBackUp(member, "1");
        Catalog.Entry shared = bases().getFirst();
        putAndBackUp(member, "2");
        TestMember copy = closeLater(member.copy(directory.resolve("copy")));
        putAndBackUp(copy, "copy");
        addBase(member);

        backUpAfter(RETENTION, member);
        assertThat(bases()).contains(shared);
        assertThat(deltas()).hasSize(2);
        assertRestores(copy, catalog().branches().getFirst(), RestoreTarget.LATEST);

        backUp(copy); // takes a base
        backUpAfter(RETENTION, member);
        assertThat(bases()).hasSize(2).doesNotContain(shared);
        assertRestores(member, catalog().branches().getFirst(), RestoreTarget.LATEST);
        assertRestores(copy, catalog().branches().getLast(), RestoreTarget.LATEST);
    }

    @Test
    void reading_a_base_back_does_not_delay_deltas() throws IOException {
        member.putMany(80);
        Uploader uploader = start(member);
        pass(RETENTION);
        faults.block("open .*part");

        for (String value : List.of("2", "3")) {
            member.put("key", value);
            awaitBackup(uploader, member);
        }

        await(() -> assertThat(faults.faults()).isPositive());
        assertRestores(RestoreTarget.LATEST);
    }

    /** As with an object lock, or an old base in cold storage. */
    @ParameterizedTest
    @ValueSource(strings = {"delete .*", "open .*"})
    void failing_retention_is_reported_but_does_not_stop_the_backup(String requests) throws IOException {
        putAndBackUp(member, "1");
        addBase(member);
        List<Path> before = files();
        member.putMany(40);
        member.putMany(40);
        member.compactAndMerge();
        member.restart(); // leaves a gap
        faults.fail(requests);

        Uploader uploader = start(member);
        pass(RETENTION.plusSeconds(1));
        member.put("key", "2");
        awaitBackup(uploader, member);

        assertRestores(RestoreTarget.LATEST);
        await(() -> assertThat(uploader.status().getError()).isEqualTo("injected failure"));
        assertThat(files()).containsAll(before);
        faults.heal();
        member.put("key", "3");
        await(() -> assertThat(before.getFirst()).doesNotExist());
        await(() -> assertThat(uploader.status().getError()).isEmpty());
    }
}
