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
import org.jspecify.annotations.Nullable;

/**
 * The finding that a member's data does not continue the history that it should. It is stored with the data, so that a
 * restart does not serve that data while the evidence is unreachable.
 *
 * @param backup the backup settings on which it depends; empty if it holds under any settings
 * @param revision the highest revision of the history that the member has missed
 * @param finding what each side has, as one line
 * @param remedy one line
 */
public record Outdated(String backup, long revision, String finding, String remedy) {
    static final String NAME = "outdated";

    private static final String FORMAT = "nightjar outdated 1";

    public String message() {
        return finding + ". " + remedy;
    }

    /** Returns null if the data directory has no finding. */
    public static @Nullable Outdated read(Path dataDir) throws UnusableFilesException {
        Path file = fileIn(dataDir);
        try {
            if (!Files.exists(file)) {
                return null;
            }
            List<String> lines = Files.readAllLines(file);
            if (lines.size() != 5
                    || !lines.getFirst().equals(FORMAT)
                    || !lines.get(2).matches("[0-9]{1,18}")) {
                throw new UnusableFilesException(file + " has an unknown format. Delete it to compare the data again");
            }
            return new Outdated(lines.get(1), Long.parseLong(lines.get(2)), lines.get(3), lines.get(4));
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    public void write(Path dataDir) throws IOException {
        FileSystem.real()
                .writeAtomically(
                        fileIn(dataDir),
                        String.join("\n", FORMAT, backup, Long.toString(revision), finding, remedy) + "\n");
    }

    public static void delete(Path dataDir) throws UnusableFilesException {
        try {
            Files.deleteIfExists(fileIn(dataDir));
        } catch (IOException e) {
            throw UnusableFilesException.of(dataDir, e);
        }
    }

    private static Path fileIn(Path dataDir) {
        return dataDir.resolve(DataDirectory.MEMBER, NAME);
    }
}
