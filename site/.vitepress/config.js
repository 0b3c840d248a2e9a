/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */

/** @file Builds the site from the unchanged files in `docs`, which are written for GitHub. Start it with `site/run`. */

import { existsSync, readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';

const SITE = fileURLToPath(new URL('..', import.meta.url));
const ROOT = path.dirname(SITE);
const DOCS = path.join(ROOT, 'docs');
const PUBLIC = path.join(SITE, 'target/public');

const base = `${(process.env.SITE_BASE ?? '').replace(/\/$/, '')}/`;
const sourceUrl = process.env.SITE_SOURCE_URL;
const version = readFileSync(path.join(ROOT, 'pom.xml'), 'utf8').match(/^ {2}<version>(.+)<\/version>$/m)[1];

export default defineConfig({
  title: 'Nightjar',
  description: 'A distributed key-value store for the JVM that implements the etcd v3 API',
  base,
  srcDir: DOCS,
  outDir: 'target/html',
  cacheDir: 'target/cache',
  rewrites: { 'README.md': 'index.md' },
  ignoreDeadLinks: 'localhostLinks',
  head: [
    ['link', { rel: 'icon', href: `${base}icon.svg` }],
    ['style', {}, readFileSync(path.join(SITE, '.vitepress/style.css'), 'utf8')],
  ],
  markdown: {
    anchor: { slugify: slug },
    attrs: { disable: true },
    languageAlias: { haproxy: 'ini', promql: 'sql' },
    config: (markdown) => markdown.use(repositoryLinks).use(literalCode),
  },
  themeConfig: {
    logo: '/icon.svg',
    nav: [
      { text: 'Javadoc', link: '/javadoc/index.html', target: '_self' },
      ...(sourceUrl ? [{ text: `Source of ${version}`, link: `${sourceUrl}/README.md` }] : []),
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        // These functions are copied into the browser as text, so they cannot use anything else in this file.
        miniSearch: {
          options: { processTerm: (term) => (/^(a|an|the|how|do|i|to|is|in|of)$/i.test(term) ? null : term.toLowerCase()) },
          searchOptions: {
            combineWith: 'AND',
            boostDocument: (url) => (/\/(using|java|operating)\/[^/]+$/.test(url) ? 2 : 1), // guides come first
          },
        },
      },
    },
  },
  vite: {
    publicDir: PUBLIC,
    server: { fs: { allow: [SITE, DOCS] } }, // not the whole checkout, which may hold a data directory
    // The pages are outside this directory, so their imports would not find its node_modules.
    resolve: { alias: { vue: path.join(SITE, 'node_modules/vue') } },
    build: { chunkSizeWarningLimit: 2000 }, // in kB; the search index is one chunk
  },
  buildEnd: ({ outDir }) => checkAnchors(outDir),
});

/** Makes a group of each section of the index whose list items begin with a link to a page. */
function sidebar() {
  const sections = readFileSync(path.join(DOCS, 'README.md'), 'utf8').split(/^## /m).slice(1);
  return sections
    .map((section) => ({
      text: section.split('\n')[0],
      collapsed: false,
      items: [...section.matchAll(/^- \[(.+?)\]\((\w[\w/-]*)\.md\)/gm)].map(([, text, page]) => ({
        text: text.replaceAll('`', ''),
        link: `/${page}`,
      })),
    }))
    .filter((group) => group.items.length > 0);
}

/** Points links to files that are not pages at the source tree. Without its URL, they become text. */
function repositoryLinks(markdown) {
  markdown.core.ruler.push('repository-links', ({ tokens, env }) => {
    for (const children of tokens.map((token) => token.children ?? [])) {
      children.forEach((token, index) => {
        const href = token.type === 'link_open' ? token.attrGet('href') : '#';
        if (/^(#|[a-z]+:)/.test(href)) {
          return;
        }
        const [target, anchor] = href.split(/(?=#)/);
        const file = path.resolve(path.dirname(env.path), target);
        const source = path.relative(ROOT, file).replaceAll(path.sep, '/');
        if (!existsSync(file)) {
          throw new Error(`${env.relativePath} links to ${source}, which does not exist`);
        } else if (source === 'docs/README.md') {
          token.attrSet('href', `/index.md${anchor ?? ''}`);
        } else if (source === 'docs/reference/openapi.json') {
          token.attrSet('href', '/openapi.json');
        } else if (source.startsWith('docs/') && source.endsWith('.md')) {
          // VitePress resolves these.
        } else if (sourceUrl) {
          token.attrSet('href', `${sourceUrl}/${source}${anchor ?? ''}`);
        } else {
          const close = children.slice(index).find(({ type }) => type === 'link_close');
          Object.assign(token, { type: 'span_open', tag: 'span', attrs: [['title', `${source} in the source tree`]] });
          Object.assign(close, { type: 'span_close', tag: 'span' });
        }
      });
    }
  });
}

/** Keeps Vue from evaluating `{{ }}` in inline code, such as a Helm template. */
function literalCode(markdown) {
  markdown.renderer.rules.code_inline = (tokens, index) =>
    `<code v-pre>${markdown.utils.escapeHtml(tokens[index].content)}</code>`;
}

/** Fails on a link to a heading that does not exist. VitePress checks only the page of a link. */
function checkAnchors(directory) {
  const pages = new Map(
    readdirSync(directory, { recursive: true })
      .filter((file) => file.endsWith('.html') && !file.startsWith('javadoc'))
      .map((file) => [base + file.replaceAll(path.sep, '/'), readFileSync(path.join(directory, file), 'utf8')]),
  );
  const broken = [];
  for (const [page, html] of pages) {
    for (const [, href] of html.matchAll(/<a href="([^":]*#[^"]+)"/g)) {
      const { pathname, hash } = new URL(href, `http://site${page}`);
      const target = pages.get(pathname.replace(/\/$/, '/index.html'));
      if (!target?.includes(` id="${decodeURIComponent(hash.slice(1))}"`)) {
        broken.push(`${page}: ${href}`);
      }
    }
  }
  if (broken.length > 0) {
    throw new Error(`These links name headings that do not exist:\n${broken.join('\n')}`);
  }
}
