/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Cancelable waits. Each resolves early when its signal is aborted. */

/** Resolves at the next event of the given type. */
export function nextEvent(target, type, signal) {
  return wait(signal, (done, listening) => target.addEventListener(type, done, { signal: listening }));
}

/** Resolves after the given time. */
export function delay(millis, signal) {
  return wait(signal, (done) => setTimeout(done, millis));
}

/** Resolves once the page is not in a background tab. */
export async function pageVisible(signal) {
  if (document.hidden) {
    await nextEvent(document, 'visibilitychange', signal);
  }
}

/** Removes all listeners afterwards, so that waits do not accumulate on a long-lived signal. */
async function wait(signal, register) {
  if (signal?.aborted) {
    return;
  }
  const listeners = new AbortController();
  await new Promise((resolve) => {
    signal?.addEventListener('abort', resolve, { signal: listeners.signal });
    register(resolve, listeners.signal);
  });
  listeners.abort();
}
