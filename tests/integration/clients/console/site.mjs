/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the manual's site, which SiteTest serves under /nightjar/. */

import assert from 'node:assert/strict';
import { browserTest, origin } from './browser.mjs';

const site = { baseURL: `${origin}/nightjar/` };
const phone = { ...site, viewport: { width: 375, height: 700 } };

/** What a new reader looks for: the link on the first page, the section, and what they may type to find it. */
const TASKS = [
  ['Enable TLS', 'operating/security.html#enable-tls', ['TLS', 'enable TLS']],
  ['The quota is full', 'operating/disk-problems.html#the-quota-is-full', ['full quota', 'database space exceeded']],
  ['Replace a lost member', 'operating/runbook.html#replace-a-lost-member', ['a lost member']],
  ['Restore', 'operating/backup.html#restore', ['restore', 'how to restore a backup']],
  ['Memory sizing', 'operating/sizing.html#memory-sizing', ['memory sizing']],
  ['A lock in Spring', 'java/spring-boot.html#locks', ['lock in Spring', 'spring lock']],
];

async function assertShown(page, section) {
  await page.waitForURL(site.baseURL + section);
  await page.locator(`main #${section.split('#')[1]}`).waitFor();
}

for (const [link, section, queries] of TASKS) {
  browserTest(
    `one click leads to ${section}`,
    async (page) => {
      await page.goto('');
      await page.locator('main').getByRole('link', { name: link, exact: true }).click();
      await assertShown(page, section);
    },
    site,
  );

  for (const query of queries) {
    browserTest(
      `a search for "${query}" has ${section} among its first three results`,
      async (page) => {
        await page.goto('', { waitUntil: 'networkidle' });
        await page.getByRole('button', { name: 'Search' }).click();
        await page.getByPlaceholder('Search').fill(query);
        const results = page.locator('a.result');
        await results.first().waitFor();
        const found = await results.evaluateAll((links) => links.slice(0, 3).map(({ href }) => href));
        assert.ok(found.includes(site.baseURL + section), found.join(' '));
        await results.nth(found.indexOf(site.baseURL + section)).click();
        await assertShown(page, section);
      },
      site,
    );
  }
}

browserTest(
  'the Javadoc has the public API, and leads back',
  async (page) => {
    await page.goto('');
    await page.getByRole('navigation', { name: 'Main Navigation' }).getByRole('link', { name: 'Javadoc' }).click();
    await page.waitForURL('**/javadoc/index.html');
    assert.deepEqual(
      await page.locator('.summary-table .col-first a').allInnerTexts(),
      ['', '.client', '.junit', '.recipes', '.spring'].map((name) => `dev.nightjar${name}`),
    );
    await page.getByRole('link', { name: 'Nightjar manual' }).click();
    await page.getByRole('heading', { name: 'Nightjar manual' }).waitFor();
  },
  site,
);

browserTest(
  'a file outside the manual is linked in the source tree',
  async (page) => {
    await page.goto('');
    const href = await page.getByRole('link', { name: 'architecture overview' }).getAttribute('href');
    assert.equal(href, 'https://example.com/blob/v1/ARCHITECTURE.md');
  },
  site,
);

browserTest(
  'no table is cut off on a laptop',
  async (page) => {
    await page.goto('');
    const pages = await page.locator('.VPSidebar .item a').evaluateAll((links) => links.map(({ href }) => href));
    assert.ok(pages.length > 0);
    const cutOff = [];
    for (const url of pages) {
      await page.goto(url);
      const fits = await page.locator('table').evaluateAll((all) => all.every((t) => t.scrollWidth <= t.clientWidth));
      if (!fits) {
        cutOff.push(url);
      }
    }
    assert.deepEqual(cutOff, []);
  },
  site,
);

browserTest(
  'a page with wide tables fits a phone',
  async (page) => {
    await page.goto('reference/configuration.html');
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), phone.viewport.width);
  },
  phone,
);
