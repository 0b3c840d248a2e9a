/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.integration.layering;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaField;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Detects settings that are parsed from a flag but never used. */
@Tag("operations")
class UnusedSettingsTest {
    private static final String CONFIG = "dev.nightjar.config.";

    /** Logs every setting, which does not count as a use. */
    private static final String STARTUP_LOG_CLASS = "dev.nightjar.launcher.StartupConfigLog";

    /** Settings that are only logged. Their flags are documented as having no effect. */
    private static final Set<String> LOGGED_ONLY = Set.of(
            "Discovery$Timeouts.dialTimeout",
            "ServerConfig$Raft.initialElectionTickAdvance",
            "ServerConfig$Raft.preVote",
            "ServerConfig$Raft.snapshotCatchupEntries",
            "ServerConfig$Storage.maxSnapshots",
            "ServerConfig$Storage.maxWals");

    @Test
    void every_setting_is_used_or_documented_as_ignored() {
        Set<String> unused = new ClassFileImporter()
                        .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
                        .importPackages(
                                "dev.nightjar.config",
                                "dev.nightjar.network",
                                "dev.nightjar.bootstrap",
                                "dev.nightjar.replication",
                                "dev.nightjar.services",
                                "dev.nightjar.server",
                                "dev.nightjar.launcher")
                        .stream()
                        .filter(type -> type.isRecord()
                                && type.getName()
                                        .matches("dev\\.nightjar\\.config\\."
                                                + "(ServerConfig|TlsConfig|Discovery)(\\$.*)?"))
                        .flatMap(type -> type.getFields().stream())
                        .filter(setting -> !setting.getModifiers().contains(JavaModifier.STATIC))
                        .filter(setting -> !isUsed(setting))
                        .map(setting -> setting.getFullName().substring(CONFIG.length()))
                        .collect(Collectors.toCollection(TreeSet::new));
        assertThat(unused).containsExactlyInAnyOrderElementsOf(LOGGED_ONLY);
    }

    private static boolean isUsed(JavaField setting) {
        JavaClass owner = setting.getOwner();
        boolean usedByOwner = setting.getAccessesToSelf().stream()
                .map(access -> access.getOrigin().getName())
                .anyMatch(method -> !method.equals(setting.getName()) && !method.equals("<init>"));
        return usedByOwner
                || owner.getMethod(setting.getName()).getAccessesToSelf().stream()
                        .map(JavaAccess::getOriginOwner)
                        .anyMatch(caller -> !caller.getName().equals(STARTUP_LOG_CLASS));
    }
}
