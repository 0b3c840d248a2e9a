/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.verify.layering;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaCall.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.equivalentTo;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackages;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.library.dependencies.SlicesRuleDefinition;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Who may depend on whom: between the modules, on libraries, and between the packages of a module. */
class LayeringTest {
    private static final String ROOT = "dev.nightjar.";
    private static final List<String> MODULES =
            List.of("api", "common", "wire", "consensus", "core", "server", "launcher", "testkit", "ctl");

    private static final JavaClasses ALL = new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .importPackages(MODULES.stream().map(ROOT::concat).toList());

    @Test
    void every_module_is_on_the_class_path() {
        Set<String> modules = ALL.stream()
                .map(type -> type.getPackageName().substring(ROOT.length()).split("\\.", 2)[0])
                .collect(Collectors.toCollection(TreeSet::new));
        assertThat(modules).containsExactlyInAnyOrderElementsOf(MODULES);
    }

    @ParameterizedTest
    @CsvSource({
        "api, common wire consensus core server launcher testkit ctl",
        "common, api wire consensus core server launcher testkit ctl",
        "wire, api consensus core server launcher testkit ctl",
        "consensus, api wire core server launcher testkit ctl",
        "core, wire consensus server launcher testkit ctl",
        "server, launcher testkit ctl",
        "launcher, testkit ctl",
        "testkit, launcher ctl",
        "ctl, wire consensus core server launcher testkit"
    })
    void a_module_does_not_see(String module, String others) {
        String[] forbidden = Arrays.stream(others.split(" "))
                .map(other -> ROOT + other + "..")
                .toArray(String[]::new);
        noClasses()
                .that()
                .resideInAPackage(ROOT + module + "..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(forbidden)
                .check(ALL);
    }

    @ParameterizedTest
    @CsvSource({
        "api, com.google.protobuf.. com.google.common.. com.google.api.. io.grpc.. javax.annotation..",
        "common, org.slf4j.. com.google.errorprone.annotations..",
        "wire, io.netty.. io.grpc.. org.slf4j.. com.google.errorprone.annotations..",
        "consensus, com.alipay.sofa.jraft.. com.google.protobuf.. org.slf4j.. com.google.errorprone.annotations..",
        "core, com.google.protobuf.. org.slf4j.. dev.nightjar.api.. com.google.errorprone.annotations.."
    })
    void a_module_uses_no_libraries_but(String module, String libraries) {
        String[] allowed = (libraries + " java.. javax.net.ssl.. org.jspecify.annotations.. dev.nightjar.common.. "
                        + ROOT + module + "..")
                .split(" ");
        classes()
                .that()
                .resideInAPackage(ROOT + module + "..")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage(allowed)
                .check(ALL);
    }

    @Test
    void nothing_knows_the_raft_engine_but_its_adaptor() {
        noClasses()
                .that()
                .resideOutsideOfPackage("dev.nightjar.consensus.jraft..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("com.alipay..")
                .check(ALL);
    }

    /** As the packages' own descriptions say. */
    @ParameterizedTest
    @CsvSource({
        "wire, wire.transport, wire",
        "wire, wire.http1, wire wire.transport",
        "wire, wire.http2, wire wire.transport",
        "wire, wire.grpc, wire wire.transport wire.http2",
        "wire, wire.client, wire wire.grpc",
        "wire, wire.inprocess, wire wire.grpc",
        "core, core.storage, ''",
        "core, core.bbolt, ''",
        "core, core.backup, core core.bbolt core.storage core.mvcc core.lease core.auth core.cluster core.apply",
        "core, core.mvcc, core.storage",
        "core, core.watch, core.mvcc",
        "core, core.cluster, core core.mvcc",
        "core, core.apply, core core.mvcc core.watch core.cluster core.lease core.auth",
        "core, core.lease, core core.mvcc",
        "core, core.auth, core core.mvcc",
        "consensus, consensus.log, consensus",
        "server, server.config, ''",
        "server, server.logging, server.config",
        "server, server.metrics, server.config server.logging server.node server.peer server.rpc",
        "server, server.http, server.config server.logging server.metrics server.node",
        "server, server.listener, server.config server.gateway server.metrics server.node server.peer server.rpc"
                + " server.security",
        "server, server.gateway, ''",
        "server, server.security, server.config server.logging",
        "server, server.peer, server.config server.logging",
        "server, server.node, server.peer",
        "server, server.integrity, server.node server.peer",
        "server, server.bootstrap, server.config server.http server.node server.security",
        "server, server.rpc, server.node server.config server.security",
        "server, server.trace, server.config server.rpc",
        "ctl, ctl.client, ''",
        "ctl, ctl.print, ctl.client",
        "ctl, ctl.command, ctl.client ctl.print",
        "ctl, ctl.train, ''"
    })
    void a_package_uses_no_others_of_its_module_but(String module, String name, String others) {
        String[] allowed = Arrays.stream((name + " " + others).strip().split(" "))
                .map(LayeringTest::packagePattern)
                .toArray(String[]::new);
        noClasses()
                .that()
                .resideInAPackage(packagePattern(name))
                .should()
                .dependOnClassesThat(resideInAPackage(ROOT + module + "..").and(resideOutsideOfPackages(allowed)))
                .check(ALL);
    }

    /** Matches a package with its sub-packages; the name of a module matches only its root package. */
    private static String packagePattern(String name) {
        return ROOT + name + (name.contains(".") ? ".." : "");
    }

    @Test
    void packages_are_free_of_cycles() {
        SlicesRuleDefinition.slices()
                .matching(ROOT + "(**)")
                .should()
                .beFreeOfCycles()
                .check(ALL);
    }

    @Test
    void who_knows_passwords_sees_nothing_of_the_state_but_users_and_roles() {
        noClasses()
                .that()
                .resideInAPackage("dev.nightjar.server.security..")
                .should()
                .dependOnClassesThat(resideInAPackage("dev.nightjar.core..")
                        .and(resideOutsideOfPackages("dev.nightjar.core", "dev.nightjar.core.auth")))
                .check(ALL);
    }

    @Test
    void the_library_for_command_lines_is_used_in_ctl_only() {
        noClasses()
                .that()
                .resideOutsideOfPackage("dev.nightjar.ctl..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("picocli..")
                .check(ALL);
    }

    /** An embedded server must not change what it shares with its host. */
    @Test
    void only_programs_touch_process_wide_state() {
        noClasses()
                .that()
                .resideOutsideOfPackages("dev.nightjar.launcher..", "dev.nightjar.ctl..")
                .should()
                .accessTargetWhere(describe("is process-wide", LayeringTest::isProcessWide))
                .orShould()
                .dependOnClassesThat()
                .resideInAnyPackage("ch.qos.logback..", "sun.misc..")
                .check(ALL);
    }

    private static boolean isProcessWide(JavaAccess<?> access) {
        String name = access.getName();
        return switch (access.getTargetOwner().getName()) {
            case "java.lang.System" -> name.matches("gc|exit|set(Out|Err|In)|(set|clear)Property|[gs]etProperties");
            case "java.lang.Runtime" -> name.matches("gc|exit|halt|addShutdownHook");
            case "java.security.Security" -> name.matches("setProperty|addProvider|insertProviderAt");
            case "java.lang.Thread" -> name.equals("setDefaultUncaughtExceptionHandler");
            default -> false;
        };
    }

    /** The JVM's schedulers would outlive an embedded server. Profiles are exempt, as Flight Recorder does too. */
    @Test
    void the_server_starts_no_threads_of_the_jvm() {
        noClasses()
                .that()
                .resideInAnyPackage(
                        "dev.nightjar.common..",
                        "dev.nightjar.wire..",
                        "dev.nightjar.consensus..",
                        "dev.nightjar.core..",
                        "dev.nightjar.server..")
                .and()
                .doNotHaveSimpleName("ProfileHandler")
                .should()
                .accessTargetWhere(describe("needs a scheduler of the JVM", LayeringTest::needsJvmScheduler))
                .check(ALL);
    }

    private static boolean needsJvmScheduler(JavaAccess<?> access) {
        return access.getTargetOwner().getPackageName().startsWith("java.")
                && access.getName()
                        .matches("ofVirtual|startVirtualThread|newVirtualThreadPerTaskExecutor|commonPool"
                                + "|parallel(Stream)?|delayedExecutor|orTimeout|completeOnTimeout");
    }

    /** Protobuf's own parsers keep unknown fields and allocate without bound. */
    @Test
    void protobuf_is_parsed_only_by_the_bounded_parsers() {
        noClasses()
                .that()
                .resideInAnyPackage(
                        "dev.nightjar.core..",
                        "dev.nightjar.server..",
                        "dev.nightjar.launcher..",
                        "dev.nightjar.consensus..")
                .and()
                .haveNameNotMatching(".*\\.(ProtoParser|PeerMessages)")
                .should()
                .accessTargetWhere(describe("parses protobuf", LayeringTest::parsesProtobuf))
                .check(ALL);
    }

    private static boolean parsesProtobuf(JavaAccess<?> access) {
        return access.getName().matches("(parse|merge)(Partial)?(Delimited)?From");
    }

    @Test
    void files_and_directories_are_not_created_with_the_umask() {
        noClasses()
                .that()
                .doNotHaveSimpleName("OwnerOnlyFiles")
                .should()
                .callMethodWhere(target(owner(equivalentTo(Files.class)))
                        .and(target(nameMatching("createFile|createDirector(y|ies)"))))
                .check(ALL);
    }

    @Test
    void no_main_code_sees_test_libraries() {
        noClasses()
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("org.junit..", "org.assertj..", "com.tngtech.archunit..")
                .check(ALL);
    }

    @Test
    void core_has_no_clock_no_chance_no_environment_and_no_thread_of_its_own() {
        purity("dev.nightjar.core..").check(ALL);
    }

    @Test
    void a_class_that_reads_the_clock_or_starts_a_thread_would_be_seen() {
        JavaClasses guilty = new ClassFileImporter().importClasses(ReadsTheClock.class, StartsAThread.class);
        var result = purity("dev.nightjar.verify.layering..").evaluate(guilty);
        assertThat(result.getFailureReport().getDetails())
                .anyMatch(detail -> detail.contains("nanoTime"))
                .anyMatch(detail -> detail.contains("StartsAThread"));
    }

    @Test
    void only_apply_and_a_restore_change_keys() {
        noClasses()
                .that()
                .resideOutsideOfPackages(
                        "dev.nightjar.core.apply..", "dev.nightjar.core.mvcc..", "dev.nightjar.core.backup..")
                .should()
                .callMethodWhere(StoreWrites.call(StoreWrites.KEYS))
                .check(ALL);
    }

    @Test
    void only_apply_and_the_registries_of_core_change_rows() {
        noClasses()
                .that()
                .resideOutsideOfPackages(
                        "dev.nightjar.core.apply..",
                        "dev.nightjar.core.mvcc..",
                        "dev.nightjar.core.lease..",
                        "dev.nightjar.core.auth..",
                        "dev.nightjar.core.cluster..")
                .should()
                .callMethodWhere(StoreWrites.call(StoreWrites.ROWS))
                .check(ALL);
    }

    @Test
    void the_methods_that_change_the_store_have_not_been_renamed() {
        assertThat(StoreWrites.missing(ALL))
                .as("methods that the rules name and that do not exist")
                .isEmpty();
    }

    private static ArchRule purity(String packages) {
        return noClasses()
                .that()
                .resideInAPackage(packages)
                .should()
                .callMethodWhere(Impurities.call())
                .orShould()
                .callConstructorWhere(Impurities.construction());
    }

    private static final class ReadsTheClock {
        @SuppressWarnings("unused")
        long now() {
            return System.nanoTime();
        }
    }

    private static final class StartsAThread {
        @SuppressWarnings("unused")
        Thread start() {
            return new Thread(() -> {});
        }
    }
}
