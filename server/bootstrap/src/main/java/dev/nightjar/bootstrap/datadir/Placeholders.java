/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.bootstrap.datadir;

import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Entries that make other servers fail on a member's files, where they would otherwise start with an empty store.
 *
 * <ul>
 *   <li>etcd opens {@code snap/db} before it changes anything. The placeholder is a directory, so that a backup script
 *       that copies this path fails too.
 *   <li>etcd does not create a new WAL in a directory that has a file named {@code *.wal}.
 * </ul>
 */
final class Placeholders {
    static final String README = "README.txt";

    private static final String WAL_FILE = "this_is_nightjar-not_the_etcd_wal.wal";

    private static final String TEXT = """
            This member directory holds Nightjar's data. etcd cannot read it, and fails to start on purpose:
            member/snap/db is a directory. Do not delete or replace it. To back up, run: etcdctl snapshot save FILE

            To go back to etcd with all data:

              1. Start Nightjar and stop all writers. For etcd 3.6, first run: etcdctl downgrade enable 3.6
              2. etcdctl snapshot save /tmp/move.db
              3. Stop all members. In the data directory of each, with a copy of the same snapshot:
                   token=$(cksum </tmp/move.db | tr ' ' -) &&
                     etcdutl snapshot restore /tmp/move.db --data-dir=restored --initial-cluster-token="$token" &&
                     mkdir nightjar.old && mv member/* nightjar.old && mv restored/member/* member && rm -r restored
                 Give etcdutl the member's --name, --initial-advertise-peer-urls and --initial-cluster.
                 The token gives the cluster a new ID, because its Raft term starts again.
              4. Start etcd.

            If member/etcd-original exists, it holds etcd's files as they were when Nightjar imported them.
            To go back to that state, LOSING ALL LATER WRITES:

              1. If member/importing exists, start Nightjar once, so that it finishes moving these files.
              2. Stop all members. In the data directory of each:
                   test -d member/etcd-original &&
                     mkdir nightjar.old && mv member/* nightjar.old && mv nightjar.old/etcd-original/* member
              3. Start etcd, and restart its clients: revisions and Raft terms are used again.

            In both cases:

              - First move away a nightjar.old of an earlier attempt.
              - If etcd runs as another user, finish with: chown -R USER member/
              - With --wal-dir, move its content to nightjar.old/wal, and then move the files of member/wal there.
                If member/wal is a mount point, first mount it elsewhere, and treat it in the same way.

            Nightjar never reads etcd-original. Delete it when you no longer need it.
            """;

    private Placeholders() {}

    static List<String> namesIn(DirectoryKind kind) {
        return switch (kind) {
            case DATA -> List.of(README);
            case LOG -> List.of(WAL_FILE);
            case SNAPSHOTS -> List.of(EtcdData.DATABASE);
            case STORE -> List.of();
        };
    }

    /** Durably creates the placeholders that are missing. Does not create the log directory. */
    static void write(Path root, Path wal) throws IOException {
        Path database = EtcdData.database(root);
        if (Files.isRegularFile(database) && Files.size(database) == 0) {
            Files.delete(database);
        }
        FileSystem.real().createDirectoriesDurably(database);
        // The copy in the database's place is where etcd's error points, and survives tools that drop empty
        // directories.
        for (Path file : List.of(database.resolve(README), root.resolve(README), wal.resolve(WAL_FILE))) {
            if (Files.exists(file.resolveSibling("")) && !Files.exists(file)) {
                FileSystem.real().writeAtomically(file, TEXT);
            }
        }
    }
}
