/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The recent samples behind a chart. */

/** The time between two polls of the Watchers and Cluster views. */
export const POLL_MILLIS = 2000;

export const RETENTION_SECONDS = 300;

/** Samples that are further apart are not connected: the view was hidden in between. */
const MAX_INTERVAL_SECONDS = 10;

/** The samples of the last five minutes. A sample has a `time` in seconds, and numbers under any other names. */
export class History {
  /** Oldest first. The array is replaced on each change. */
  samples = [];

  /** @returns {object} the last sample, or an empty object if it is too old to describe the present */
  get current() {
    const last = this.samples.at(-1);
    return last && Date.now() / 1000 - last.time <= MAX_INTERVAL_SECONDS ? last : {};
  }

  /** Appends a sample at the present time. Without values, it is a gap. */
  add(values = {}) {
    const time = Date.now() / 1000;
    const kept = this.samples.filter((sample) => sample.time < time && sample.time >= time - RETENTION_SECONDS);
    if (kept.length > 0 && time - kept.at(-1).time > MAX_INTERVAL_SECONDS) {
      kept.push({ time: kept.at(-1).time + POLL_MILLIS / 1000 });
    }
    this.samples = [...kept, { ...values, time }];
  }
}
