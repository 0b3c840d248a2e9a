/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The login form. */

import { callAnonymously } from './api.js';
import { html } from './lib/lit-html.js';
import { session } from './session.js';
import { View } from './view.js';
import { errorNotice } from './widgets.js';

class LoginForm extends View {
  #busy = false;
  #error;

  rendered() {
    if (!this.#busy) {
      this.querySelector(session.user || this.#error ? '[name=password]' : '[name=user]').select();
    }
  }

  async #submit(event) {
    event.preventDefault();
    const { user, password } = Object.fromEntries(new FormData(event.target));
    this.#busy = true;
    this.update();
    try {
      const { token } = await callAnonymously('/v3/auth/authenticate', { name: user, password });
      session.open(user, token);
    } catch (error) {
      this.#error = error;
    }
    this.#busy = false;
    this.update();
  }

  render() {
    return html`
      <form class="card" @submit=${this.#submit}>
        <h1>Log in</h1>
        <p class="muted">
          ${session.user ? 'Your session has expired. Log in to continue.' : 'This cluster requires authentication.'}
        </p>
        <label>User <input name="user" value=${session.user ?? ''} autocomplete="username" required></label>
        <label>Password <input name="password" type="password" autocomplete="current-password"></label>
        ${errorNotice(this.#error)}
        <button class="primary" ?disabled=${this.#busy}>Log in</button>
      </form>`;
  }
}

customElements.define('login-form', LoginForm);
