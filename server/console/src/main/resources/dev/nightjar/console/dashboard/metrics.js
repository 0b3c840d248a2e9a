/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Turns the member's `/metrics` into samples of gauges, request rates and latencies. */

import { request } from '../api.js';
import { History } from './history.js';

const REQUEST_BUCKETS = 'etcd_server_request_duration_seconds_bucket';
const READ_TYPES = /type="(Range|ReadonlyTxn)"/;

/** Shared by the views, so that switching between them keeps the charts. The metrics need no login. */
export const metrics = new History();

let previous = null;

/** Adds a sample to {@link metrics}, or a gap if the request fails. */
export async function sampleMetrics(signal) {
  let scrape;
  try {
    scrape = parseScrape(await (await request('/metrics', { signal })).text(), performance.now() / 1000);
  } catch (error) {
    previous = null;
    metrics.add();
    throw error;
  }
  const continuous = previous !== null && metrics.current.time !== undefined;
  metrics.add({ ...scrape.gauges, ...(continuous && activity(previous, scrape)) });
  previous = scrape;
}

/** Extracts what the console shows from Prometheus' text format. Histograms map upper bounds to cumulative counts. */
export function parseScrape(text, seconds) {
  const values = new Map();
  const reads = new Map();
  const writes = new Map();
  for (const [, name, labels = '', value] of text.matchAll(/^(\w+)(\{.*\})? (\S+)$/gm)) {
    if (name === REQUEST_BUCKETS) {
      const buckets = READ_TYPES.test(labels) ? reads : writes;
      const bound = Number(/\ble="([^"]+)"/.exec(labels)[1].replace('+Inf', 'Infinity'));
      buckets.set(bound, (buckets.get(bound) ?? 0) + Number(value));
    } else {
      values.set(name + labels, Number(value));
    }
  }
  const gauges = {
    streams: values.get('etcd_debugging_mvcc_watch_stream_total'),
    watchers: values.get('etcd_debugging_mvcc_watcher_total'),
    synced: values.get('nightjar_watch_watchers{state="synced"}'),
    unsynced: values.get('nightjar_watch_watchers{state="unsynced"}'),
    victims: values.get('nightjar_watch_watchers{state="victim"}'),
    medianLag: values.get('nightjar_watch_lag_revisions{quantile="0.5"}'),
    maxLag: values.get('nightjar_watch_lag_revisions{quantile="1"}'),
    queuedBytes: values.get('nightjar_watch_queued_bytes'),
  };
  return { seconds, startTime: values.get('process_start_time_seconds'), gauges, reads, writes };
}

/** Returns the rates and latencies between two scrapes, or nothing if a restart has reset the counters. */
export function activity(before, after) {
  const reads = increase(before.reads, after.reads);
  const writes = increase(before.writes, after.writes);
  if (before.startTime !== after.startTime || [...reads, ...writes].some(({ count }) => count < 0)) {
    return {};
  }
  const seconds = after.seconds - before.seconds;
  return {
    readRate: total(reads) / seconds,
    readP50: quantile(reads, 0.5),
    readP99: quantile(reads, 0.99),
    writeRate: total(writes) / seconds,
    writeP50: quantile(writes, 0.5),
    writeP99: quantile(writes, 0.99),
  };
}

function increase(before, after) {
  return [...after]
    .map(([bound, count]) => ({ bound, count: count - (before.get(bound) ?? 0) }))
    .sort((a, b) => a.bound - b.bound);
}

function total(buckets) {
  return buckets.at(-1)?.count ?? 0;
}

/** Interpolates within a bucket, like Prometheus' `histogram_quantile`. Undefined without observations. */
function quantile(buckets, fraction) {
  const rank = fraction * total(buckets);
  if (rank === 0) {
    return undefined;
  }
  const index = buckets.findIndex(({ count }) => count >= rank);
  const lower = buckets[index - 1] ?? { bound: 0, count: 0 };
  const upper = buckets[index];
  return upper.bound === Infinity
    ? lower.bound
    : lower.bound + ((upper.bound - lower.bound) * (rank - lower.count)) / (upper.count - lower.count);
}
