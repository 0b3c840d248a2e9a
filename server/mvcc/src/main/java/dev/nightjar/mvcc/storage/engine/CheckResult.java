/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.storage.engine;

import dev.nightjar.mvcc.storage.CorruptStoreException;
import java.nio.file.Path;
import java.util.List;

/**
 * The result of one offline check.
 *
 * @param subject what was checked
 * @param detail a short summary of its content
 * @param findings the problems found, if any
 */
public record CheckResult(String subject, String detail, List<Finding> findings) {

    public CheckResult {
        findings = List.copyOf(findings);
    }

    /**
     * A problem in a file.
     *
     * @param offset byte offset of the invalid frame, header or chunk
     * @param description the message for the operator, without file and offset
     */
    public record Finding(Kind kind, String file, long offset, String description) {

        /** How recovery treats a finding. */
        public enum Kind {
            /** Durable data has changed or is missing. */
            DAMAGE,
            /** A torn write or an obsolete file. Recovery removes it without data loss. */
            REPAIRABLE
        }

        static Finding damage(Path file, long offset, String description) {
            return new Finding(Kind.DAMAGE, file.toString(), offset, description);
        }

        static Finding repairable(Path file, long offset, String description) {
            return new Finding(Kind.REPAIRABLE, file.toString(), offset, description);
        }

        public static Finding of(CorruptStoreException cause) {
            return new Finding(Kind.DAMAGE, cause.file(), cause.offset(), cause.description());
        }

        public boolean isDamage() {
            return kind == Kind.DAMAGE;
        }
    }
}
