/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import dev.nightjar.base.GoDuration;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Validates the backup flags of a member that has {@code --backup-url}. */
final class BackupConfigReader {
    private static final Duration MIN_INTERVAL = Duration.ofMillis(100);

    private final FlagValues flags;

    BackupConfigReader(FlagValues flags) {
        this.flags = flags;
    }

    BackupConfig read(ServerConfig.Member member, ServerConfig.Cluster cluster) throws ConfigException {
        ArchiveUrl url = url(member);
        Duration interval = flags.get(Flags.BACKUP_INTERVAL);
        if (interval.compareTo(MIN_INTERVAL) < 0) {
            throw new ConfigException("--backup-interval must be at least " + GoDuration.format(MIN_INTERVAL)
                    + " (set to " + GoDuration.format(interval) + ")");
        }
        String keyFile = flags.get(Flags.BACKUP_KEY_FILE);
        BackupConfig.Restore restore = restore(cluster);
        return new BackupConfig(
                url,
                keyFile.isEmpty() ? null : Path.of(keyFile),
                flags.get(Flags.BACKUP_OLD_KEY_FILES),
                interval,
                positive(Flags.BACKUP_BASE_INTERVAL, flags.get(Flags.BACKUP_BASE_INTERVAL)),
                positive(Flags.BACKUP_RETENTION, retention()),
                positive(Flags.BACKUP_SHUTDOWN_TIMEOUT, flags.get(Flags.BACKUP_SHUTDOWN_TIMEOUT)),
                restore,
                flags.get(Flags.BACKUP_RESTORE_HISTORY),
                revisionBump(cluster));
    }

    private @Nullable Long revisionBump(ServerConfig.Cluster cluster) throws ConfigException {
        String text = flags.get(Flags.BACKUP_RESTORE_BUMP_REVISION);
        if (!text.matches("[0-9]{0,13}")) {
            throw new ConfigException(
                    "--backup-restore-bump-revision must be a number of up to 13 digits (set to \"" + text + "\")");
        }
        return text.isEmpty() ? cluster.bump().amount() : Long.valueOf(text);
    }

    private ArchiveUrl url(ServerConfig.Member member) throws ConfigException {
        try {
            ArchiveUrl url = ArchiveUrl.parse(flags.get(Flags.BACKUP_URL));
            if (url instanceof ArchiveUrl.Directory archive) {
                requireOutside(archive.path(), member.dataDir().resolve("member"));
                requireOutside(archive.path(), member.walDir());
            }
            return url;
        } catch (IllegalArgumentException e) {
            // The cause is dropped because it can quote credentials.
            throw new ConfigException("invalid --backup-url: " + CommandLine.redactUrl(String.valueOf(e.getMessage())));
        }
    }

    private static void requireOutside(Path archive, @Nullable Path directory) throws ConfigException {
        if (directory != null
                && archive.normalize().startsWith(directory.toAbsolutePath().normalize())) {
            throw new ConfigException("--backup-url must be outside " + directory + ", which holds the member's data");
        }
    }

    private Duration retention() throws ConfigException {
        String text = flags.get(Flags.BACKUP_RETENTION);
        try {
            return GoDuration.parseWithDays(text);
        } catch (IllegalArgumentException e) {
            throw new ConfigException(
                    "--backup-retention must be a duration such as 7d or 36h (set to \"" + text + "\")", e);
        }
    }

    private static Duration positive(Flag<?> flag, Duration value) throws ConfigException {
        if (!value.isPositive()) {
            throw new ConfigException("--" + flag.name() + " must be >0 (set to " + GoDuration.format(value) + ")");
        }
        return value;
    }

    /** A member that restored itself next to others would have a history of its own. */
    private BackupConfig.Restore restore(ServerConfig.Cluster cluster) throws ConfigException {
        String mode = flags.get(Flags.BACKUP_RESTORE);
        if (mode.equals("never")) {
            for (Flag<String> flag : List.of(Flags.BACKUP_RESTORE_HISTORY, Flags.BACKUP_RESTORE_BUMP_REVISION)) {
                if (!flags.get(flag).isEmpty()) {
                    throw new ConfigException("--" + flag.name() + " requires --backup-restore=if-exists or always");
                }
            }
            return flags.isSet(Flags.BACKUP_RESTORE) ? BackupConfig.Restore.NEVER : BackupConfig.Restore.UNSET;
        }
        String conflict;
        if (cluster.readReplica()) {
            conflict = "--read-replica";
        } else if (cluster.state() == ServerConfig.ClusterState.EXISTING) {
            conflict = "--initial-cluster-state=existing";
        } else if (cluster.discovery().isConfigured()) {
            conflict = "discovery";
        } else if (cluster.initial().members().size() > 1 && !cluster.isAuto()) {
            conflict = "several members in --initial-cluster";
        } else {
            return mode.equals("always") ? BackupConfig.Restore.ALWAYS : BackupConfig.Restore.IF_EXISTS;
        }
        throw new ConfigException(
                "--backup-restore is for a single-member cluster and cannot be combined with " + conflict
                        + "; restore a larger cluster with 'nightjar backup restore' or --initial-cluster-state=auto");
    }
}
