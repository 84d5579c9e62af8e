// Markdown of text panels, as the HTML that is taken apart afterwards.
import { expect, it } from 'vitest'
import { htmlOf } from '../../../../../src/web/ui/dashboard/markdown.ts'

it.each([
  ['[a](https://b.c/d_(e) "title") f', '<a href="https://b.c/d_(e)">a</a> f'],
  ['[a](d/b?${__url_time_range}&c="d")', '<a href="d/b?${__url_time_range}&c=&quot;d&quot;">a</a>'],
  ['- a\n  - b', '<li>a<ul>\n<li>b</li>'],
  ['![a](b.png)', '<img alt="a">'],
  ['[two](javascript:alert(1))', '<a href="javascript:alert(1)">two</a>'],
])('%s', (text, html) => { expect(htmlOf(text)).toContain(html) }) // prettier-ignore

it('nesting beyond the stack is refused', () => {
  expect(htmlOf('>'.repeat(20_000))).toBeNull()
})
