/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The Cluster view: alarms, backup, members, and this member's request rates and latency. */

import { call } from '../api.js';
import { formatCount, formatId, formatSize, plural } from '../format.js';
import { html } from '../lib/lit-html.js';
import { View } from '../view.js';
import { emptyState, errorState, loadingState, warningNotice } from '../widgets.js';
import { backupLines } from './backup.js';
import { chart } from './chart.js';
import { callAsRoot, explanation, pollNotice, settle, stat, untrusted } from './common.js';
import { History, POLL_MILLIS } from './history.js';
import { metrics, sampleMetrics } from './metrics.js';

/** In the order of the table. */
const ROLES = {
  LEADER: { label: 'Leader', tone: 'accent', votes: true },
  FOLLOWER: { label: 'Follower', votes: true },
  // The member list does not say whether a voter is running, so it must not be called a follower.
  VOTER: { label: 'Voter', votes: true },
  LEARNER: { label: 'Learner' },
  READ_REPLICA: { label: 'Read replica' },
  // etcd's member list does not tell the two apart.
  NON_VOTING: { label: 'Non-voting' },
};

/** The state of a member by the cause of its problem. The shell explains those that are `shared` by the cluster. */
const STATES = {
  DISK_FULL: { label: 'Disk full' },
  STALLED: { label: 'Stalled' },
  MEMORY_FULL: { label: 'Memory full' },
  NO_LEADER: { label: 'No leader', shared: true },
  CORRUPT: { label: 'Data differs', shared: true },
  NOSPACE: { label: 'No space', shared: true },
};

const QUOTA_WARNING = 0.8;
const QUOTA_DANGER = 0.95;

const RATE_CHART = {
  title: 'Requests to this member',
  unit: 'per second',
  series: [{ field: 'readRate', label: 'Reads', tone: 'accent' }, { field: 'writeRate', label: 'Writes', tone: 'ok' }],
};

const LAG_CHART = {
  title: 'Largest replication lag',
  unit: 'entries',
  integers: true,
  series: [
    { field: 'voters', label: 'Voters', tone: 'accent' },
    { field: 'others', label: 'Learners and replicas', tone: 'ok' },
  ],
};

const READ_CHART = latencyChart('Read latency', 'readP50', 'readP99');
const WRITE_CHART = latencyChart('Write latency', 'writeP50', 'writeP99');

/** Outlives the view, as the metrics do. */
const lagHistory = new History();

class ClusterView extends View {
  /** The response of Maintenance.Status, which also has the alarms. Maintenance.Alarm would write to the Raft log. */
  #status;
  #members;
  #isRoot = true;

