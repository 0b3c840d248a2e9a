/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The entry point: navigation, login, the connection state and keyboard shortcuts around the current view. */

import './dashboard/cluster-view.js';
import './dashboard/usage-view.js';
import './dashboard/watchers-view.js';
import './keys/keys-view.js';
import './leases/leases-view.js';
import './log/log-view.js';
import './login.js';
import './standby.js';
import './watch/watch-view.js';
import { callAnonymously } from './api.js';
import { explanation, settle } from './dashboard/common.js';
import { confirmDiscard } from './keys/draft.js';
import { keyed } from './lib/directives/keyed.js';
import { html } from './lib/lit-html.js';
import { currentRoute, href } from './router.js';
import { session } from './session.js';
import { toggleTheme } from './theme.js';
import { View } from './view.js';
import { icon, loadingState } from './widgets.js';

/** The views, in the order of the navigation and of their shortcuts. The first is the default. */
const VIEWS = [
  { name: 'keys', title: 'Keys', icon: 'key', content: html`<keys-view></keys-view>` },
  { name: 'watch', title: 'Watch', icon: 'pulse', content: html`<watch-view></watch-view>` },
  { name: 'log', title: 'Log', icon: 'history', content: html`<log-view></log-view>` },
  { name: 'leases', title: 'Leases', icon: 'timer', content: html`<leases-view></leases-view>` },
  { name: 'watchers', title: 'Watchers', icon: 'eye', content: html`<watchers-view></watchers-view>` },
  { name: 'cluster', title: 'Cluster', icon: 'cluster', content: html`<cluster-view></cluster-view>` },
  { name: 'usage', title: 'Usage', icon: 'pie', content: html`<usage-view></usage-view>` },
];

const SHORTCUTS = [
  [`1 – ${VIEWS.length}`, 'Switch the view'],
  ['/', 'Search, or enter a prefix'],
  ['↑ ↓ ← →', 'Move in the key tree'],
  ['n', 'Create a key'],
  ['e', 'Edit the selected key'],
  ['d', 'Delete the selected key'],
  ['v  h', 'Show the key’s value or history'],
  ['Ctrl Enter', 'Save'],
  ['p', 'Pause or resume updates'],
  ['c', 'Clear the Watch view'],
  ['t', 'Switch the theme'],
  ['?', 'Show this list'],
];

const HEARTBEAT_MILLIS = 2000;
const HEARTBEAT_TIMEOUT_MILLIS = 5000;

const NOT_FOR_LEARNERS = 'etcdserver: rpc not supported for learner';

class ConsoleShell extends View {
  /** False until it is known whether the server requires a login. */
  #ready = false;
  #isLearner = false;

  /** The `Problem` messages of Admin.DescribeHealth. */
  #problems = [];

  start() {
    const { signal } = this;
    addEventListener('hashchange', () => this.update(), { signal });
    addEventListener('keydown', (event) => this.#onKeyDown(event), { signal });
    session.addEventListener('change', () => this.update(), { signal });
    this.poll(HEARTBEAT_MILLIS, () => this.#heartbeat());
  }

  async #heartbeat() {
    await settle(this.#checkHealth(), this.#checkLogin());
  }

  async #checkHealth() {
    this.#problems = (await ask('/nightjar/v1/admin/health')).problems ?? [];
    this.update();
  }

  /** Detects that authentication has been enabled or disabled. */
  async #checkLogin() {
    const { authEnabled, isLearner } = await probeMember();
    this.#isLearner = isLearner;
    if (authEnabled && !session.token && !session.loginRequired) {
      session.expire();
    } else if (!authEnabled && (session.user || session.loginRequired)) {
      session.close({ loginRequired: false });
    }
    this.#ready = true;
  }

