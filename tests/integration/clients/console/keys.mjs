/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Tests of the Keys view. Each test has a prefix of its own. */

import assert from 'node:assert/strict';
import { acceptNextDialog, base64, browserTest, call, put, putAll, remove } from './browser.mjs';

const HTML = '<img src=x onerror=alert(1)><script>alert(2)</script>';

const row = (page, name) => page.getByRole('treeitem', { name, exact: true });
const button = (page, name) => page.getByRole('button', { name, exact: true });
const editor = (page) => page.getByRole('textbox', { name: 'Value' });
const shownValue = (page, text) => page.locator('.value', { hasText: text }).waitFor();

async function stored(key) {
  const { kvs } = await call('/v3/kv/range', { key: base64(key) });
  return kvs?.[0];
}

async function save(page, name = 'Save') {
  await button(page, name).click();
  await editor(page).waitFor({ state: 'detached' });
}

/** Delays the range requests until the returned function is called. */
async function holdReads(page) {
  let resume;
  const resumed = new Promise((resolve) => {
    resume = resolve;
  });
  await page.route('**/v3/kv/range', async (route) => {
    await resumed;
    await route.continue();
  });
  return resume;
}

browserTest('the_tree_and_the_value_follow_changes', async (page) => {
  await page.goto('');
  await page.getByText('No keys yet').waitFor();
  await put('/live/a', 'first');
  await row(page, '/live/ 1').click();
  await row(page, 'a').click();
  await shownValue(page, 'first');

  await put('/live/a', 'second');
  await put('/live/b/c', '');
  await shownValue(page, 'second');
  await row(page, 'b/ 1').waitFor();

  await remove('/live/a');
  await page.getByText('This key does not exist').waitFor();
  await row(page, 'a').waitFor({ state: 'detached' });
});

browserTest('keys_are_found_created_and_deleted_by_keyboard', async (page) => {
  await put('/board/dir/one', 'value one');
  await page.goto('');
  await row(page, '/board/ 1').waitFor();
  await page.keyboard.press('/');
  await page.keyboard.press('ArrowDown');
  for (const name of ['dir/ 1', 'one']) {
    await page.keyboard.press('ArrowRight');
    await row(page, name).waitFor();
    await page.keyboard.press('ArrowDown');
  }
  await page.keyboard.press('Enter');
  await shownValue(page, 'value one');

  await page.keyboard.type('ntwo');
  await editor(page).fill('välue');
  await page.keyboard.press('Control+Enter');
  await shownValue(page, 'välue');
  assert.equal((await stored('/board/dir/two')).value, base64('välue'));

  await page.keyboard.type('d');
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await page.getByText('This key does not exist').waitFor();
  assert.equal(await stored('/board/dir/two'), undefined);
});

browserTest('a_concurrent_change_is_not_overwritten_or_deleted_without_consent', async (page) => {
  await put('/cas', 'base');
  await page.goto('#/keys?key=/cas');
  await button(page, 'Edit').click();
  await editor(page).fill('mine');
  const revision = await put('/cas', 'theirs');
  await page.getByText(`rev ${revision}`).waitFor();
  await button(page, 'Save').click();
  await page.getByText(`Not saved: the key was changed at revision ${revision}`).waitFor();
  assert.equal(await page.locator('del').textContent(), 'theirs');
  assert.equal((await stored('/cas')).value, base64('theirs'));
  await save(page, 'Overwrite');
  await shownValue(page, 'mine');

  await button(page, 'Delete').click();
  await put('/cas', 'again');
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await page.getByText('Not deleted').waitFor();
  await button(page, 'Cancel').click();

  await button(page, 'New key').click();
  await page.getByRole('textbox', { name: 'Key', exact: true }).fill('/cas');
  await button(page, 'Save').click();
  await page.getByText('Not saved: the key already exists').waitFor();
  assert.equal((await stored('/cas')).value, base64('again'));
});

