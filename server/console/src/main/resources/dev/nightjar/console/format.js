/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Formatting of numbers and times. The functions accept the gateway's decimal strings and absent fields. */

const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Formats an integer with thousands separators. */
export function formatCount(count = 0) {
  return BigInt(count).toLocaleString('en-US');
}

/** Formats a count with its noun, such as `1 key` or `2 keys`. */
export function plural(count, noun) {
  return `${formatCount(count)} ${noun}${BigInt(count) === 1n ? '' : 's'}`;
}

/** Formats a number of bytes, such as `1.5 MiB`. */
export function formatSize(bytes = 0) {
  let size = Number(bytes);
  let unit = 0;
  while (size >= 1024 && unit < SIZE_UNITS.length - 1) {
    size /= 1024;
    unit++;
  }
  return `${unit === 0 ? size : size.toFixed(1)} ${SIZE_UNITS[unit]}`;
}

/** Formats whole seconds with their two largest units, such as `4m 10s`. */
export function formatDuration(seconds = 0) {
  const total = BigInt(seconds);
  const parts = [`${total / 86_400n}d`, `${(total / 3600n) % 24n}h`, `${(total / 60n) % 60n}m`, `${total % 60n}s`];
  const isNotZero = (part) => !part.startsWith('0');
  const first = parts.findIndex(isNotZero);
  return first < 0 ? '0s' : parts.slice(first, first + 2).filter(isNotZero).join(' ');
}

/** Formats a member or lease ID in hex, as the command-line client does. */
export function formatId(id = 0) {
  return BigInt(id).toString(16);
}

/** Formats milliseconds since the epoch in the browser's time zone, such as `2026-12-29 14:05:11`. */
export function formatTime(millis) {
  const date = new Date(Number(millis));
  return new Date(date - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 19).replace('T', ' ');
}