  start() {
    this.poll(POLL_MILLIS, (signal) => settle(sampleMetrics(signal), this.#describe(signal)));
  }

  async #describe(signal) {
    let lag;
    try {
      this.#status = await call('/v3/maintenance/status', {}, signal, { 'Grpc-Metadata-Nightjar-Warnings': 'true' });
      const cluster = await callAsRoot('/nightjar/v1/admin/cluster', {}, signal);
      this.#isRoot = cluster !== null;
      this.#members = cluster?.members ?? (await listMembers(this.#status.leader, signal));
      const { voters, others } = Object.groupBy(this.#members, (member) => (votes(member) ? 'voters' : 'others'));
      lag = { voters: largestLag(voters), others: largestLag(others) };
    } finally {
      lagHistory.add(lag);
    }
  }

  render() {
    const clusterId = this.#status?.header.cluster_id;
    return html`
      <div class="page dashboard">
        <header class="toolbar">
          <h1>Cluster</h1><span class="muted mono">${clusterId ? formatId(clusterId) : ''}</span>
        </header>
        ${this.#members ? this.#overview() : html`
          <div class="card">${this.error ? errorState(this.error) : loadingState()}</div>`}
        <div class="charts">
          ${chart(RATE_CHART, metrics)}
          ${this.#isRoot ? chart(LAG_CHART, lagHistory) : html`
            <div class="card">
              ${emptyState('lock', 'Replication lag needs the root role', 'The state of each member needs it too.')}
            </div>`}
          ${chart(READ_CHART, metrics)}
          ${chart(WRITE_CHART, metrics)}
        </div>
      </div>`;
  }

  #overview() {
    const { header, leader, raftTerm, dbSize, dbSizeQuota, errors = [] } = this.#status;
    const members = this.#members.toSorted(compareMembers);
    const quota = quotaOf(members.find(({ id }) => id === header.member_id), dbSizeQuota);
    const faults = members
      .flatMap(({ id, status }) => (id === header.member_id ? [] : status?.problems ?? []))
      .filter(({ cause }) => !STATES[cause]?.shared);
    const alarms = errors.filter(isAlarm).length;
    const warnings = errors.map(parseWarning).filter(Boolean);
    const term = `term ${formatCount(raftTerm)}`;
    const stale = this.error ? 'stale' : '';
    return html`
      ${pollNotice(this.error)}
      ${faults.map((problem) => warningNotice(explanation([problem])))}
      ${warnings.map((text) => warningNotice(html`<b>Memory is low:</b> ${text}.`))}
      <dl class="stats ${stale}">
        ${stat('Leader', leader ? this.#nameOf(leader) : 'None', term, leader ? '' : 'danger')}
        ${membersStat(members, this.#isRoot)}
        ${stat('Revision', formatCount(header.revision), 'on this member')}
        ${stat('Store size', formatSize(dbSize), quotaText(dbSize, quota), quotaTone(dbSize, quota))}
        ${stat('Alarms', alarms || 'None', leader ? 'in the cluster' : 'as last known', alarms > 0 ? 'danger' : '')}
      </dl>
      ${this.#isRoot ? html`<div class="backups ${stale}">${backupLines(members)}</div>` : ''}
      <div class="card" role="region" aria-label="Members" tabindex="0">
        <table class=${stale}>
          <thead>
            <tr>
              <th>Member</th><th>Role</th>
              ${this.#isRoot ? html`
                <th>State</th><th class="number">Lag</th><th class="number">Revision</th><th>Size</th>` : ''}
              <th>Version</th><th>Client URLs</th>
            </tr>
          </thead>
          <tbody>${members.map((member) => this.#row(member))}</tbody>
        </table>
      </div>`;
  }

  #row(member) {
    const isDown = this.#isRoot && !member.status;
    const { label, tone = '' } = ROLES[isDown && member.role === 'FOLLOWER' ? 'VOTER' : member.role];
    const isLocal = member.id === this.#status.header.member_id;
    const version = member.status?.nightjar_version ?? member.version;
    return html`
      <tr>
        <td class="text">
          <b>${member.name ? untrusted(member.name) : 'Unnamed'}</b>
          <small>${formatId(member.id)}${isLocal ? ' · this member' : ''}</small>
        </td>
        <td data-label="Role"><span class="badge ${tone}">${label}</span></td>
        ${this.#isRoot ? statusCells(member) : ''}
        <td class="muted" data-label="Version">${version ? untrusted(version) : '–'}</td>
        <td class="text muted" data-label="Client URLs">
          ${member.client_urls?.map((url) => html`<div>${untrusted(url)}</div>`) ?? '–'}
        </td>
      </tr>`;
  }

  #nameOf(id) {
    const name = this.#members.find((member) => member.id === id)?.name;
    return name ? untrusted(name) : formatId(id);
  }
}

/** Returns what any user may know of the members, in the form of Admin.DescribeCluster, plus this one's version. */
async function listMembers(leader, signal) {
  const { members } = await call('/v3/cluster/member/list', {}, signal);
  const local = await call('/nightjar/v1/admin/version', {}, signal);
  return members.map(({ ID, name, clientURLs, isLearner }) => {
    const voterRole = ID === leader ? 'LEADER' : 'VOTER';
    const version = ID === local.member_id ? local.nightjar_version : undefined;
    return { id: ID, name, version, client_urls: clientURLs, role: isLearner ? 'NON_VOTING' : voterRole };
  });
}

