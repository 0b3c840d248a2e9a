/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The services for operating a cluster: Cluster and Maintenance, and gRPC's standard health and reflection
 * services. They are independent of each other; {@link dev.nightjar.services.admin.MaintenanceServer} is a typical
 * one to start with.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services.admin;
