/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.mvcc.rows;

/**
 * One entry of replicated metadata, such as a member, an alarm or a lease. Rows have no history.
 *
 * @param type one of {@link RowTypes}
 * @param id unique within the type
 * @param body the content, which must not be modified
 */
public record Row(int type, byte[] id, byte[] body) {}
