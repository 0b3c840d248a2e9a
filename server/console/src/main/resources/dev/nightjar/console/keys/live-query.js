/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file A cached read that is repeated when its result may have changed. */

import { Code } from '../api.js';
import { delay } from '../async.js';

const MIN_DELAY_MILLIS = 250;
const MAX_DELAY_MILLIS = 3000;

/**
 * Coalesces invalidations, so that its load on the server does not depend on the write rate: one read is in flight at a
 * time, followed by a delay that grows with the read's duration. A failed read is retried, unless it was denied.
 *
 * @template T
 */
export class LiveQuery {
  /** @type {T | undefined} the latest result; undefined until the first one */
  value;

  /** @type {Error | undefined} the failure of the latest read */
  error;

  #read;
  #onChange;
  #signal;
  #stale = false;
  #running = false;

  /**
   * Starts the first read.
   *
   * @param {(signal: AbortSignal) => Promise<T>} read
   * @param {() => void} onChange called after each read
   * @param {AbortSignal} signal ends the query
   */
  constructor(read, onChange, signal) {
    this.#read = read;
    this.#onChange = onChange;
    this.#signal = signal;
    this.invalidate();
  }

  /** Ensures that a read starts after this call. */
  invalidate() {
    this.#stale = true;
    if (!this.#running) {
      this.#run();
    }
  }

  async #run() {
    this.#running = true;
    while (this.#stale && !this.#signal.aborted) {
      this.#stale = false;
      const start = performance.now();
      try {
        this.value = await this.#read(this.#signal);
        this.error = undefined;
      } catch (error) {
        this.error = error;
        this.#stale ||= error.code !== Code.PERMISSION_DENIED; // each denial goes to the audit log
      }
      if (!this.#signal.aborted) {
        this.#onChange();
      }
      const backoff = this.error ? MAX_DELAY_MILLIS : 2 * (performance.now() - start);
      await delay(Math.min(Math.max(backoff, MIN_DELAY_MILLIS), MAX_DELAY_MILLIS), this.#signal);
    }
    this.#running = false;
  }
}