browserTest('unsaved_changes_are_not_discarded_without_consent', async (page) => {
  const decline = (control) => Promise.all([page.waitForEvent('dialog'), control.click()]);
  await put('/draft', 'stored');
  await page.goto('#/keys?key=/draft');
  await button(page, 'Edit').click();
  await editor(page).fill('edited');
  await decline(page.getByRole('link', { name: 'Watch', exact: true }));
  await decline(button(page, 'New key'));
  await decline(button(page, 'Cancel'));
  await Promise.all([page.waitForEvent('dialog'), editor(page).press('Escape')]);
  assert.equal(await editor(page).inputValue(), 'edited');
  acceptNextDialog(page);
  await button(page, 'Cancel').click();
  await shownValue(page, 'stored');

  await button(page, 'New key').click();
  await editor(page).fill('new');
  await decline(row(page, '/draft'));
  assert.equal(await editor(page).inputValue(), 'new');
});

for (const hasNavigationApi of [true, false]) {
  browserTest(`back_asks_before_it_discards_a_draft (Navigation API: ${hasNavigationApi})`, async (page) => {
    if (!hasNavigationApi) {
      await page.addInitScript(() => Object.defineProperty(window, 'navigation', { value: undefined }));
    }
    const back = () => Promise.all([page.waitForEvent('dialog'), page.evaluate(() => history.back())]);
    await page.goto('#/watch');
    await page.getByRole('link', { name: 'Keys' }).click();
    await button(page, 'New key').click();
    await editor(page).fill('draft');
    await back();
    await Promise.all([page.waitForEvent('dialog'), row(page, '/draft').click()]);
    assert.equal(await editor(page).inputValue(), 'draft');
    assert.match(await page.evaluate(() => location.hash), /^#\/keys$/);
    acceptNextDialog(page);
    await back();
    await editor(page).waitFor({ state: 'detached' });
  });
}

/** Clicks a button, and sends the second click of a double click to the one that is offered in response. */
async function doubleClick(page, first, second) {
  await first.click();
  await second.hover();
  await second.click({ trial: true });
  const writes = [];
  page.on('request', (request) => request.url().endsWith('/txn') && writes.push(request));
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await second.click({ trial: true });
  assert.equal(writes.length, 0);
}

browserTest('a_double_click_confirms_nothing_that_its_first_click_has_revealed', async (page) => {
  const dialogButton = (name) => page.getByRole('dialog').getByRole('button', { name, exact: true });
  const first = await put('/double', '{}');
  await page.goto('#/keys?key=/double');
  await button(page, 'Edit').click();
  await editor(page).fill('{');
  await put('/double', 'second');
  await doubleClick(page, button(page, 'Save'), button(page, 'Save anyway'));
  await doubleClick(page, button(page, 'Save anyway'), button(page, 'Overwrite'));
  await put('/double', 'third');
  await doubleClick(page, button(page, 'Overwrite'), button(page, 'Overwrite'));
  await editor(page).fill('mine');
  await page.locator('ins', { hasText: 'mine' }).waitFor();
  assert.equal(await page.locator('del').textContent(), 'third');
  await save(page, 'Overwrite');

  await button(page, 'Delete').click();
  await put('/double', 'fourth');
  await doubleClick(page, dialogButton('Delete'), dialogButton('Delete anyway'));
  await page.getByRole('dialog').locator('ins', { hasText: 'fourth' }).waitFor();

  await beginRestore(page, '/double', first);
  await put('/double', 'fifth');
  await doubleClick(page, dialogButton('Restore'), dialogButton('Restore anyway'));
  assert.equal((await stored('/double')).value, base64('fifth'));
});

browserTest('a_conflict_cannot_be_confirmed_at_the_moment_that_it_appears', async (page) => {
  await page.clock.install();
  await put('/hasty', '');
  await page.goto('#/keys?key=/hasty');
  await button(page, 'Edit').click();
  await put('/hasty', 'theirs');
  await page.clock.pauseAt(Date.now() + 60_000);
  await button(page, 'Save').click();
  assert.ok(await button(page, 'Overwrite').isDisabled());
  await page.clock.resume();
  await save(page, 'Overwrite');
});

browserTest('a_write_whose_response_was_lost_is_no_conflict', async (page) => {
  const lose = async (control, fail = (route) => route.abort()) => {
    await page.route('**/v3/kv/txn', async (route) => {
      await route.fetch();
      await fail(route);
    }, { times: 1 });
    await control.click();
    await page.getByText('may or may not have been made').waitFor();
  };
  const expectStored = async (value, version) => {
    const entry = await stored('/lost');
    assert.deepEqual([atob(entry.value), entry.version], [value, version]);
  };
  await page.goto('#/keys');
  await button(page, 'New key').click();
  await page.getByRole('textbox', { name: 'Key', exact: true }).fill('/lost');
  await editor(page).fill('one');
  await lose(button(page, 'Save'));
  await save(page);
  await expectStored('one', '1');
  const { mod_revision: first } = await stored('/lost');

  await button(page, 'Edit').click();
  await editor(page).fill('two');
  await lose(button(page, 'Save'), (route) => route.fulfill({ status: 504, body: 'Gateway Timeout' }));
  await editor(page).fill('three');
  await save(page);
  await expectStored('three', '3');

  await button(page, 'Edit').click();
  await editor(page).fill('four');
  await lose(button(page, 'Save'));
  const theirs = await put('/lost', 'theirs');
  await button(page, 'Save').click();
  await page.getByText(`changed at revision ${theirs}. Your earlier attempt may have succeeded`).waitFor();
  await save(page, 'Overwrite');

  await beginRestore(page, '/lost', first);
  await lose(button(page, 'Restore'));
  await restore(page);
  await expectStored('one', '7');

  await button(page, 'Delete').click();
  await lose(page.getByRole('dialog').getByRole('button', { name: 'Delete' }));
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  assert.equal(await stored('/lost'), undefined);
});

browserTest('a_second_edit_starts_from_the_saved_value', async (page) => {
  await put('/twice', 'first');
  await page.goto('#/keys?key=/twice');
  await button(page, 'Edit').click();
  await editor(page).fill('second');
  const resumeReads = await holdReads(page);
  await save(page);
  assert.equal(await button(page, 'Edit').count(), 0);
  resumeReads();
  await button(page, 'Edit').click();
  assert.equal(await editor(page).inputValue(), 'second');
});

browserTest('large_numbers_are_exact_and_an_edit_keeps_the_lease', async (page) => {
  const lease = '9223372036854775807';
  await call('/v3/lease/grant', { ID: lease, TTL: 7200 });
  await call('/v3/kv/put', { key: base64('/leased'), value: base64('{"id":9007199254740993,"a":[]}'), lease });
  await page.goto('#/keys?key=/leased');
  await page.getByText(/7fffffffffffffff TTL .* of 2h/).waitFor();
  assert.equal(await page.locator('.value').textContent(), '{\n  "id": 9007199254740993,\n  "a": []\n}');

  await button(page, 'Edit').click();
  await save(page);
  const { version, lease: kept } = await stored('/leased');
  assert.deepEqual([version, kept], ['2', lease]);
});

browserTest('history_has_diffs_and_deletions_down_to_the_compaction', async (page) => {
  await put('/past', 'compacted');
  const first = await put('/past', 'same\none');
  await call('/v3/kv/compaction', { revision: await put('/past-other', '') });
  const deletion = await remove('/past');
  const second = await put('/past', 'same\ntwo');
  const third = await put('/past', 'same\nthree');

  await page.goto('#/keys?key=/past');
  await button(page, 'History').click();
  await page.getByText('Older history has been compacted').waitFor();
  assert.deepEqual(
    await page.locator('.revision > :not(.stamp)').allInnerTexts(),
    [`rev ${third}`, 'v2', `rev ${second}`, 'Created', `rev ${deletion}`, 'Deleted', `rev ${first}`, 'v2']);
  await page.locator('.revision', { hasText: `rev ${first}` }).locator('time + .author').waitFor();
  await page.locator('del', { hasText: /^two$/ }).waitFor();
  await page.getByLabel('Compare with').selectOption({ label: `rev ${first}` });
  await page.locator('del', { hasText: /^one$/ }).waitFor();
  assert.equal(await page.locator('ins').textContent(), 'three');
});

browserTest('a_diff_is_minimal_up_to_its_limit', async (page) => {
  await page.goto('');
  const diff = (...args) => page.evaluate(async ([before, after, maxEdits]) => {
    const { editScript } = await import('./keys/edit-script.js');
    return editScript([...before], [...after], maxEdits).map(({ kind, lines }) => `${kind} ${lines.join('')}`).join(', ');
  }, args);

  assert.equal(await diff('', 'ab', 9), 'added ab');
  assert.equal(await diff('ab', '', 9), 'removed ab');
  assert.equal(await diff('abbc', 'bbca', 9), 'removed a, kept bbc, added a');
  assert.equal(await diff('abcd', 'axyd', 4), 'kept a, removed bc, added xy, kept d');
  assert.equal(await diff('abcd', 'axyd', 3), 'removed abcd, added axyd');
});

browserTest('broken_json_replaces_valid_json_only_with_consent', async (page) => {
  const warning = page.getByText('Not saved: the value is not valid JSON.');
  await put('/json', '{"a": 1}');
  await page.goto('#/keys?key=/json');
  await button(page, 'Edit').click();
  await editor(page).fill('{"a": 2,}');
  await button(page, 'Save').click();
  await warning.waitFor();
  await editor(page).fill('{"a": 2}');
  await warning.waitFor({ state: 'detached' });
  await save(page);

  await button(page, 'Edit').click();
  await editor(page).fill('{"a": 3');
  await button(page, 'Save').click();
  await warning.waitFor();
  assert.equal((await stored('/json')).value, base64('{"a": 2}'));
  await put('/json', '[]');
  await button(page, 'Save anyway').click();
  await save(page, 'Overwrite');
  assert.equal((await stored('/json')).value, base64('{"a": 3'));

  await button(page, 'Edit').click();
  await editor(page).fill('still not JSON');
  await save(page);
});

browserTest('broken_yaml_is_saved_only_with_consent', async (page) => {
  const warning = page.getByText('Not saved: the value is not valid YAML. Line 3, column 8: bad indentation');
  const broken = 'db:\n  host: a\n   port: 1\n';
  await page.goto('#/keys');
  await button(page, 'New key').click();
  await page.getByRole('textbox', { name: 'Key', exact: true }).fill('/yaml');
  await editor(page).fill(broken);
  await button(page, 'Save').click();
  await warning.waitFor();
  assert.equal(await stored('/yaml'), undefined);
  await editor(page).fill('db: {}\n');
  await save(page);

  await button(page, 'Edit').click();
  await editor(page).fill(broken);
  await button(page, 'Save').click();
  await warning.waitFor();
  await save(page, 'Save anyway');
  const { value, mod_revision: revision } = await stored('/yaml');
  assert.equal(value, base64(broken));

  await put('/yaml', 'db: {}\n');
  await beginRestore(page, '/yaml', revision);
  await page.getByText('This version is not valid YAML. Line 3').waitFor();
});

browserTest('only_a_value_that_is_meant_as_json_or_yaml_is_checked', async (page) => {
  const config = 'host: a\nport: 1\n';
  const pem = '-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nTUlJ\n';
  // The expected format, the new value, the stored value and the key.
  const cases = [
    ['YAML', 'ports: [1, 2\nhost: a'],
    ['YAML', 'ports: [1, 2'],
    ['YAML', '# comment\ndb:\n\thost: a'],
    ['YAML', 'host: "a\r\nport: 1\r\n'],
    ['YAML', 'host: a\nhost: b'],
    ['YAML', 'host: a\nport 1'],
    ['YAML', '- name: a\n port: 1'],
    ['YAML', 'Resources:\n  Bucket: *missing'],
    ['YAML', '---\na: 1\n---\nb: [\n'],
    ['YAML', 'host: a\nport=1', config],
    ['YAML', 'host a\nport: 1', config],
    ['YAML', 'replicas: 3: 4', 'replicas: 3'],
    ['YAML', '- a\n- "b', '- a\n- b'],
    ['YAML', '[a, b', '', '/app.yml'],
    ['JSON', '{"a": 1'],
    ['JSON', '{"a": 1,}'],
    ['JSON', '{\n  "a": 1,\n}\n'],
    ['JSON', '{"a": b}'],
    ['JSON', "{'a': 1}"],
    ['JSON', '{\xe2\x80\x9ca\xe2\x80\x9d: 1}'],
    ['JSON', '\xef\xbb\xbf{"a": 1}'],
    ['JSON', '{\n  // comment\n  "a": 1\n}'],
    ['JSON', '{a: 1'],
    ['JSON', '["a", "b",]'],
    ['JSON', '[1, 2'],
    ['JSON', '[[{"a": 1},]]'],
    ['JSON', '{"a": 1}\n{"a": 2,}\n'],
    ['JSON', 'a', '', '/app.json'],
    [null, ''],
    [null, '', config],
    [null, 'a: 1\n---\na: 2\n...\n'],
    [null, 'base: &base {a: 1}\nother:\n  <<: *base\ntext: |\n  a: b: [\n'],
    [null, 'a: !Ref b\nc: !If [d]\ne: !!set {f}\ng: !Empty\nh: 2027-13-45\n? [[i]]\n: j'],
    [null, '{a: b}'],
    [null, '{"a": b}', '', '/app.yaml'],
    [null, '{{ .Name }} is {state}'],
    [null, '[::1]:2379'],
    [null, '[2027-01-09] started'],
    [null, '{"a": 1}\n{"a": 2}\n'],
    [null, 'Note: do not deploy: ask Ada first'],
    [null, 'note: do not deploy: ask Ada first', 'note: ask Ada'],
    [null, 'From: ada\nSubject: Re: lunch\n\nSee you at noon.'],
    [null, 'Shopping:\n- milk\n- eggs\nThanks!'],
    [null, '- call Ada\n- `ctl` is *new*'],
    [null, '---\ntitle: a\ndate: b\n---\nSee: this: page.\n\nMore text.'],
    [null, 'host=a\n# comment\nurl=http://a: b'],
    [null, 'host=a\n# comment\nport=1', config],
    [null, 'host: a\nport: 1\nuser=b'],
    [null, 'host: a\npattern: *.txt', 'host: a\nport: 1', '/app.properties'],
    [null, '[server]\nhost: a\nport: 1'],
    [null, pem],
    [null, pem, config],
    [null, 'a: 1\nb: [\xff', config],
  ];
  await page.goto('');
  const results = await page.evaluate(async (all) => {
    const { syntaxError } = await import('./keys/syntax.js');
    return all.map(([, ...rest]) => [syntaxError(rest[2] ?? '/key', rest[1] ?? '', rest[0])?.format ?? null, ...rest]);
  }, cases);
  assert.deepEqual(results, cases);
});

async function beginRestore(page, key, revision, text = `The value of revision ${revision} will be written`) {
  await page.goto('about:blank');
  await page.goto(`#/keys?key=${key}`);
  await button(page, 'History').click();
  await page.getByText(/Older history has been compacted|No older revisions/).waitFor();
  await page.getByRole('button', { name: `rev ${revision} ` }).click();
  await button(page, 'Restore this version').click();
  await page.getByText(text).waitFor();
}

async function restore(page, name = 'Restore') {
  await button(page, name).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}

browserTest('a_restore_replaces_only_the_value_that_it_has_shown', async (page) => {
  const value = Buffer.from([0xff, 0, 1]);
  const good = await put('/undo', value);
  await put('/undo', '{}');
  await beginRestore(page, '/undo', good);
  await page.getByText('This version is not valid JSON').waitFor();
  const revision = await put('/undo', 'theirs');
  await button(page, 'Restore').click();
  await page.getByText(`Not restored: the key was changed at revision ${revision}`).waitFor();
  await page.getByRole('dialog').locator('del', { hasText: 'theirs' }).waitFor();
  assert.equal((await stored('/undo')).value, base64('theirs'));
  await restore(page, 'Restore anyway');
  const { value: restored, mod_revision: written } = await stored('/undo');
  assert.equal(restored, base64(value));
  await page.getByRole('button', { name: `rev ${written} v4`, pressed: true }).waitFor();
  assert.equal(await button(page, 'Restore this version').count(), 0);

  await remove('/undo');
  await beginRestore(page, '/undo', revision);
  await page.getByText('This creates the key again').waitFor();
  await restore(page);
  assert.equal((await stored('/undo')).value, base64('theirs'));

  await page.getByRole('button', { name: `rev ${good} Created` }).click();
  await page.locator('.hex').waitFor();
  await call('/v3/kv/compaction', { revision: written });
  await button(page, 'Restore this version').click();
  await page.getByRole('dialog').getByText('required revision has been compacted').waitFor();
  assert.ok(await button(page, 'Restore').isDisabled());
});

browserTest('a_restore_neither_attaches_a_lease_nor_removes_one', async (page) => {
  const putLeased = async (value) => (
    await call('/v3/kv/put', { key: base64('/tenant'), value: base64(value), lease: 171 })).header.revision;
  const plain = await put('/tenant', 'plain');
  await call('/v3/lease/grant', { ID: 171, TTL: 7200 });
  await put('/tenant', 'later');
  await beginRestore(page, '/tenant', plain);
  const leased = await putLeased('leased');
  await button(page, 'Restore').click();
  await page.getByText('The key now has a lease that this version did not have').waitFor();
  assert.ok(await button(page, 'Restore anyway').isDisabled());

  await putLeased('changed');
  await beginRestore(page, '/tenant', leased);
  await restore(page);
  const { value, lease } = await stored('/tenant');
  assert.deepEqual([value, lease], [base64('leased'), '171']);

  await remove('/tenant');
  await beginRestore(page, '/tenant', leased, 'This version had a lease');
  assert.ok(await button(page, 'Restore').isDisabled());
});

browserTest('hostile_keys_and_values_are_shown_as_text_and_saved_unchanged', async (page) => {
  const everyByte = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
  const cases = [
    { name: '', label: '∅', value: 'line\r\nfeed' },
    { name: '<b onclick=alert(1)>"&#%41+', label: '<b onclick=alert(1)>"&#%41+', value: HTML },
    { name: '__proto__', label: '__proto__', value: `{"__proto__":"${HTML}"}` },
    { name: 'a\u202eb\n\\x41é', label: 'a\\xe2\\x80\\xaeb\\x0a\\\\x41é', value: '\ufeffmark\\x41' },
    { name: Buffer.from([0xff, 0, 0xc3]), label: '\\xff\\x00\\xc3', value: everyByte },
    { name: 'k'.repeat(100_000), label: `${'k'.repeat(150)}…${'k'.repeat(50)}`, value: '\n\nleading' },
  ];
  const keyOf = (name) => Buffer.concat([Buffer.from('/hostile//'), Buffer.from(name)]);
  await putAll(cases.map(({ name, value }) => [keyOf(name), value]));
  await page.goto('#/keys?key=/hostile//');

  for (const { name, label, value } of cases) {
    await row(page, label).click();
    await button(page, 'Edit').click();
    await button(page, 'Hex').click();
    await save(page);
    const { version, value: saved } = await stored(keyOf(name));
    assert.deepEqual([version, saved], ['2', base64(value)], label);
    assert.equal(await page.locator('main :is(img, script, b)').count(), 0);
  }
  await button(page, 'History').click();
  await page.getByText(/Older history has been compacted|No older revisions/).waitFor();
});

browserTest('a_value_of_the_maximum_size_is_previewed_and_saved_unchanged', async (page) => {
  const value = 'a line of the large value\n'.repeat(1000).padEnd(1_500_000, `${'x'.repeat(999)}\n`);
  await put('/large', value);
  await page.goto('#/keys?key=/large');
  await button(page, 'Show all 1.4 MiB').waitFor();
  await button(page, 'Edit').click();
  await save(page);
  const { version, value: saved } = await stored('/large');
  assert.ok(version === '2' && saved === base64(value));
});

browserTest('many_keys_are_listed_page_by_page', async (page) => {
  const name = (i) => `${i}`.padStart(5, '0');
  await putAll(Array.from({ length: 12_000 }, (_, i) => [`/many/${i < 2000 ? 'a' : 'flat'}/${name(i)}`, '']));
  let requested = 0;
  page.on('request', (request) => {
    const { limit = Infinity, start } = request.postDataJSON() ?? {};
    requested += start ? limit : 0;
  });

  await page.goto('#/keys?key=/many/flat/09000');
  await row(page, '09099').waitFor();
  await row(page, 'a/ 2,000').waitFor();
  await row(page, '2,900 more keys').click();
  await row(page, '09199').waitFor();
  assert.ok(await page.getByRole('treeitem').count() < 150);
  assert.ok(requested < 4000, `asked for ${requested} keys`);

  await page.getByRole('searchbox').fill('t/1199');
  await row(page, 'Found 10 keys').waitFor();
  await remove('/many/flat/11990');
  await row(page, 'Found 9 keys').waitFor();
});

browserTest('large_subfolders_are_listed_and_counted_in_one_request', async (page) => {
  await putAll(Array.from({ length: 330 }, (_, i) => [`/wide/${i % 3}/${i}`, '']));
  await page.goto('');
  const starts = new Set();
  page.on('request', (request) => {
    const { prefix, start } = request.postDataJSON() ?? {};
    if (prefix === base64('/wide/')) {
      starts.add(start);
    }
  });
  await row(page, '/wide/ 330').click();
  await row(page, '2/ 110').waitFor();
  assert.deepEqual([...starts], [base64('/wide/')]);
});

browserTest('a_folder_that_continues_in_the_next_response_is_shown_once', async (page) => {
  await putAll(['a/1', 'a/2', 'b'].map((name) => [`/split/${name}`, '']));
  const { promise: resumed, resolve: resume } = Promise.withResolvers();
  await page.route('**/keys/list', async (route) => {
    const { start } = route.request().postDataJSON();
    if (start === base64('/split/')) {
      const entries = [{ key: base64('/split/a/'), folder: true, count: '1' }];
      return route.fulfill({ json: { entries, next: base64('/split/a/2') } });
    }
    if (start === base64('/split/a/2')) {
      await resumed;
    }
    return route.continue();
  });
  await page.goto('');
  await row(page, '/split/ 3').click();
  await row(page, 'a/ 1').waitFor();
  await row(page, 'Loading…').waitFor();
  resume();
  await row(page, 'a/ 2').waitFor();
  await row(page, 'b').waitFor();
});

browserTest('the_tree_recovers_from_a_burst_of_changes', async (page) => {
  await putAll(Array.from({ length: 3000 }, (_, i) => [`/burst/${i}`, '']));
  await page.goto('');
  await row(page, '/burst/ 3,000').waitFor();
  await call('/v3/kv/deleterange', { key: base64('/burst/'), range_end: base64('/burst0') });
  await put('/burst/last', '');
  await row(page, '/burst/ 1').waitFor();
});
