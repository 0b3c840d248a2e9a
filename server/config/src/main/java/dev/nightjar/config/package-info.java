/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Server configuration, compatible with etcd's flags, environment variables and YAML file.
 *
 * <p>Start with {@link dev.nightjar.config.Flags}, which defines every flag.
 * {@link dev.nightjar.config.CommandLine} collects the values, and
 * {@link dev.nightjar.config.ConfigReader} validates them and builds the immutable
 * {@link dev.nightjar.config.ServerConfig}. This package depends on no other server package.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.config;
