// The served manual is complete, every link into it has its page and anchor, and its search finds the right pages.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, matchesGlob } from 'node:path'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { manualTopics } from '../../protocols/http/manual-topics.ts'
import { contentsPage, manualLink, movedLink } from '../../protocols/http/manual.ts'
import { groupsOf, indexPath } from '../../scripts/build/manual/contents.ts'
import { collectPages } from '../../scripts/build/manual/pages.ts'
import { redirects } from '../../scripts/build/manual/redirects.ts'
import { servedPages } from '../../scripts/build/manual/served-pages.ts'
import { sectionsOf } from '../../scripts/build/manual/write.ts'
import { heartbeatRules } from '../../src/cli/init/starter-rules.ts'
import { builtInRuleFile } from '../support/checks/built-in-rules.ts'
import { createSearch } from '../../src/web/ui/pages/manual/search-index.ts'
import { root } from './source.ts'

const read = (path: string): string => readFileSync(join(root, path), 'utf8')
const { pages, files, deadLinks } = collectPages(root)
const served = servedPages(pages)
const targets = new Set(
  [...pages].flatMap(([name, { page }]) => [name, ...page.headings.map(({ anchor }) => `${name}#${anchor}`)]),
).add(contentsPage)
const deadOf = (links: readonly string[]): string[] => links.filter((link) => !targets.has(link))

it('no link within the manual is dead', () => {
  const links = [...pages].flatMap(([name, { page }]) => {
    const html = page.blocks.map((block) => (block.kind === 'html' ? block.html : '')).join('')
    const found = html.matchAll(/href="(?:manual\?page=([^"]*)|(#[^"]*))"/g)
    return Array.from(found, ([, target, anchor]) => target ?? name + anchor)
  })

  expect(links.length).toBeGreaterThan(500)
  expect([...deadLinks, ...deadOf(links)]).toEqual([])
})

it('the navigation has all pages of docs/', () => {
  const names = groupsOf(read(indexPath), pages).flatMap(({ entries }) => entries.map(({ name }) => name))

  expect(names).toEqual(expect.arrayContaining(['quick-start', 'runbook', 'security', 'internals/glossary']))
  expect([...pages].filter(([name, { path }]) => path.startsWith('docs/') && !names.includes(name))).toEqual([])
  expect(deadOf(names)).toEqual([])
})

it('guides link to no internals, and name no older release', () => {
  const guides = Array.from(pages.values(), ({ path }) => path).filter((path) => /^docs\/[^/]+$/.test(path))
  const unwanted = /\]\(internals\/|\b(release|chart|Promhive)s?\s+(before\s+)?0\.\d/g
  const found = guides
    .filter((path) => path !== 'docs/upgrades.md')
    .flatMap((path) => {
      const matches = read(path).matchAll(unwanted)
      return Array.from(matches, ([text]) => `${path}: ${text}`)
    })

  // Its one link leads to the exceptions that an operator cannot act on
  expect(found).toEqual(['docs/reliability.md: ](internals/'])
})

it('notices and the trial link to sections that exist', () => {
  expect(deadOf(Object.values(manualTopics))).toEqual([])
})

/** Where a browser arrives that opens `NAME` or `NAME#ANCHOR`. */
function follow(link: string, manual = served): string {
  const [name, anchor = ''] = link.split('#')
  const page = manual.get(name)?.page
  return (page && movedLink(page, anchor))?.replace(manualLink(''), '') ?? link
}

const rearranged = servedPages(pages, {
  'bucket-labels': 'history',
  tools: 'reference/command-line',
  'tools#backfill': 'import#backfill',
  'single-sign-on': 'access#single-sign-on',
  'troubleshooting#leave-headroom': 'retention#leave-headroom',
})

it.each([
  { former: 'bucket-labels#changing-external-labels', present: 'history#changing-external-labels' },
  { former: 'tools', present: 'reference/command-line' },
  { former: 'tools#backfill', present: 'import#backfill' },
  { former: 'single-sign-on#signing-in', present: 'access#single-sign-on' },
  { former: 'troubleshooting#leave-headroom', present: 'retention#leave-headroom' },
  { former: 'troubleshooting#a-full-disk', present: 'troubleshooting#a-full-disk' },
])('the address $former leads to $present', ({ former, present }) => {
  expect(follow(former, rearranged)).toBe(present)
  expect(deadOf([present])).toEqual([])
})

const releasedLinksPath = 'test/compatibility/released-manual-links.txt'
/** Every page and heading of the last release's user docs, as `NAME` or `NAME#ANCHOR`. */
const releasedLinks = read(releasedLinksPath).trim().split('\n')

// `npm run release:record` replaces them with those of this checkout
if (process.env['RECORD'] === 'checkout') {
  const current = [...pages]
    .filter(([name]) => existsSync(join(root, `docs/${name}.md`)) && !name.startsWith('internals/'))
    .flatMap(([name, { page }]) => [name, ...page.headings.map(({ anchor }) => `${name}#${anchor}`)])
  writeFileSync(join(root, releasedLinksPath), current.join('\n') + '\n')
}

