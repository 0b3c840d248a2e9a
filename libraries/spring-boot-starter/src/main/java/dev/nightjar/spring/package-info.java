/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Connects a Spring Boot application to Nightjar or etcd. Start with {@link dev.nightjar.spring.NightjarProperties} and
 * {@link dev.nightjar.spring.NightjarAutoConfiguration}.
 *
 * <p>One jar serves Spring Boot 3.5 and 4. Apart from the health indicators, it therefore uses no class that Boot 4 has
 * moved, such as the bootstrap context, {@code EnvironmentPostProcessor} and the web server's events.
 */
@NullMarked
package dev.nightjar.spring;

import org.jspecify.annotations.NullMarked;
