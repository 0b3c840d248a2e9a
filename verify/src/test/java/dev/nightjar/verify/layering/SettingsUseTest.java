/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.layering;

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
import org.junit.jupiter.api.Test;

/** A setting that is read from a flag and then forgotten would be a promise that nobody keeps. */
class SettingsUseTest {
    private static final String CONFIG = "dev.nightjar.server.config.";

    /** Shows all of them, which is no use of them. */
    private static final String START_LINE = "dev.nightjar.launcher.StartupConfigLog";

    /** What only the log shows; the help of their flags says that they have no effect. */
    private static final Set<String> SHOWN_ONLY = Set.of(
            "Discovery$Timeouts.dialTimeout",
            "ServerConfig$Raft.initialElectionTickAdvance",
            "ServerConfig$Raft.preVote",
            "ServerConfig$Raft.snapshotCatchupEntries",
            "ServerConfig$Storage.maxSnapshots",
            "ServerConfig$Storage.maxWals");

    @Test
    void every_setting_has_a_user_or_is_known_to_have_no_effect() {
        Set<String> unused = new ClassFileImporter()
                        .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
                        .importPackages("dev.nightjar.server", "dev.nightjar.launcher")
                        .stream()
                        .filter(type -> type.isRecord()
                                && type.getName()
                                        .matches("dev\\.nightjar\\.server\\.config\\."
                                                + "(ServerConfig|TlsConfig|Discovery)(\\$.*)?"))
                        .flatMap(type -> type.getFields().stream())
                        .filter(setting -> !setting.getModifiers().contains(JavaModifier.STATIC))
                        .filter(setting -> !isUsed(setting))
                        .map(setting -> setting.getFullName().substring(CONFIG.length()))
                        .collect(Collectors.toCollection(TreeSet::new));
        assertThat(unused).containsExactlyInAnyOrderElementsOf(SHOWN_ONLY);
    }

    private static boolean isUsed(JavaField setting) {
        JavaClass owner = setting.getOwner();
        boolean withinItsRecord = setting.getAccessesToSelf().stream()
                .map(access -> access.getOrigin().getName())
                .anyMatch(method -> !method.equals(setting.getName()) && !method.equals("<init>"));
        return withinItsRecord
                || owner.getMethod(setting.getName()).getAccessesToSelf().stream()
                        .map(JavaAccess::getOriginOwner)
                        .anyMatch(user -> !user.getName().equals(START_LINE));
    }
}
