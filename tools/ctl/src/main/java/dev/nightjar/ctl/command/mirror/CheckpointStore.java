/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command.mirror;

/** Keeps the checkpoint of one mirror across restarts. Failures are thrown as {@link CtlException}. */
interface CheckpointStore extends AutoCloseable {

    /** Keeps nothing. */
    CheckpointStore NONE = new CheckpointStore() {
        @Override
        public MirrorCheckpoint load() {
            return new MirrorCheckpoint();
        }

        @Override
        public void save(MirrorCheckpoint checkpoint) {}

        @Override
        public void close() {}
    };

    /** Returns the saved checkpoint, or that of a new mirror. */
    MirrorCheckpoint load();

    /** Replaces the saved checkpoint atomically. */
    void save(MirrorCheckpoint checkpoint);

    @Override
    void close();
}
