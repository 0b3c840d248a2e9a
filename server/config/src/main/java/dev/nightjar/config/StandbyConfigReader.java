/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.config;

import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Validates the flags of a standby. */
final class StandbyConfigReader {

    private StandbyConfigReader() {}

    /** Returns null without {@code --standby-of}. */
    static @Nullable StandbyConfig read(FlagValues flags) throws ConfigException {
        if (flags.get(Flags.STANDBY_OF).isEmpty()) {
            for (Flag<?> flag : Flags.ALL) {
                if (flag.section() == Flag.Section.STANDBY
                        && flags.get(flag) instanceof String text
                        && !text.isEmpty()) {
                    throw new ConfigException("--" + flag.name() + " requires --standby-of");
                }
            }
            return null;
        }
        if (!flags.get(Flags.ROOT_PASSWORD_FILE).isEmpty()) {
            throw new ConfigException(
                    "--standby-of cannot be combined with --root-password-file: a standby copies its users from"
                            + " the source");
        }
        if (!flags.get(Flags.BACKUP_RESTORE).equals("never")) {
            throw new ConfigException(
                    "--standby-of cannot be combined with --backup-restore: an empty standby copies its source");
        }
        requireTogether(flags, Flags.STANDBY_CERT, Flags.STANDBY_KEY);
        requireTogether(flags, Flags.STANDBY_USER, Flags.STANDBY_PASSWORD_FILE);
        TlsConfigReader.requireTls(flags, Flags.STANDBY_OF, List.of(Flags.STANDBY_CACERT, Flags.STANDBY_CERT));
        try {
            return new StandbyConfig(
                    flags.get(Flags.STANDBY_OF),
                    path(flags, Flags.STANDBY_CACERT),
                    path(flags, Flags.STANDBY_CERT),
                    path(flags, Flags.STANDBY_KEY),
                    flags.get(Flags.STANDBY_USER),
                    path(flags, Flags.STANDBY_PASSWORD_FILE));
        } catch (IllegalArgumentException e) {
            throw new ConfigException("invalid --standby-of: " + e.getMessage(), e);
        }
    }

    private static void requireTogether(FlagValues flags, Flag<String> first, Flag<String> second)
            throws ConfigException {
        if (flags.get(first).isEmpty() != flags.get(second).isEmpty()) {
            throw new ConfigException("both --" + first.name() + " and --" + second.name() + " must be set");
        }
    }

    private static @Nullable Path path(FlagValues flags, Flag<String> flag) {
        return flags.get(flag).isEmpty() ? null : Path.of(flags.get(flag));
    }
}
