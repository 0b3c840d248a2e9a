/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.consensus.jraft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.util.ByteBufferCollector;
import com.alipay.sofa.jraft.util.SystemPropertyUtil;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.constantpool.FieldRefEntry;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.invoke.MethodType;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.Set;
import java.util.TreeSet;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import org.junit.jupiter.api.Test;

/**
 * JRaft swallows errors in its tasks, so a method missing from a replaced or regenerated class would show only as a
 * hang.
 */
class ReplacedClassesTest {
    /** JRaft's RPC server and Bolt transport, signal handlers, own log storage and test helpers. */
    private static final String UNUSED = ".*/(RaftGroupService|ProtobufSerializer|\\w+Processor|\\w+SignalHandler"
            + "|RocksDB\\w+|RaftRpcServerFactory|BoltRaftRpcFactory)(\\$.*)?\\.class";

    @Test
    void jraft_links_against_the_classes_that_replace_its_own() throws Exception {
        Path replacements = location(NodeManager.class);
        assertThat(replacements).isEqualTo(location(JraftTasks.class));
        Set<String> missing = new TreeSet<>();
        try (JarFile jraft = new JarFile(location(NodeImpl.class).toFile())) {
            for (JarEntry entry : Collections.list(jraft.entries())) {
                String name = entry.getName();
                String outer = name.replaceFirst("\\$.*", ".class");
                if (!name.endsWith(".class") || name.matches(UNUSED) || Files.exists(replacements.resolve(outer))) {
                    continue;
                }
                ClassModel user =
                        ClassFile.of().parse(jraft.getInputStream(entry).readAllBytes());
                for (PoolEntry constant : user.constantPool()) {
                    if (constant instanceof MemberRefEntry member
                            && Files.exists(replacements.resolve(member.owner().asInternalName() + ".class"))
                            && !exists(member)) {
                        missing.add(member.owner().asInternalName() + "." + member.name());
                    }
                }
            }
        }

        // Called only if signals are supported.
        assertThat(missing).containsExactly("com/alipay/sofa/jraft/util/SignalHelper.addSignal");
    }

    @Test
    void buffers_are_not_cached() {
        assertThat(ByteBufferCollector.allocateByRecyclers(1).recycle()).isFalse();
    }

    @Test
    void jraft_sees_the_operating_system_but_no_other_system_property() {
        assertThat(SystemPropertyUtil.get("os.name", "")).isEqualTo(System.getProperty("os.name"));
        assertThat(SystemPropertyUtil.get("user.dir", "hidden")).isEqualTo("hidden");
    }

    private static boolean exists(MemberRefEntry member) throws ClassNotFoundException {
        ClassLoader loader = ReplacedClassesTest.class.getClassLoader();
        Class<?> owner = Class.forName(member.owner().asInternalName().replace('/', '.'), false, loader);
        String name = member.name().stringValue();
        if (member instanceof FieldRefEntry) {
            return Arrays.stream(owner.getFields())
                    .anyMatch(field -> field.getName().equals(name));
        }
        MethodType type = MethodType.fromMethodDescriptorString(member.type().stringValue(), loader);
        if (name.equals("<init>")) {
            return Arrays.stream(owner.getConstructors())
                    .anyMatch(constructor -> Arrays.equals(constructor.getParameterTypes(), type.parameterArray()));
        }
        return Arrays.stream(owner.getMethods())
                .anyMatch(method -> method.getName().equals(name)
                        && type.equals(MethodType.methodType(method.getReturnType(), method.getParameterTypes())));
    }

    private static Path location(Class<?> type) throws URISyntaxException {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
    }
}
