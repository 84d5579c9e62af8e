// How the build renders the Markdown of the manual.
import { expect, it } from 'vitest'
import { renderMarkdown } from '../../../scripts/build/manual/markdown.ts'

const render = (markdown: string) => renderMarkdown(markdown, { link: () => null, image: () => null }).page

it.each([
  { name: 'code', markdown: '## `GET /api/v1/query_range`', anchors: ['get-apiv1query_range'] },
  { name: 'a placeholder in code', markdown: '## `add <host>`', anchors: ['add-host'] },
  { name: 'punctuation', markdown: "## One alert's story & more?", anchors: ['one-alerts-story--more'] },
  { name: 'a link', markdown: '## See [the hive](hive.md)', anchors: ['see-the-hive'] },
  { name: 'the same text twice', markdown: '## Limits\n### Limits', anchors: ['limits', 'limits-1'] },
])("headings with $name get GitHub's anchors", ({ markdown, anchors }) => {
  expect(render(markdown).headings.map(({ anchor }) => anchor)).toEqual(anchors)
})

it.each([
  { name: 'a tag is text', markdown: 'It prints <secret>', html: /^<p>It prints &[#\w]+;secret&[#\w]+;<\/p>/ },
  { name: 'a comment is dropped', markdown: '<!-- generated -->\nText', html: /^<p>Text<\/p>/ },
  { name: 'an example address is no link', markdown: 'http://localhost:9090', html: /^<p>http:[^<]*<\/p>/ },
  { name: 'a link to a missing file is text', markdown: '[gone](gone.md)', html: /^<p>gone<\/p>/ },
])('$name', ({ markdown, html }) => {
  expect(render(markdown).blocks).toEqual([{ kind: 'html', html: expect.stringMatching(html) }])
})
