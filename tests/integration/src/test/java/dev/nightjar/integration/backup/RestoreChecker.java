/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import at.favre.lib.crypto.bcrypt.BCrypt;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.nightjar.backup.Archive;
import dev.nightjar.backup.Branch;
import dev.nightjar.backup.Catalog;
import dev.nightjar.backup.Restore;
import dev.nightjar.backup.RestoreTarget;
import dev.nightjar.backup.ScratchStore;
import dev.nightjar.integration.support.driver.ApiClient;
import dev.nightjar.mvcc.StoreReader;
import dev.nightjar.mvcc.read.RangeQuery;
import dev.nightjar.proto.authpb.Role;
import dev.nightjar.proto.authpb.User;
import dev.nightjar.proto.mvccpb.KeyValue;
import dev.nightjar.state.apply.Registries;
import dev.nightjar.state.auth.AuthSnapshot;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Restores points from one listing of an archive in this JVM, and compares them with the model. Not thread-safe. */
final class RestoreChecker implements Restore.Listener {
    private final Archive archive;
    private final Branch branch;
    private final BackupModel model;
    private final Path scratchDirectory;

    /** Lists the archive, which must hold exactly one history. */
    RestoreChecker(Archive archive, BackupModel model, Path scratchDirectory) throws IOException {
        this.archive = archive;
        this.branch = Catalog.list(archive).select(null);
        this.model = model;
        this.scratchDirectory = scratchDirectory;
    }

    /** Returns why a point cannot be restored, if it cannot. */
    Optional<String> refusal(RestoreTarget target) {
        try {
            var _ = restore(target).plan();
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    /** Returns the revision at which the newest chain ends. */
    long latestRevision() {
        return branch.periods().getLast().end().revision();
    }

    /** Does what {@code nightjar backup verify} does. */
    void verify() throws IOException {
        assertThat(restore(RestoreTarget.LATEST)
                        .verify(scratchDirectory)
                        .written()
                        .hash())
                .isNotNull();
    }

    void check(RestoreTarget target) throws IOException {
        Restore restore = restore(target);
        // A base that is the fallback for its own revision may have later leases, users and roles.
        boolean keysOnly =
                !model.isCertain(target) || restore.plan().base().upload().revision() == target.revision();
        try (ScratchStore restored = restore.run(0, source -> ScratchStore.restore(scratchDirectory, source, 0))
                .written()) {
            StoreReader store = restored.store();
            assertThat(store.publishedRevision()).as("revision of %s", target).isEqualTo(model.revisionAt(target));
            Map<String, String> expected = model.stateAt(target);
            Map<String, String> actual = keys(store, restored.registries());
            if (keysOnly) {
                expected.keySet().removeIf(name -> !name.startsWith(BackupModel.KEY));
            } else {
                actual.putAll(rows(restored.registries()));
            }
            assertThat(actual).as("state at %s", target).containsExactlyInAnyOrderEntriesOf(expected);
            checkHistory(store, target);
        }
    }

    private Restore restore(RestoreTarget target) {
        return new Restore(archive, branch, target, this);
    }

    private static Map<String, String> keys(StoreReader store, Registries registries) {
        Map<String, String> keys = new TreeMap<>();
        byte[] zero = ApiClient.ZERO.toByteArray();
        for (var view : store.range(RangeQuery.range(zero, zero)).kvs()) {
            KeyValue kv = parse(view.toByteArray(false));
            assertThat(kv.getLease() == 0 || registries.lessor().find(kv.getLease()) != null)
                    .as("the lease of %s exists", kv.getKey().toStringUtf8())
                    .isTrue();
            keys.put(BackupModel.KEY + kv.getKey().toStringUtf8(), BackupModel.describe(kv));
        }
        return keys;
    }

    private static Map<String, String> rows(Registries registries) {
        Map<String, String> rows = new TreeMap<>();
        for (var lease : registries.lessor().all()) {
            rows.put(BackupModel.leaseName(lease.id()), "TTL " + lease.ttlSeconds());
        }
        AuthSnapshot auth = registries.auth().view().snapshot();
        rows.put("auth", "revision " + auth.revision());
        for (User user : auth.users()) {
            byte[] hash = user.getPassword().toByteArray();
            List<String> passwords = BackupWorkload.PASSWORDS.stream()
                    .filter(password -> BCrypt.verifyer().verify(password.getBytes(UTF_8), hash).verified)
                    .toList();
            rows.put("user " + user.getName().toStringUtf8(), passwords + " " + List.copyOf(user.getRolesList()));
        }
        for (Role role : auth.roles()) {
            List<String> permissions = role.getKeyPermissionList().stream()
                    .map(permission ->
                            permission.getPermType() + " " + permission.getKey().toStringUtf8())
                    .toList();
            rows.put("role " + role.getName().toStringUtf8(), permissions.toString());
        }
        return rows;
    }

    /** Compares the changes, times and authors of all revisions that are not compacted. */
    private void checkHistory(StoreReader store, RestoreTarget target) {
        long first = Math.max(2, store.compactedRevision() + 1);
        Map<Long, BackupModel.Revision> history = new HashMap<>();
        var _ = store.changes().scan(first, store.publishedRevision(), change -> {
            var stamp = change.stamp();
            BackupModel.Revision revision = history.computeIfAbsent(
                    change.revision(),
                    _ -> new BackupModel.Revision(stamp.millis(), stamp.author().toMessage(), new HashSet<>()));
            String value = change.isDelete() ? null : BackupModel.describe(parse(change.keyValue()));
            return revision.changes().add(new BackupModel.KeyChange(new String(change.key(), UTF_8), value));
        });
        for (long revision = first; revision <= store.publishedRevision(); revision++) {
            assertThat(history.get(revision))
                    .as("revision %d in the restore of %s", revision, target)
                    .isEqualTo(model.revision(revision));
        }
    }

    private static KeyValue parse(byte[] bytes) {
        try {
            return KeyValue.parseFrom(bytes);
        } catch (InvalidProtocolBufferException e) {
            throw new AssertionError(e);
        }
    }

    @Override
    public void onStart(Branch.Chain chain) {}

    @Override
    public void onRead(long bytes) {}

    @Override
    public void onWarning(String message) {
        throw new AssertionError("no fault may damage a file: " + message);
    }
}
