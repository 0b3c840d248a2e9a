/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Replacements for the few classes through which JRaft changes process-wide state or keeps it forever. JRaft has no
 * option or service interface for any of them. Each has the name of the original and the members that a node uses.
 *
 * <p>They precede JRaft on every class path that Maven builds, and the shaded jars leave the originals out. Compare them
 * with the originals when upgrading JRaft; {@code ReplacedClassesTest} checks that everything links.
 */
package com.alipay.sofa.jraft;
