/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Authorization: users, roles and key permissions. The apply thread changes them through
 * {@link dev.nightjar.state.auth.AuthStore}; any thread checks requests against an immutable
 * {@link dev.nightjar.state.auth.AuthView}, which is the class to read first. This package sees passwords only as
 * hashes.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.state.auth;
