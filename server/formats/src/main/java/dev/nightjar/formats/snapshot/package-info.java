/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
/**
 * Backup and restore in etcd's snapshot format, which etcd's tools can read. This package maps the store to buckets;
 * {@link dev.nightjar.formats.bbolt} implements the file format.
 *
 * <pre>
 *   key                          the retained changes, by revision
 *   lease, alarm                 leases and alarms
 *   auth, authRoles, authUsers   auth settings, roles and users
 *   cluster, members             cluster version and members
 *   meta                         compacted revision, applied index and storage version
 * </pre>
 *
 * <p>Start with {@link dev.nightjar.formats.snapshot.StoreBackup} and {@link dev.nightjar.formats.snapshot.StoreRestore}.
 * A continuous backup uses a stream of {@link dev.nightjar.formats.snapshot.BackupRecord}s instead.
 */
@org.jspecify.annotations.NullMarked
package dev.nightjar.formats.snapshot;
