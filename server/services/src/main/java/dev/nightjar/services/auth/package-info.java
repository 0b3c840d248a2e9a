/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/** The Auth service: logins, passwords, users and roles. Start at {@link dev.nightjar.services.auth.AuthServer}. */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services.auth;
