/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Locations within the console, which have the form `#/view?name=value`. Values are byte strings. */

import { percentDecode, percentEncode } from './bytes.js';

const MAX_LINKED_KEY_BYTES = 4096;

/** @returns {{view: string, parameters: Map<string, string>}} the current location */
export function currentRoute() {
  const [, view, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash);
  const parameters = new Map();
  for (const [, name, value] of query.matchAll(/(?:^|&)(\w+)=([^&]*)/g)) {
    parameters.set(name, percentDecode(value));
  }
  return { view, parameters };
}

/** Returns the URL of a location, without the parameters that are empty. */
export function href(view, parameters = {}) {
  const query = Object.entries(parameters)
    .filter(([, value]) => value)
    .map(([name, value]) => `${name}=${percentEncode(value)}`)
    .join('&');
  return query ? `#/${view}?${query}` : `#/${view}`;
}

/** Returns the URL of a key in the Keys view, or undefined if the key is too long for a list of links. */
export function keyHref(key) {
  return key.length <= MAX_LINKED_KEY_BYTES ? href('keys', { key }) : undefined;
}
