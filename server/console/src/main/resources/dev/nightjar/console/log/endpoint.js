/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Finds the address at which `ctl` reaches the member that serves the console. */

import { call, request } from '../api.js';

const UNSPECIFIED_HOST = /(?<=\/\/)(0\.0\.0\.0|\[::\])(?=:)/;
const LOOPBACK = /\/\/(localhost|127\.[\d.]+|\[::1\]):/;

/**
 * Prefers the page's own origin, which is known to be reachable, also through a tunnel or a published container port.
 * That origin has no gRPC if it is an HTTP proxy or one of the `--listen-client-http-urls`.
 *
 * @returns {Promise<{url: string, note: string}>} with advice in case `ctl` cannot connect, or an empty one
 */
export async function findEndpoint(signal) {
  const response = await request('/console/grpc-origin', { signal });
  // A proxy shows in the URL, or in the Server header, which Nightjar does not send.
  const isDirect = `${await response.text()}/` === new URL('..', location).href && !response.headers.has('Server');
  const { protocol, hostname, port } = location;
  const origin = `${protocol}//${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
  const urls = await advertisedUrls(signal);
  const others = urls.filter((url) => url !== origin);
  const advertised = others.find((url) => url.startsWith('http')) ?? others[0];
  if (isDirect) {
    const isAdvertised = urls.includes(origin) || !advertised;
    return { url: origin, note: isAdvertised ? '' : `If ${location.host} is an HTTP proxy, use --endpoints=${advertised} instead.` };
  }
  if (!advertised) {
    return { url: origin, note: `If ${location.host} does not serve gRPC, name one of the member's --listen-client-urls instead.` };
  }
  return {
    url: advertised,
    note: LOOPBACK.test(advertised)
      ? 'The member advertises a loopback address, so run the command on its host. Elsewhere, it names another server.'
      : 'The endpoint is the one that this member advertises, so run the command in its network.',
  };
}

async function advertisedUrls(signal) {
  const { header, members } = await call('/v3/cluster/member/list', {}, signal);
  const urls = members.find(({ ID }) => ID === header.member_id)?.clientURLs ?? [];
  return urls.map((url) => url.replace(UNSPECIFIED_HOST, location.hostname));
}
