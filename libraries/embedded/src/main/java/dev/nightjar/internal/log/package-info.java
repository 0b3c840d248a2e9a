/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The classes that enter the shaded jar without relocation, because they refer to the host's logging APIs. They may use
 * only the JDK, each other and the SLF4J 1.7 API, and must have no nested classes; libraries/embedded/pom.xml lists them.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.internal.log;
