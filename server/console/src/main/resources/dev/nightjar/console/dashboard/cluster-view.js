/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The Cluster view: alarms, backup, members, and this member's request rates and latency. */

import { call } from '../api.js';
import { formatCount, formatId, formatSize, plural } from '../format.js';
import { html } from '../lib/lit-html.js';
import { View } from '../view.js';
import { emptyState, errorState, icon, loadingState } from '../widgets.js';
import { backupLines } from './backup.js';
import { chart } from './chart.js';
import { callAsRoot, pollNotice, settle, stat, untrusted } from './common.js';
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

const ALARM_ADVICE = {
  NOSPACE: 'Puts are rejected, because the quota or a disk is full. Compact and defragment, then disarm the alarm.',
  CORRUPT: 'The member’s data differs from the other members’ data. Replace the member, then disarm the alarm.',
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
    const voters = members.filter(votes).length;
    const down = this.#isRoot ? members.filter(({ status }) => !status).length : 0;
    const alarms = errors.map(parseAlarm).filter(Boolean);
    const warnings = errors.map(parseWarning).filter(Boolean);
    const term = `term ${formatCount(raftTerm)}`;
    const stale = this.error ? 'stale' : '';
    return html`
      ${pollNotice(this.error)}
      ${alarms.map((alarm) => html`
        <p class="notice danger" role="alert">${icon('alert')}<span>${this.#explain(alarm)}</span></p>`)}
      ${warnings.map((text) => html`
        <p class="notice warning" role="alert">${icon('alert')}<span><b>Memory is low:</b> ${text}.</span></p>`)}
      <dl class="stats ${stale}">
        ${stat('Leader', leader ? this.#nameOf(leader) : 'None', term, leader ? '' : 'danger')}
        ${down > 0
          ? stat('Members', `${members.length - down} of ${members.length}`, `${down} not responding`, 'warning')
          : stat('Members', members.length, plural(voters, 'voter'))}
        ${stat('Revision', formatCount(header.revision), 'on this member')}
        ${stat('Store size', formatSize(dbSize), quotaText(dbSize, dbSizeQuota), quotaTone(dbSize, dbSizeQuota))}
        ${stat('Alarms', alarms.length || 'None', 'in the cluster', alarms.length > 0 ? 'danger' : '')}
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
    const { label, tone = '' } = ROLES[member.role];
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

  #explain({ type, member }) {
    const source = member ? html` on ${this.#nameOf(member)}` : '';
    return html`<b>${type} alarm${source}.</b> ${ALARM_ADVICE[type] ?? ''}`;
  }
}

/** Returns what any user may know of the members, in the form of Admin.DescribeCluster, plus this one's version. */
async function listMembers(leader, signal) {
  const { members } = await call('/v3/cluster/member/list', {}, signal);
  // Behind a load balancer, the call can reach an older member that lacks the method.
  const local = await call('/nightjar/v1/admin/version', {}, signal).catch(() => ({}));
  return members.map(({ ID, name, clientURLs, isLearner }) => {
    const voterRole = ID === leader ? 'LEADER' : 'VOTER';
    const version = ID === local.member_id ? local.nightjar_version : undefined;
    return { id: ID, name, version, client_urls: clientURLs, role: isLearner ? 'NON_VOTING' : voterRole };
  });
}

/** Parses an entry of the status' `errors`. The others are warnings, and a missing leader, which the shell reports. */
function parseAlarm(text) {
  return /^(?:memberID:(?<member>\d+) )?alarm:(?<type>\w+)$/.exec(text)?.groups;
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

function statusCells({ name, status }) {
  if (!status) {
    return html`
      <td data-label="State">
        <span class="badge ${name ? 'danger' : 'warning'}">${name ? 'Not responding' : 'Not started'}</span>
      </td>
      <td class="number muted" data-label="Lag">–</td>
      <td class="number muted" data-label="Revision">–</td>
      <td class="muted" data-label="Size">–</td>`;
  }
  const { lag, revision, db_size: size = 0, db_size_quota: quota } = status;
  return html`
    <td data-label="State"><span class="dot ok">Up</span></td>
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
