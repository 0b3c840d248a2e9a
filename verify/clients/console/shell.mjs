/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the shell: navigation, theme, connection state and login. */

import assert from 'node:assert/strict';
import { browserTest, enableAuth, logIn, origin, server } from './browser.mjs';

browserTest('a_browser_at_the_root_gets_the_console_and_navigates_by_keyboard', async (page) => {
  await page.goto(origin);
  await page.getByRole('link', { name: 'Watch', exact: true }).waitFor();
  await page.keyboard.press('2');
  await page.waitForURL(`${origin}/console/#/watch`);
  await page.keyboard.press('?');
  await page.getByRole('heading', { name: 'Keyboard shortcuts' }).waitFor();
});

browserTest('the_chosen_theme_survives_a_reload', async (page) => {
  await page.goto('');
  await page.getByRole('button', { name: 'Switch the theme' }).click();
  await page.reload();
  assert.equal(await page.evaluate(() => getComputedStyle(document.body).colorScheme), 'dark');
});

browserTest('a_lost_connection_is_shown_until_the_server_is_back', async (page) => {
  await page.goto('');
  await server('kill');
  await page.getByText('Disconnected').waitFor();
  await server('start');
  await page.getByText('Disconnected').waitFor({ state: 'detached' });
});

browserTest('enabling_authentication_asks_for_a_login', async (page) => {
  await page.goto('');
  await enableAuth();
  await logIn(page, 'root', 'wrong');
  await page.getByText('authentication failed').waitFor();
  await logIn(page, 'root');
  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByRole('heading', { name: 'Log in' }).waitFor();
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
});
