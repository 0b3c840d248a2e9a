/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.state.auth;

import dev.nightjar.proto.authpb.Role;
import dev.nightjar.proto.authpb.User;
import java.util.List;

/**
 * The persistent auth state, as exported to and restored from a backup.
 *
 * @param enabled whether authentication is enabled
 * @param revision the auth revision
 * @param users sorted by name
 * @param roles sorted by name
 */
public record AuthSnapshot(boolean enabled, long revision, List<User> users, List<Role> roles) {}