  /** Activates the visible control whose `aria-keyshortcuts` attribute names the key. */
  #onKeyDown(event) {
    if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest('input, select, textarea, dialog')) {
      return;
    }
    const control = [...this.querySelectorAll('[aria-keyshortcuts]')]
      .find((element) => element.getAttribute('aria-keyshortcuts') === event.key && element.checkVisibility());
    if (control) {
      event.preventDefault();
      control.focus();
      control.click();
    }
  }

  get #view() {
    const { view } = currentRoute();
    return VIEWS.find(({ name }) => name === view) ?? VIEWS[0];
  }

  rendered() {
    document.title = `${this.#view.title} · Nightjar`;
  }

  render() {
    // After an expiry the view is only hidden, so that it keeps unsaved edits. Another user gets a new one.
    const hasView = this.#ready && (session.user || !session.loginRequired);
    return html`
      ${this.#header()}
      ${this.#banners()}
      ${hasView && !session.loginRequired ? keyed(session.user, html`<standby-line></standby-line>`) : ''}
      ${session.loginRequired ? html`<login-form></login-form>` : ''}
      <main ?hidden=${session.loginRequired}>
        ${hasView ? keyed(session.user, this.#view.content) : loadingState()}
      </main>
      <div id="shortcuts" class="card" popover>
        <h2>Keyboard shortcuts</h2>
        <dl>${SHORTCUTS.map(([keys, action]) => html`<dt>${action}</dt><dd><kbd>${keys}</kbd></dd>`)}</dl>
      </div>`;
  }

  get #tone() {
    return this.error || this.#problems.length > 0 ? 'danger' : 'ok';
  }

  #banners() {
    if (this.error?.isOriginRejected) {
      return banner('warning', this.error.message);
    }
    if (this.error) {
      return banner('warning', 'Disconnected. What you see may be outdated. Reconnecting…');
    }
    const groups = [...Map.groupBy(this.#problems, ({ remedy }) => remedy).values()];
    return html`
      ${groups.map((problems) => banner('danger problem', explanation(problems)))}
      ${this.#isLearner
        ? banner('warning', 'This member is a learner. It rejects most requests, so open the console of a voter.')
        : ''}`;
  }

  #header() {
    const current = this.#view;
    return html`
      <header class="top">
        <span class="brand"><img src="icon.svg" alt=""><span>Nightjar</span></span>
        <nav aria-label="Views">
          ${VIEWS.map((view, index) => html`
            <a href=${href(view.name)} aria-current=${view === current ? 'page' : 'false'}
               aria-keyshortcuts=${index + 1}>${icon(view.icon)}${view.title}</a>`)}
        </nav>
        <span class="host dot ${this.#tone}">${location.host}</span>
        ${session.token ? html`
          <span class="user">${session.user}</span>
          <button class="quiet" @click=${logOut}>Log out</button>` : ''}
        <button class="quiet square" title="Keyboard shortcuts" aria-keyshortcuts="?" popovertarget="shortcuts">
          ${icon('keyboard')}
        </button>
        <button class="quiet square" title="Switch the theme" aria-keyshortcuts="t" @click=${toggleTheme}>
          ${icon('theme')}
        </button>
      </header>`;
  }
}

/**
 * AuthStatus needs a quorum, and learners reject it. Status is local, and fails if a login is required.
 *
 * @returns {Promise<{authEnabled: boolean, isLearner: boolean}>}
 */
async function probeMember() {
  let isLearner = false;
  try {
    const { enabled = false } = await ask('/v3/auth/status', true).catch((error) => {
      isLearner = error.message === NOT_FOR_LEARNERS;
      return ask('/v3/maintenance/status');
    });
    return { authEnabled: enabled, isLearner };
  } catch (error) {
    if (error.needsLogin) {
      return { authEnabled: true, isLearner };
    }
    throw error;
  }
}

/** Sends no token, because the heartbeat must not keep a login alive. */
function ask(path, requireLeader = false) {
  return callAnonymously(path, {}, { requireLeader, timeoutMillis: HEARTBEAT_TIMEOUT_MILLIS });
}

function logOut() {
  if (confirmDiscard()) {
    session.close({ loginRequired: true });
  }
}

function banner(style, text) {
  return html`<p class="banner ${style}" role="alert">${icon('alert')}<span>${text}</span></p>`;
}

customElements.define('console-shell', ConsoleShell);
