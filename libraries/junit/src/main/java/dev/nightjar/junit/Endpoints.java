/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Injects the client URLs of the cluster into a parameter, or with {@link NightjarTest} into a field. The type decides
 * the form:
 *
 * <ul>
 *   <li>{@code List<URI>}, {@code List<String>}, {@code URI[]}, {@code String[]}: one URL for each member;
 *   <li>{@code String}: the URLs, separated by commas;
 *   <li>{@code URI}: the URL of the first member.
 * </ul>
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.PARAMETER, ElementType.FIELD})
public @interface Endpoints {}
