/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32C;
import org.assertj.core.api.AbstractThrowableAssert;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests restores and verification with bad files and keys. */
class DamagedArchiveTest extends ArchiveFixture {
    enum Damage {
        EMPTY("is truncated"),
        CUT_IN_THE_NAME("is truncated"),
        CUT_AT_THE_END("is truncated or altered"),
        FLIPPED_BIT("is truncated or altered"),
        APPENDED_BYTE("is truncated or altered"),
        NEWER_FORMAT("is altered, or from a newer release: it has format 3"),
        JUNK("is not a backup file"),
        OTHER_CLUSTER("is altered, or the copy of another backup file");

        final String message;

        Damage(String message) {
            this.message = message;
        }
    }

    private void damage(Path file, Damage damage) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        Files.write(
                file,
                switch (damage) {
                    case EMPTY -> new byte[0];
                    case CUT_IN_THE_NAME -> Arrays.copyOf(bytes, 20);
                    case CUT_AT_THE_END -> Arrays.copyOf(bytes, bytes.length - 1);
                    case FLIPPED_BIT -> flip(bytes, bytes.length - 10, 1);
                    case APPENDED_BYTE -> Arrays.copyOf(bytes, bytes.length + 1);
                    case NEWER_FORMAT -> flip(bytes, 8, 1);
                    case JUNK -> "<html>Not found</html>".getBytes(UTF_8);
                    case OTHER_CLUSTER -> deltaOfAnotherCluster();
                });
    }

    private static byte[] flip(byte[] bytes, int offset, int mask) {
        bytes[offset] = (byte) (bytes[offset] ^ mask);
        return bytes;
    }

    private static byte[] withValidChecksum(byte[] bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, bytes.length - Integer.BYTES);
        return ByteBuffer.wrap(bytes)
                .putInt(bytes.length - Integer.BYTES, (int) crc.getValue())
                .array();
    }

    private byte[] deltaOfAnotherCluster() throws IOException {
        Path own = Files.move(root, directory.resolve("own"));
        TestMember other = newMember("other");
        putAndBackUp(other, "1");
        putAndBackUp(other, "2");
        byte[] bytes = Files.readAllBytes(file(deltas().getFirst()));
        Files.move(root, directory.resolve("others"));
        Files.move(own, root);
        return bytes;
    }

    private String name(Path file) {
        return root.toUri().relativize(file.toUri()).toString();
    }

    private AbstractThrowableAssert<?, ?> assertVerifyFails() {
        return assertThatThrownBy(() -> restore(RestoreTarget.LATEST).verify(directory))
                .isInstanceOf(IOException.class);
    }

    @ParameterizedTest
    @EnumSource
    void restore_past_a_bad_delta_names_the_file_and_the_last_good_point(Damage damage) throws IOException {
        putAndBackUp(member, "1");
        long lastGood = putAndBackUp(member, "2");
        putAndBackUp(member, "3");
        putAndBackUp(member, "4");
        Path file = file(deltas().get(1));
        damage(file, damage);

        assertRestoreFails(RestoreTarget.LATEST)
                .hasMessageStartingWith("the file " + name(file) + " " + damage.message);
        assertLastGoodPoint(RestoreTarget.LATEST, lastGood);
        assertVerifyFails().hasMessageContaining(name(file));
        assertThat(directory).isDirectoryNotContaining("glob:**/nightjar-restore-*");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void bad_last_delta_is_not_skipped_silently(boolean inItsOwnEpoch) throws IOException {
        putAndBackUp(member, "1");
        long lastGood = putAndBackUp(member, "2");
        if (inItsOwnEpoch) {
            member.startTerm();
        }
        putAndBackUp(member, "3");
        damage(file(deltas().getLast()), Damage.EMPTY);

        assertLastGoodPoint(RestoreTarget.LATEST, lastGood);
    }

    @Test
    void missing_part_of_a_delta_is_named() throws IOException {
        long lastGood = putAndBackUp(member, "1");
        member.putMany(80);
        backUp(member);
        Path file = file(deltas().getFirst());
        Files.delete(file);

        assertRestoreFails(RestoreTarget.LATEST).hasMessageStartingWith("the file " + name(file) + " is missing");
        assertLastGoodPoint(RestoreTarget.LATEST, lastGood);
    }

    @Test
    void nothing_is_restored_without_an_intact_base() throws IOException {
        putAndBackUp(member, "1");
        putAndBackUp(member, "2");
        Path base = file(bases().getFirst());

        damage(base, Damage.FLIPPED_BIT);
        assertRestoreFails(RestoreTarget.LATEST).hasMessageContainingAll(name(base), "has no intact base");
        Files.delete(base);
        assertRestoreFails(RestoreTarget.LATEST).hasMessageContaining("has no intact base");
    }

    @Test
    void older_base_replaces_a_damaged_one_but_verify_fails() throws IOException {
        putAndBackUp(member, "1");
        Path base = file(addBase(member));
        putAndBackUp(member, "2");
        damage(base, Damage.CUT_AT_THE_END);

        assertRestores(RestoreTarget.LATEST);

        assertThat(warnings).singleElement().asString().contains(name(base), "using other files");
        assertVerifyFails().hasMessageContainingAll("can be restored, but", name(base));
    }

    @Test
    void verify_reads_the_files_that_the_latest_point_does_not_need() throws IOException {
        useKey("k");
        putAndBackUp(member, "1");
        addBase(member);
        Path old = file(deltas().getFirst());
        byte[] bytes = Files.readAllBytes(old);
        Files.write(old, withValidChecksum(flip(bytes, bytes.length - 10, 1)));

        assertRestores(RestoreTarget.LATEST);

        assertThat(warnings).isEmpty();
        assertVerifyFails().hasMessageContainingAll("some earlier points cannot", name(old));
    }

    @Test
    void verify_accepts_files_that_expire_while_it_runs_but_not_an_incomplete_upload() throws IOException {
        member.putMany(80);
        backUp(member);
        addBase(member);
        Restore listedBefore = restore(RestoreTarget.LATEST);
        Path old = file(bases().getFirst());
        Files.delete(old);

        assertThat(listedBefore.verify(directory).revision()).isEqualTo(member.revision());
        assertVerifyFails().hasMessageContaining(name(old) + " is missing");
    }

    @Test
    void verify_finds_a_wrong_value_in_a_base_by_the_hash() throws IOException {
        putAndBackUp(member, "value");
        Path file = file(bases().getFirst());
        byte[] bytes = Files.readAllBytes(file);
        int offset = new String(bytes, StandardCharsets.ISO_8859_1).indexOf("value");
        Files.write(file, withValidChecksum(flip(bytes, offset, 1)));

        assertVerifyFails().hasMessageStartingWith("the restored store differs from the server's");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void encryption_detects_a_change_with_a_valid_checksum(boolean inHeader) throws IOException {
        useKey("k");
        long lastGood = putAndBackUp(member, "1");
        putAndBackUp(member, "2");
        Path file = file(deltas().getFirst());
        byte[] bytes = Files.readAllBytes(file);
        int compactedRevisionOffset = 10 + name(file).length();
        Files.write(file, withValidChecksum(flip(bytes, inHeader ? compactedRevisionOffset : bytes.length - 30, 1)));

        assertRestoreFails(RestoreTarget.LATEST)
                .hasMessageContaining(name(file) + " is altered: it cannot be decrypted");
        assertLastGoodPoint(RestoreTarget.LATEST, lastGood);
    }

    @Test
    void wrong_missing_and_superfluous_keys_are_told_apart() throws IOException {
        RestoreTarget plain = RestoreTarget.ofRevision(putAndBackUp(member, "1"));
        useKey("right");
        putAndBackUp(member, "2");

        assertRestoreFails(plain)
                .hasMessageEndingWith("is not encrypted; to accept unencrypted files, add --backup-old-key-files=none");
        useKey("wrong");
        assertRestoreFails(RestoreTarget.LATEST).hasMessageContaining("is encrypted with another key");
        keyFile = null;
        assertRestoreFails(RestoreTarget.LATEST)
                .hasMessageEndingWith("is encrypted; pass its key with --backup-key-file");
    }

    @Test
    void archive_that_was_written_with_the_invisible_parts_of_a_key_file_opens() throws Exception {
        String key = "\ufeff" + "k".repeat(32) + " ";
        MessageDigest sha256 = MessageDigest.getInstance("SHA-256");
        int storedId = ByteBuffer.wrap(sha256.digest(sha256.digest(key.getBytes(StandardCharsets.UTF_8))))
                        .getInt()
                | 1;

        assertThat(ArchiveKey.read(Files.writeString(directory.resolve("key"), key + "\r\n")))
                .extracting(ArchiveKey::id)
                .hasSize(2)
                .endsWith(storedId);
    }

    @Test
    void length_of_a_passphrase_counts_in_bytes() throws IOException {
        String key = "\u044f".repeat(16);
        int id = ArchiveKey.read(Files.writeString(directory.resolve("key"), key))
                .getFirst()
                .id();

        assertThat(ArchiveKey.read(Files.writeString(directory.resolve("key"), "\ufeff" + key + " \r\n")))
                .extracting(ArchiveKey::id)
                .startsWith(id);
    }

    @Test
    void key_file_must_be_long_enough_and_may_be_saved_by_any_editor() throws IOException {
        useKey("k");
        putAndBackUp(member, "1");
        Path file = directory.resolve("edited");
        keyFile = file;

        assertThatThrownBy(this::archive).hasMessageStartingWith("cannot read the key file");
        for (String form : List.of("%s", "%s\r\n", "\ufeff%s\n", "%s \r\n", "\n  %s\n\n")) {
            Files.writeString(file, form.formatted("k".repeat(32)));
            assertRestores(RestoreTarget.LATEST);
        }
        Files.writeString(file, "k".repeat(32), StandardCharsets.UTF_16);
        assertThatThrownBy(() -> assertRestores(RestoreTarget.LATEST))
                .hasMessageContainingAll("another key", "not UTF-8 text");
        Files.writeString(file, "k".repeat(31));
        assertThatThrownBy(this::archive).hasMessageContaining("must have 32 to 4096 random bytes");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void only_files_without_a_key_show_names_values_and_authors(boolean encrypted) throws IOException {
        if (encrypted) {
            useKey("k");
        }
        for (String suffix : List.of("base", "delta")) {
            member.addUser("user-in-" + suffix);
            member.put("key-in-" + suffix, "value-in-" + suffix);
            backUp(member);
        }

        assertThat(files()).hasSize(2).allSatisfy(file -> {
            String content = Files.readString(file, StandardCharsets.ISO_8859_1);
            assertThat(List.of("key-in-", "value-in-", "user-in-", "hash-of-", "client"))
                    .allMatch(text -> content.contains(text) != encrypted);
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"value", "hash-of-alice", "AAAAAAAA"})
    void wrong_value_password_or_lease_in_a_delta_fails_every_restore_that_reads_it(String text) throws IOException {
        long lastGood = putAndBackUp(member, "1");
        member.grant(0x4141414141414141L, 60);
        member.addUser("alice");
        long within = member.put("key", "value");
        putAndBackUp(member, "2");
        Path file = file(deltas().getFirst());
        byte[] bytes = Files.readAllBytes(file);
        Files.write(
                file, withValidChecksum(flip(bytes, new String(bytes, StandardCharsets.ISO_8859_1).indexOf(text), 1)));

        assertRestoreFails(RestoreTarget.LATEST)
                .hasMessageContaining("does not contain the changes that the server applied");
        assertLastGoodPoint(RestoreTarget.ofRevision(within), lastGood);
    }
}
