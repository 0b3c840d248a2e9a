/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Replacements for the JRaft classes that modify or leak process-wide state. JRaft has no option or SPI for any of
 * them. Each replacement has the original's name and the members that a node uses.
 *
 * <p>They precede JRaft on every class path that Maven builds, and the shaded jars exclude the originals. Compare them
 * with the originals when upgrading JRaft; {@code ReplacedClassesTest} checks that everything links.
 */
package com.alipay.sofa.jraft;