it('the links of the last release lead to their text in the served manual', () => {
  expect(releasedLinks.length).toBeGreaterThan(900)
  expect(deadOf(releasedLinks.map((link) => follow(link)))).toEqual([])
})

it('redirects lead to sections that exist, and hide none', () => {
  expect(deadOf(Object.values(redirects))).toEqual([])
  expect(Object.keys(redirects).filter((former) => targets.has(former))).toEqual([])
})

it('a client without a browser gets the text of a page that is gone, and a link for a section that has moved', () => {
  expect(rearranged.get('tools').markdown).toContain(pages.get('reference/command-line').markdown)
  expect(rearranged.get('tools').markdown).toContain(pages.get('import').markdown)
  expect(rearranged.get('troubleshooting').markdown).toContain(
    '[#leave-headroom](manual?page=retention#leave-headroom)',
  )
})

it.each([
  { name: 'machines and checks', text: builtInRuleFile({ hasObjectives: true, jobs: ['pushgateway'] }) },
  { name: 'the heartbeat', text: heartbeatRules },
  { name: 'a hive', text: read('examples/hive-rules.yml') },
])('each alert for $name links to a section that exists', ({ text }) => {
  const links = parse(text)
    .groups.flatMap(({ rules }) => rules)
    .map(({ alert, annotations }) => annotations.runbook_url?.split('{{ $externalURL }}/manual?page=')[1] ?? alert)

  expect(deadOf(links)).toEqual([])
})

it('the build of the image gets every file of the manual', () => {
  const paths = [...[...pages.values()].map(({ path }) => path), ...files]
  const outside = (patterns: readonly string[]): string[] =>
    paths.filter((path) => !patterns.some((pattern) => path.startsWith(`${pattern}/`) || matchesGlob(path, pattern)))
  const beforeBuild = read('Dockerfile').split('RUN node scripts/build/main.js')[0]
  const copied = beforeBuild.match(/^COPY .*/gm).flatMap((line) => line.split(' ').slice(1, -1))

  expect(outside(read('.dockerignore').match(/(?<=^!).*/gm))).toEqual([])
  expect(outside(copied)).toEqual([])
})

const search = await createSearch(sectionsOf(pages))

it.each([
  { name: 'a question', query: 'how do I delete series?', page: 'deleting' },
  { name: 'a task', query: 'maintenance window', page: 'on-call' },
  { name: 'a symptom', query: 'NATS is down', page: 'runbook' },
  { name: 'the beginning of a word', query: 'pushgat', page: 'pushgateway' },

  { name: 'a typo', query: 'opentelemtry', page: 'opentelemetry' },
])('the search understands $name', ({ query, page }) => {
  const hits = search(query, { hitsMax: 3, needsAllWords: true })

  expect(hits.map(({ target }) => target.split('#')[0])).toContain(page)
})

it.each([
  { query: 'maintenance window', target: 'on-call#a-weekly-maintenance-window' },
  { query: 'keep some metrics longer', target: 'retention#keep-some-metrics-longer' },
  { query: 'disk full', target: 'troubleshooting#a-full-disk' },
  { query: 'what changed', target: 'incidents#what-changed' },
])('the first hit for "$query" is its guide', ({ query, target }) => {
  expect(search(query, { hitsMax: 1, needsAllWords: true })).toMatchObject([{ target }])
})

const pagesFound = (query: string): string[] =>
  search(query, { hitsMax: Infinity, needsAllWords: true }).map(({ target }) => target.split('#')[0])

it('the search lists guides, then the reference, then internals, and not the changelog', () => {
  const found = pagesFound('hive')
  const positions = {
    lastGuide: found.findLastIndex((name) => /^docs\/[^/]+$/.test(pages.get(name).path)),
    firstReference: found.findIndex((name) => name.startsWith('reference/')),
    lastReference: found.findLastIndex((name) => name.startsWith('reference/')),
    firstInternals: found.findIndex((name) => name.startsWith('internals/')),
  }

  expect(positions.lastGuide).toBeGreaterThan(0)
  expect(positions.firstReference).toBeGreaterThan(positions.lastGuide)
  expect(positions.firstInternals).toBeGreaterThan(positions.lastReference)
  expect(found).not.toContain('changelog')
})

it('the reference of a flag comes before guides that have only its words', () => {
  const found = pagesFound('--log.format')

  expect(found[0]).toMatch(/^reference\//)
  expect(found.some((name) => !name.startsWith('reference/'))).toBe(true)
})

it.each(['', '([*\\', 'zzqqzzqq'])('the search finds nothing for "%s"', (query) => {
  expect(search(query, { hitsMax: 3, needsAllWords: false })).toEqual([])
})
