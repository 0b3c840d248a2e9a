/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The base class of the console's custom elements. */

import { delay, pageVisible } from './async.js';
import { render } from './lib/lit-html.js';

/**
 * A custom element that renders a lit-html template into its light DOM. A subclass implements `render()`, and calls
 * `update()` after changing its state.
 */
export class View extends HTMLElement {
  #controller = new AbortController();
  #scheduled = false;

  /** @returns {AbortSignal} aborted when the element leaves the document */
  get signal() {
    return this.#controller.signal;
  }

  connectedCallback() {
    this.#controller = new AbortController();
    this.start();
    this.update();
  }

  disconnectedCallback() {
    this.#controller.abort();
  }

  /** Starts the element's background work, which must end with {@link View#signal}. */
  start() {}

  /** Called after the first rendering. */
  firstRendered() {}

  /** Called after each rendering. */
  rendered() {}

  /** Schedules a rendering. Calls within one task are coalesced. */
  update() {
    if (this.#scheduled) {
      return;
    }
    this.#scheduled = true;
    queueMicrotask(() => {
      this.#scheduled = false;
      if (this.isConnected) {
        const first = !this.hasChildNodes();
        render(this.render(), this, { host: this });
        if (first) {
          this.firstRendered();
        }
        this.rendered();
      }
    });
  }

  /** Dispatches a bubbling custom event. */
  emit(type, detail) {
    this.dispatchEvent(new CustomEvent(type, { detail, bubbles: true }));
  }

  /**
   * Runs a task now and then repeatedly while the page is visible, and renders after each run. The failure of the
   * latest run is in `this.error`.
   *
   * @param {number} delayMillis the time between two runs
   * @param {(signal: AbortSignal) => Promise<void>} task
   * @param {AbortSignal} [signal] ends the polling
   */
  async poll(delayMillis, task, signal = this.signal) {
    await pageVisible(signal);
    while (!signal.aborted) {
      try {
        await task(signal);
        this.error = undefined;
      } catch (error) {
        if (signal.aborted) {
          return;
        }
        this.error = error;
      }
      this.update();
      await delay(delayMillis, signal);
      await pageVisible(signal);
    }
  }
}
