/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.fs.testing;

import dev.nightjar.fs.FileSystem;
import java.io.IOException;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterClassTemplateInvocationCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeClassTemplateInvocationCallback;
import org.junit.jupiter.api.extension.ClassTemplateInvocationContext;
import org.junit.jupiter.api.extension.ClassTemplateInvocationContextProvider;
import org.junit.jupiter.api.extension.Extension;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * The file systems for a test's store and Raft log. They are unchanged, except while a class runs
 * {@linkplain AlsoWithWindowsRules with Windows' rules}. That state is global, which is safe because a JVM runs one class at a time.
 * Thread-safe.
 */
public final class TestFileSystems implements ClassTemplateInvocationContextProvider {
    private static final Object REAL_DISK = new Object();

    /** The rules of each disk that the current test has used; null if none are enforced. */
    private static @Nullable Map<Object, WindowsRules> disks;

    public static FileSystem real() {
        return real(_ -> false);
    }

    public static FileSystem real(Predicate<IOException> spaceReclaimer) {
        return apply(REAL_DISK, FileSystem.real(spaceReclaimer));
    }

    /** Returns the view of an in-memory file system. */
    public static FileSystem of(FileSystem inMemory) {
        return apply(inMemory, inMemory);
    }

    private static synchronized FileSystem apply(Object disk, FileSystem files) {
        return disks == null
                ? files
                : disks.computeIfAbsent(disk, _ -> new WindowsRules()).enforceOn(files);
    }

    /** Starts over, with or without the rules, and returns the rules that were in use. */
    private static synchronized List<WindowsRules> reset(boolean enforce) {
        List<WindowsRules> used = disks == null ? List.of() : List.copyOf(disks.values());
        disks = enforce ? new IdentityHashMap<>() : null;
        return used;
    }

    @Override
    public boolean supportsClassTemplate(ExtensionContext context) {
        return true;
    }

    @Override
    public Stream<ClassTemplateInvocationContext> provideClassTemplateInvocationContexts(ExtensionContext context) {
        return Stream.of(
                Boolean.getBoolean("nightjar.windows.rules")
                        ? new WindowsRun()
                        : new ClassTemplateInvocationContext() {});
    }

    private static final class WindowsRun
            implements ClassTemplateInvocationContext,
                    BeforeClassTemplateInvocationCallback,
                    AfterEachCallback,
                    AfterClassTemplateInvocationCallback {
        @Override
        public String getDisplayName(int invocationIndex) {
            return "with Windows' rules";
        }

        @Override
        public List<Extension> getAdditionalExtensions() {
            return List.of(this);
        }

        @Override
        public void beforeClassTemplateInvocation(ExtensionContext context) {
            var _ = reset(true);
        }

        @Override
        public void afterEach(ExtensionContext context) {
            for (WindowsRules rules : reset(true)) {
                if (!rules.violations().isEmpty()) {
                    throw new AssertionError(
                            "Windows would reject this", rules.violations().getFirst());
                }
            }
        }

        @Override
        public void afterClassTemplateInvocation(ExtensionContext context) {
            var _ = reset(false);
        }
    }
}