/** Tests an entry of the status' `errors`. The others are warnings and a missing leader. */
function isAlarm(text) {
  return /^(memberID:\d+ )?alarm:\w+$/.test(text);
}

function parseWarning(text) {
  return /^nightjar: (.*)/.exec(text)?.[1];
}

function votes({ role }) {
  return ROLES[role].votes;
}

function compareMembers(a, b) {
  const roles = Object.keys(ROLES);
  return roles.indexOf(a.role) - roles.indexOf(b.role) || (a.name ?? '').localeCompare(b.name ?? '');
}

function largestLag(members = []) {
  const lags = members.filter(({ status }) => status).map(({ status }) => Number(status.lag ?? 0));
  return lags.length > 0 ? Math.max(...lags) : undefined;
}

/** Only root learns which members respond. */
function membersStat(members, isRoot) {
  const voters = members.filter(votes);
  if (!isRoot) {
    return stat('Members', members.length, plural(voters.length, 'voter'));
  }
  const responding = members.filter(({ status }) => status);
  const share = `${responding.length} of ${members.length}`;
  const respondingVoters = responding.filter(votes).length;
  if (respondingVoters <= voters.length / 2) {
    return stat('Members', share, `no quorum: reaches ${respondingVoters} of ${plural(voters.length, 'voter')}`, 'danger');
  }
  if (responding.length < members.length) {
    return stat('Members', share, `${members.length - responding.length} not responding`, 'warning');
  }
  const unhealthy = members.filter(({ status }) => status.problems).length;
  return unhealthy > 0
    ? stat('Members', members.length, `${unhealthy} unhealthy`, 'warning')
    : stat('Members', members.length, plural(voters.length, 'voter'));
}

/** A read replica ignores its quota. It is the only non-voting member that lists the members for other users than root. */
function quotaOf(member, quota) {
  return ['READ_REPLICA', 'NON_VOTING'].includes(member?.role) ? 0 : quota;
}

function statusCells(member) {
  const { name, status } = member;
  if (!status) {
    return html`
      <td data-label="State">
        <span class="badge ${name ? 'danger' : 'warning'}">${name ? 'Not responding' : 'Not started'}</span>
      </td>
      <td class="number muted" data-label="Lag">–</td>
      <td class="number muted" data-label="Revision">–</td>
      <td class="muted" data-label="Size">–</td>`;
  }
  const { lag, revision, db_size: size = 0, problems: [problem] = [] } = status;
  const quota = quotaOf(member, status.db_size_quota);
  return html`
    <td data-label="State">
      ${problem
        ? html`<span class="badge danger" title=${problem.summary}>${STATES[problem.cause]?.label ?? 'Unhealthy'}</span>`
        : html`<span class="dot ok">Up</span>`}
    </td>
    <td class="number" data-label="Lag">${formatCount(lag)}</td>
    <td class="number" data-label="Revision">${formatCount(revision)}</td>
    <td class="size" data-label="Size">
      ${formatSize(size)} <span class="muted">${quota > 0 ? `of ${formatSize(quota)}` : ''}</span>
      ${quota > 0 ? html`
        <progress class=${quotaTone(size, quota)} aria-label="Share of the quota" max=${quota} value=${size}>
        </progress>` : ''}
    </td>`;
}

function quotaText(size = 0, quota = 0) {
  return quota > 0 ? `${Math.floor((100 * size) / quota)}% of ${formatSize(quota)}` : 'no quota';
}

function quotaTone(size, quota) {
  const share = quota > 0 ? size / quota : 0;
  if (share >= QUOTA_DANGER) {
    return 'danger';
  }
  return share >= QUOTA_WARNING ? 'warning' : '';
}

function latencyChart(title, median, tail) {
  const series = [{ field: median, label: 'p50', tone: 'accent' }, { field: tail, label: 'p99', tone: 'warning' }];
  return { title, unit: 'milliseconds', emptyText: 'No requests', scale: 1000, series };
}

customElements.define('cluster-view', ClusterView);
