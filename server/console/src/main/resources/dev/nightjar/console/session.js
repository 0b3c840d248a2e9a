/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file The user's login. It is kept in session storage, which is private to one tab and survives a reload. */

const USER = 'nightjar.user';
const TOKEN = 'nightjar.token';

/** Dispatches `change` whenever its state changes. */
class Session extends EventTarget {
  /** True while the server needs a token that this session lacks. */
  loginRequired = false;

  /** @returns {?string} the user who logged in last; remains set after the token has expired */
  get user() {
    return sessionStorage.getItem(USER);
  }

  /** @returns {?string} */
  get token() {
    return sessionStorage.getItem(TOKEN);
  }

  /** Stores a successful login. */
  open(user, token) {
    sessionStorage.setItem(USER, user);
    sessionStorage.setItem(TOKEN, token);
    this.#setLoginRequired(false);
  }

  /** Drops the token, which the server has rejected. */
  expire() {
    sessionStorage.removeItem(TOKEN);
    this.#setLoginRequired(true);
  }

  /** Forgets the user. The API has no call to revoke a token. */
  close({ loginRequired }) {
    sessionStorage.removeItem(USER);
    sessionStorage.removeItem(TOKEN);
    this.#setLoginRequired(loginRequired);
  }

  #setLoginRequired(required) {
    this.loginRequired = required;
    this.dispatchEvent(new Event('change'));
  }
}

export const session = new Session();
