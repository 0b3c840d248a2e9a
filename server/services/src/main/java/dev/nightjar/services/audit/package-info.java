/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * The audit log of {@code --audit-log}. {@link dev.nightjar.services.audit.AuditPolicy} decides what is recorded, and
 * {@link dev.nightjar.services.audit.AuditLog} writes it without blocking its callers.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.services.audit;
